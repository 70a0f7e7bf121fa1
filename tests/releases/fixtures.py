"""Runs the program of a release, and keeps what it has written as fixtures/COMMIT.zip. Usage: fixtures.py COMMIT

It needs git's history, PostgreSQL, and root, so that it can hide the name of this machine from the program.
tests/quick/releases.rs and tests/system/pipeline/releases.rs open these folders of the archive:

- `sqlite` and `postgres`: a pipeline with one web node, stopped while new prices wait in its queue.
- `cluster`: the state files of three nodes after a hand-over.
- `recording`: a recording of such a hand-over.
- `manager`: the state file of a manager, with a channel and a mail server.
- `serve`: the folder of `symphony serve` with tracked products, and its backup.

Each has an `expected.json` with the release's own answers. The keys, tokens and passwords protect nothing.
"""

import ctypes
import http.server
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import zipfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import serve
from cluster import NODES, Cluster, Postgres, Sqlite, postgres, request, run
from waiting import wait_for

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
CLONE_NEWUTS = 0x04000000
# The port in all URLs that a release stores. Nothing listens there, so the shop is a proxy, which can have any port.
SHOP_PORT = 1
# These came with the command `export`.
FEED_AND_RULE = """
[[feeds]]
name = "sku"
path = "sku.csv"

[[alerts]]
name = "prices"
changed = ["price"]
"""
SENSOR_RULE = {"site": "plant", "limits": ["temperature above 30"], "changed": ["pump.state"], "gone": True}
SENSOR_ROUTES = ["/v1/items/boiler", "/v1/items/cellar"]
# The routes that show stored data. A release that lacks one answers 404.
ROUTES = ["/v1/items?limit=200", "/v1/changes?limit=200", "/v1/files", "/v1/sites", "/v1/feeds", "/v1/rules"]
PIPELINE_ROUTES = [*ROUTES, *SENSOR_ROUTES, "/v1/value", "/v1/items?search=nnchen%201"]
SERVE_ROUTES = [*ROUTES, "/v1/channels", "/v1/watchlist"]
# What only the script has made, and what no later start reads.
LEFT_OUT = ["*.log", "*-shm", "symphony.toml", "ftp/*", "mails/*"]

Json = dict[str, Any]


def main(commit: str) -> None:
    subprocess.run([HERE / "build", commit], check=True)
    program = ROOT / "target/releases" / commit / "symphony"
    hide_host_name()
    commands = set(re.findall(r"^  ([a-z]+) ", run(program, ".", "--help"), re.MULTILINE))

    with tempfile.TemporaryDirectory() as scratch:

        def make(name: str, write: Callable[[Path], Json]) -> None:
            folder = Path(scratch, name)
            folder.mkdir()
            (folder / "expected.json").write_text(json.dumps(write(folder), indent=1, ensure_ascii=False))

        make("cluster", lambda folder: write_cluster(program, folder))
        if "record" in commands:
            make("recording", lambda folder: write_recording(program, folder))
        make("sqlite", lambda folder: write_pipeline(program, commands, folder, Sqlite(folder / "symphony.db")))
        with postgres() as database:
            make("postgres", lambda folder: write_pipeline(program, commands, folder, database))
        if "serve" in commands:
            make("serve", lambda folder: write_serve(program, folder))
        if "manager.state" in run(program, ".", "config", "example"):
            make("manager", lambda folder: write_manager(program, folder))
        pack(Path(scratch), HERE / "fixtures" / f"{commit}.zip")


def hide_host_name() -> None:
    """Gives this process and its children a host name of their own."""
    if ctypes.CDLL(None).unshare(CLONE_NEWUTS) != 0:
        sys.exit("cannot make a namespace for the host name: run this as root")
    socket.sethostname("localhost")


@contextmanager
def after_a_hand_over(program: Path) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, Sqlite(f"{folder}/symphony.db")) as cluster:
        run(program, folder, "key", "gen", "cluster.keys")
        cluster.start(program, *NODES)
        successor = cluster.leader()[0] % len(NODES) + 1
        wait_for("a second term", lambda: cluster.hand_over(successor))
        yield cluster


def write_cluster(program: Path, folder: Path) -> Json:
    with after_a_hand_over(program) as cluster:
        leader, term = cluster.leader()
        # The leader stops last, so that it finds no successor.
        cluster.stop(*(node for node in NODES if node != leader))
        cluster.stop(leader)
        for node in NODES:
            shutil.copy(cluster.folder / f"{node}.state", folder)
    return {"leader": leader, "term": term}


def write_recording(program: Path, folder: Path) -> Json:
    with after_a_hand_over(program) as cluster:
        leader, term = cluster.leader()
        url = f"http://127.0.0.1:{cluster.port[leader]}"
        run(program, cluster.folder, "record", f"--out={folder}/recording.json", f"--url={url}")
    return {"leader": leader, "term": term}


def write_manager(program: Path, folder: Path) -> Json:
    mail_server: Json = {"host": "127.0.0.1", "port": SHOP_PORT, "encryption": "none", "to": ["owner@example.org"]}
    if "[mail.oauth]" in run(program, ".", "config", "example"):
        oauth = {"token_url": f"https://127.0.0.1:{SHOP_PORT}/token", "client_id": "symphony", "client_secret": "none"}
        mail_server |= {"encryption": "starttls", "user": "owner@example.org", "oauth": oauth}
    channel = {"url": f"ntfy://127.0.0.1:{SHOP_PORT}/faults"}
    with tempfile.TemporaryDirectory() as scratch, Cluster(scratch, Sqlite(f"{scratch}/db"), nodes=[1]) as cluster:
        run(program, scratch, "key", "gen", "cluster.keys")
        with patch.dict(os.environ, SYMPHONY_API__PRIVATE_NETWORK="true"):
            cluster.start(program, 1, "ftp", "manager")
        cluster.leader()
        for route, body in ("/v1/settings/mail", mail_server), ("/v1/channels/phone", channel):
            status, response = request(cluster.port[1], route, "PUT", body)
            assert status in (200, 204), f"{route}: {status} {response}"

        state = cluster.folder / "symphony-data/manager.state"
        wait_for("the state file", lambda: state.exists() and "phone" in state.read_text())
        shutil.copy(state, folder)
    return {"topic": "faults"}


def write_pipeline(program: Path, commands: set[str], folder: Path, database: Sqlite | Postgres) -> Json:
    with Cluster(folder, database, nodes=[1]) as cluster:
        write_settings(program, cluster, FEED_AND_RULE if "export" in commands else "")
        run(program, folder, "key", "gen", "cluster.keys")
        cluster.start(program, 1, "ftp")
        cluster.leader()
        # The second round gives each item a history, and raises alerts.
        for _ in range(2):
            scrape(program, cluster)
            cluster.deliver(program)
            cluster.stop("manager")
        if "export" in commands:
            shutil.copy(HERE / "samples/lists/sku.csv", folder / "ftp")
            cluster.start(program, "manager")
            wait_for("the list", lambda: [row["state"] for row in database.rows("price_lists")] == ["stored"])
            cluster.stop("manager")
        if "value" in commands:
            assert request(cluster.port[1], "/v1/value", "PUT", "a note")[0] == 200

        expected: Json = {}
        # Limits, nested fields and outdated messages came with the removal of items.
        if can_remove_items(cluster.port[1]):
            expected["outdated"] = write_sensors(cluster.port[1])

        expected |= {"term": cluster.leader()[1], "answers": answers(PIPELINE_ROUTES, cluster.port[1])}
        cluster.stop(1)
        scrape(program, cluster)
        cluster.stop("ftp")
        expected["page"] = request(cluster.shop.server_port, "/")[1]
        expected["waiting_price"] = f"{cluster.shop.price}.90"

    if isinstance(database, Postgres):
        options = ["--format=custom", "--compress=0", "--no-owner", "--file=symphony.dump"]
        run("pg_dump", folder, *options, database.url)
    return expected


def can_remove_items(port: int) -> bool:
    status, document = request(port, "/openapi.json")
    return status == 200 and "delete" in document["paths"].get("/v1/items/{id}", {})


def write_sensors(port: int) -> Json:
    """Stores `SENSOR_RULE`, readings that fire it, a removed item and an outdated message.

    Returns the request with the outdated message, and the response to its repetition.
    """
    start_ms = int(time.time() - 60) * 1000

    def send(method: str, path: str, body: Json | None = None) -> Any:
        status, response = request(port, path, method, body)
        assert status in (200, 201, 204), f"{method} {path}: {status} {response}"
        return response

    def reading(name: str, second: int, temperature: float, pump: str) -> Json:
        item = {
            "id": name,
            "site": "plant",
            "url": f"https://plant.example/{name}",
            "title": name.title(),
            "fields": {"temperature": temperature, "pump": {"state": pump}},
            "scraped_at_ms": start_ms + second * 1000,
        }
        return {"items": [{"message_id": f"{name}-{second}", "item": item}]}

    send("PUT", "/v1/rules/sensors", SENSOR_RULE)
    send("POST", "/v1/items", reading("boiler", 0, 28.5, "off"))
    send("POST", "/v1/items", reading("boiler", 2, 31.5, "on"))
    send("POST", "/v1/items", reading("cellar", 0, 12.5, "off"))
    send("DELETE", "/v1/items/cellar")

    outdated = reading("boiler", 1, 29.5, "off")
    send("POST", "/v1/items", outdated)
    [receipt] = send("POST", "/v1/items", outdated)["results"]
    assert receipt["outdated"], receipt
    # Its wording may change.
    del receipt["warning"]
    return {"request": outdated, "response": {"results": [receipt]}}


def write_settings(program: Path, cluster: Cluster, more: str) -> None:
    """Gives the site `SHOP_PORT`. Keeps the site and `more` as sources.toml, which the tests use too."""
    path = cluster.folder / "symphony.toml"
    settings, start, site = path.read_text().partition("[[scraper.sites]]")
    # Release 0.1 uses a proxy only with this key, which release 0.0 refuses.
    key = "\nprivate_network = true" if "private_network" in run(program, ".", "config", "example") else ""
    site = re.sub(r"start = .*", f'start = ["http://127.0.0.1:{SHOP_PORT}/"]{key}', site)
    sources = re.sub(r"(?m)^ +", "", start + site + more)
    (cluster.folder / "sources.toml").write_text(sources)
    path.write_text(settings.replace(f"sqlite:{cluster.folder}/", "sqlite:") + sources)


def scrape(program: Path, cluster: Cluster) -> None:
    with proxy_variables(cluster.shop.server_port):
        cluster.scrape(program)


@contextmanager
def proxy_variables(port: int) -> Iterator[None]:
    proxy = f"http://127.0.0.1:{port}"
    with patch.dict(os.environ, HTTP_PROXY=proxy, http_proxy=proxy, NO_PROXY="", no_proxy=""):
        yield


def answers(routes: Iterable[str], port: int) -> Json:
    found = {route: request(port, route) for route in routes}
    assert all(status in (200, 404) for status, _ in found.values()), found
    return {route: body for route, (status, body) in found.items() if status == 200}


class Proxy(serve.Outside):
    def do_GET(self) -> None:
        self.path = self.path.removeprefix(f"http://127.0.0.1:{SHOP_PORT}")
        super().do_GET()


def write_serve(program: Path, folder: Path) -> Json:
    user = serve.User()
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as outside:
        vars(outside).update(price="249.90", alerts=[])
        threading.Thread(target=outside.serve_forever, daemon=True).start()
        with proxy_variables(outside.server_port), serve.serve(program, folder, user) as printed:
            serve.set_up(user, printed, SimpleNamespace(server_port=SHOP_PORT))
            user.gets_alerts(outside, "199.90")
            rows = Sqlite(folder / "symphony-data/symphony.db").rows
            # Without a mail server, the mails stay in the database.
            wait_for("the alerts", lambda: all(row["state"] == "sent" for row in rows("mails") if row["webhook"]))
            # Releases before 0.2.4 lack this column.
            wait_for("the ended runs", lambda: all(row.get("ended_run_ms", True) for row in rows("turns")))
            offered = user.api("/openapi.json")["paths"]
            routes = [route for route in SERVE_ROUTES if route.partition("?")[0] in offered]
            if "/v1/watchlist" in routes:
                routes += [f"/v1/watchlist/{row['name']}/prices" for row in user.api("/v1/watchlist")["rows"]]
            found = {route: user.api(route) for route in routes}
            run(program, folder, "backup", "prices.backup")
        outside.shutdown()
    return {"password": serve.PASSWORD, "token": user.token, "answers": found}


def pack(folder: Path, path: Path) -> None:
    files = [file for file in sorted(folder.rglob("*")) if file.is_file() and not any(map(file.match, LEFT_OUT))]
    for file in files:
        assert str(ROOT).encode() not in file.read_bytes(), f"{file} names a folder of this machine"
    path.parent.mkdir(exist_ok=True)
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, compresslevel=9) as archive:
        for file in files:
            archive.write(file, file.relative_to(folder))
    print(f"{path.name}: {len(files)} files, {path.stat().st_size // 1000} kB")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
