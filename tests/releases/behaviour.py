"""Runs the same histories and floating addresses through two builds, and compares what other programs see.

Usage: behaviour.py target/releases/COMMIT/symphony NEW_PROGRAM

Each difference needs a line in COMMIT.corrected: `NAME [DIGEST]: the wrong result of the release`. The digest is that
of the difference, so a line accepts no other.
"""

import csv
import hashlib
import http.server
import io
import json
import re
import subprocess
import sys
import tempfile
import threading
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from difflib import unified_diff
from pathlib import Path
from typing import Any

from cluster import Sqlite, run
from histories import DAYS, LISTS, PRODUCTS, QUERIES
from serve import User, serve
from waiting import DEADLINE, wait_for

HERE = Path(__file__).resolve().parent
EVENTS = {"price_fell": 10, "price_below": "90 EUR", "back_in_stock": True}
GENERAL_EVENTS = {**EVENTS, "out_of_stock": True, "new": True, "gone": True}
WATCHLIST_EVENTS = {"target": "90 EUR", "any_fall": True, "price_rose": 0}
OWN_EVENTS = {"percentage": {"price_fell": 10, "per_product": True}, "each-variant": EVENTS}
COMMANDS = ["status", "site ls", "site show deleted", "site show unknown", "feed show list-cut", "alerts test"]
# Times, counters and words for people. Only their presence is compared.
VOLATILE = re.compile(r"(.*_)?at(_ms)?|.*since_ms|every_ms|text|remedy|page|term|message_id|trace_id")
# The real length of the days decides these: the usual price is the one that has lasted longest.
TIMED_PATHS = {".verdict.seen_ms", ".verdict.recent.usual"}
# These ratings compare a price with the usual one, so the length of the days decides them too. They count as "usual".
TIMED_RATINGS = ("good", "high")
# Rows of JSON, by the history and the part of the output.
Observations = dict[str, dict[str, list[Any]]]


class Outside(http.server.BaseHTTPRequestHandler):
    """The shop on `server.day`, and the receiver of webhooks. Both builds use it, because ids depend on its port."""

    def do_GET(self) -> None:
        days = PRODUCTS.get(self.path[1:].partition("?")[0], [404])
        page = days[min(self.server.day, len(days) - 1)]
        self.send_response(page if isinstance(page, int) else 200)
        self.send_header("Content-Type", "text/html; charset=utf-8")
        self.end_headers()
        self.wfile.write(str(page).encode())

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.requests[self.path][self.headers["Idempotency-Key"]] = body
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


class Installation(User):
    """One build's `serve`, as a program uses it."""

    def __init__(self, program: Path, folder: Path, outside: Any, stack: ExitStack) -> None:
        super().__init__()
        folder.mkdir()
        stack.enter_context(serve(program, folder, self))
        self.program = program
        self.folder = folder
        self.shop = f"http://127.0.0.1:{outside.server_port}"
        self.requests = outside.requests[f"/{folder.name}"]
        self.token = (folder / "symphony-data/api.token").read_text().strip()
        self.rows = Sqlite(folder / "symphony-data/symphony.db").rows
        self.seen: Observations = defaultdict(lambda: defaultdict(list))
        self.last_runs = dict.fromkeys(PRODUCTS)

    def text(self, path: str, method: str = "GET", body: bytes | None = None) -> str:
        return self.send(method, path, body, {"Authorization": f"Bearer {self.token}"})

    def set_up(self) -> None:
        webhook = {"webhook": f"{self.shop}/{self.folder.name}"}
        self.api("/v1/rules/general", "PUT", {**GENERAL_EVENTS, **webhook})
        self.api("/v1/rules/targets", "PUT", {**WATCHLIST_EVENTS, **webhook})
        for name in PRODUCTS:
            url = f"{self.shop}/{name}{QUERIES.get(name, '')}"
            site = {"name": name, "start": [url], "products_only": True, "every": "1d"}
            own = OWN_EVENTS.get(name, {**WATCHLIST_EVENTS, "back_in_stock": True, "per_product": True})
            rule = {**own, **webhook}
            self.api("/v1/imports", "POST", {"sites": [{"site": site, "rule": rule}]})
        for name in LISTS:
            self.api(f"/v1/feeds/{name}", "PUT", {"upload": True})

    def begin_day(self, day: int) -> None:
        for name in PRODUCTS if day else ():
            self.api(f"/v1/sites/{name}/check", "POST")
        for name, days in LISTS.items():
            if day < len(days):
                self.text(f"/v1/uploads?feed={name}&name={day}.csv", "POST", days[day].encode())

    def end_day(self, day: int) -> None:
        def next_runs() -> dict[str, Any] | None:
            runs = {site["name"]: site["last_run"] for site in self.api("/v1/sites")["rows"]}
            return runs if all(runs[name] != self.last_runs[name] for name in PRODUCTS) else None

        def are_lists_read() -> bool:
            ended = [row for row in self.rows("price_lists") if row["state"] not in ("waiting", "storing")]
            return len(ended) == sum(len(days[: day + 1]) for days in LISTS.values())

        self.last_runs = wait_for("the checks", next_runs)
        wait_for("the lists", are_lists_read)
        for item in sorted(self.api("/v1/items?limit=200")["rows"], key=lambda item: item["title"]):
            self.seen[item["site"]][f"items of day {day}"].append(item)
        for held in self.api("/v1/held-lists"):
            self.seen[held["feed"]][f"held on day {day}"].append(held["state"])
        for name in PRODUCTS:
            self.seen[name][f"watchlist of day {day}"].append(self.api(f"/v1/watchlist/{name}"))
            self.seen[name]["prices"] = self.api(f"/v1/watchlist/{name}/prices")["steps"]

    def note_webhooks(self) -> None:
        """Notes each alert as a request of its own. The clock decides which ones share a request."""

        def are_sent() -> bool:
            if self.rows("alerts"):
                return False
            return all(row["state"] == "sent" for row in self.rows("mails") if row["webhook"])

        wait_for("the webhooks", are_sent)
        alerts = [{**body, "alerts": alert} for body in self.requests.values() for alert in body["alerts"]]
        assert alerts, "no webhook was called"
        for alert in sorted(alerts, key=lambda it: (change_order(it["alerts"]["change"]), it["alerts"]["events"])):
            self.seen[alert["alerts"]["change"]["site"]][f"webhook of {alert['rule']}"].append(alert)

    def note_exports(self) -> None:
        for change in sorted(map(json.loads, self.text("/v1/export/changes.jsonl").splitlines()), key=change_order):
            self.seen[change["site"]]["changes"].append(change)
        for name in "items", "changes", "sites", "files", "comparison":
            query = "?source=successor&source=list-by-gtin" if name == "comparison" else ""
            table = csv.DictReader(io.StringIO(self.text(f"/v1/export/{name}.csv{query}").removeprefix("\ufeff")))
            self.seen[f"{name}.csv"]["columns"] = list(table.fieldnames or [])
            if name == "changes":
                for row in sorted(({**row, "id": int(row["id"])} for row in table), key=change_order):
                    self.seen[row["site"]]["changes.csv"].append(row)
            elif name == "items":
                for row in table:
                    self.seen[row["site"]]["items.csv"].append(row)

    def note_exit_codes(self) -> None:
        for line in COMMANDS:
            command = [self.program, *line.split()]
            ended = subprocess.run(command, cwd=self.folder, capture_output=True, timeout=DEADLINE, check=False)
            self.seen[f"symphony {line}"]["exit code"] = [ended.returncode]


def change_order(change: dict[str, Any]) -> tuple[str, int]:
    """The items of one check are stored in any order."""
    return change["item_id"], change["id"]


def live_histories(old: Path, new: Path, folder: Path) -> list[Observations]:
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Outside) as outside, ExitStack() as stack:
        vars(outside).update(day=0, requests=defaultdict(dict))
        threading.Thread(target=outside.serve_forever, daemon=True).start()
        stack.callback(outside.shutdown)
        both = [Installation(old, folder / "old", outside, stack), Installation(new, folder / "new", outside, stack)]
        for each in both:
            each.set_up()
        for day in range(DAYS):
            outside.day = day
            for each in both:
                each.begin_day(day)
            for each in both:
                each.end_day(day)
        for each in both:
            each.note_webhooks()
            each.note_exports()
            each.note_exit_codes()
        return [each.seen for each in both]


def leaves(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yields the values in JSON by their paths."""
    name = path.rpartition(".")[2]
    if VOLATILE.fullmatch(name) or path in TIMED_PATHS or (name == "id" and isinstance(value, int)):
        yield path, bool(value)
    elif path == ".verdict.rating" and value in TIMED_RATINGS:
        yield path, "usual"
    elif isinstance(value, dict) and value:
        for key, inner in sorted(value.items()):
            yield from leaves(inner, f"{path}.{key}")
    elif isinstance(value, list) and value and isinstance(value[0], dict):
        for inner in value:
            yield from leaves(inner, path)
    else:
        yield path, value


def lines(parts: dict[str, list[Any]], known: set[str]) -> list[str]:
    """Returns a line for each row, without the fields that the release never has."""
    found = []
    for part, rows in sorted(parts.items()):
        texts = [" ".join(f"{path}={value!r}" for path, value in leaves(row) if path in known) for row in rows]
        found += [f"{part}: {text}" for text in (sorted(texts) if part.startswith("items") else texts)]
    return found


def history_differences(old: Path, new: Path, folder: Path) -> Iterator[tuple[str, list[str]]]:
    before, after = live_histories(old, new, folder)
    assert all(before[name]["changes"] for name in [*PRODUCTS, *LISTS]), "the release has not read each history"
    known = {path for parts in before.values() for rows in parts.values() for row in rows for path, _ in leaves(row)}
    for name in sorted(before.keys() | after.keys()):
        diff = list(unified_diff(lines(before[name], known), lines(after[name], known), n=0))
        if diff:
            yield name, [line for line in diff[2:] if not line.startswith("@")]


def floating_probes(program: Path) -> dict[str, bool]:
    return json.loads(run(HERE.parent / "floating/probes.py", HERE, program))


def digest(diff: list[str]) -> str:
    """Leaves out the shop's port, and the ids that depend on it."""
    stable = sorted(re.sub(r"127\.0\.0\.1[:-]\d+|[0-9a-f]{32}", "", line) for line in diff)
    return hashlib.sha256("\n".join(stable).encode()).hexdigest()[:6]


def programs_see_the_same(old: Path, new: Path, folder: Path) -> None:
    with ThreadPoolExecutor() as pool:
        probes = pool.map(floating_probes, (old, new))
        differences = dict(history_differences(old, new, folder))
        worked, works = probes
    differences |= {f"floating {name}": ["-works"] for name in worked if worked[name] and not works[name]}
    found = {f"{name} [{digest(diff)}]": diff for name, diff in differences.items()}

    path = HERE / f"{old.parent.name}.corrected"
    accepted = re.findall(r"^(\w.*?\]): \S", path.read_text() if path.exists() else "", re.MULTILINE)
    faults = ["\n  ".join([name, *diff]) for name, diff in found.items() if name not in accepted]
    faults += [f"{name} is in {path.name}, but is no difference" for name in accepted if name not in found]
    assert not faults, "programs see other results than with the release:\n" + "\n".join(faults)
    print(f"  {len(PRODUCTS) + len(LISTS)} histories, {len(worked)} probes, {len(accepted)} corrected", flush=True)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        programs_see_the_same(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), Path(scratch))
