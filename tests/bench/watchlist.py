#!/usr/bin/env -S python3 -B
"""Times the pages of `symphony serve` with many tracked products: `tests/bench/watchlist.py PROGRAM [PRODUCTS]`.

Each product is at three of 30 shops, and has had a real check. Two years of daily prices are then written into its
history. The ratios are those to a page of 50 items in the API.
"""

import json
import sqlite3
import statistics
import sys
import threading
import time
from contextlib import ExitStack, closing
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from idle import fetch
from processes import folder_on_disk, start
from table import Row, figure, markdown
from waiting import free_port, wait_for

SHOPS = 30
IMPORTED_AT_ONCE = 1000
REQUESTS = 31
STEPS = 730
DAY_MS = 24 * 3_600_000

requested_paths: list[str] = []


class Shop(BaseHTTPRequestHandler):
    """Has the product N at /N."""

    def do_GET(self) -> None:
        requested_paths.append(self.path)
        is_product = self.path[1:].isdigit()
        self.send_response(200 if is_product else 404)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        if is_product:
            number = int(self.path[1:])
            offer = {"@type": "Offer", "price": 20 + number % 97, "priceCurrency": "EUR", "availability": "InStock"}
            names = {"name": f"Cordless drill {number // 3}, with case", "brand": "Acme", "mpn": f"AC-{number // 3}"}
            data = json.dumps({"@type": "Product", "offers": offer} | names)
            self.wfile.write(self.page(f'<script type="application/ld+json">{data}</script>').encode())

    def page(self, product: str) -> str:
        """Returns the page around the markup of a product."""
        return product

    def log_message(self, *_: object) -> None:
        pass


def start_shop(number: int, handler: type[Shop] = Shop) -> str:
    host = f"127.0.1.{number + 1}"
    server = ThreadingHTTPServer((host, 0), handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://{host}:{server.server_port}"


@dataclass
class Serve:
    process: int
    url: str
    token: str
    database: Path


def start_serve(program: Path, stack: ExitStack) -> Serve:
    folder = folder_on_disk(stack)
    address = f"127.0.0.1:{free_port()}"
    url = f"http://{address}"
    options = ["--listen", address, "--private-network", "--set=manager.listen=127.0.0.1:0"]
    process = start(stack, folder, program, "serve", *options)
    wait_for("serve", lambda: fetch(f"{url}/leader"), despite=[OSError])
    data = folder / "symphony-data"
    return Serve(process.pid, url, (data / "api.token").read_text(), data / "symphony.db")


def product_urls(shops: list[str], count: int) -> list[str]:
    return [f"{shops[number % len(shops)]}/{number}" for number in range(count)]


def track(serve: Serve, urls: list[str], settings: dict[str, str]) -> list[str]:
    """Adds products with these settings, and returns their names."""
    sites = [{"start": [url], "products_only": True} for url in urls]
    wanted = [{"site": site | settings, "rule": {"per_product": True, "target": "30 EUR"}} for site in sites]
    names: list[str] = []
    for first in range(0, len(urls), IMPORTED_AT_ONCE):
        report = fetch(f"{serve.url}/v1/imports", serve.token, {"sites": wanted[first : first + IMPORTED_AT_ONCE]})
        names += json.loads(report)["added"]
    return names


def wait_for_first_checks(serve: Serve, count: int) -> None:
    def is_checked() -> bool:
        time.sleep(2)
        return json.loads(fetch(f"{serve.url}/v1/watchlist?search=drill&limit=1", serve.token))["total"] == count

    wait_for("the first checks", is_checked, seconds=60 + count)


def add_earlier_steps(path: Path) -> None:
    """Gives each product a price and a logged check for each earlier day, so that its history has STEPS steps."""
    now_ms = int(time.time() * 1000)
    times = [now_ms - days * DAY_MS for days in range(STEPS - 1, 0, -1)]
    prices = [{"amount": f"{120 + day % 17}.50", "currency": "EUR"} for day in range(len(times))]
    steps = [{"at_ms": at_ms, "price": price, "kind": "offered"} for at_ms, price in zip(times, prices, strict=True)]
    checks = [{"last_change_id": 0, "at_ms": at_ms, "effect": "adds"} for at_ms in times]

    with closing(sqlite3.connect(path, timeout=60)) as database, database:
        # The guard admits only the writes of the leader.
        database.execute("PRAGMA foreign_keys = ON")
        database.execute("INSERT INTO token (term, holder) SELECT term, holder FROM fence WHERE resource = 'leader'")
        rows = database.execute("SELECT name, summary, baseline, history FROM tracked_products").fetchall()
        for name, *columns in rows:
            summary, baseline, history = map(json.loads, columns)
            summary |= {"old_price": prices[-1], "changed_at_ms": now_ms}
            baseline["log"]["checks"][:0] = checks
            history["steps"][:0] = steps
            history["change_ids"][:0] = [0] * len(steps)
            texts = [json.dumps(value, separators=(",", ":")) for value in (summary, baseline, history)]
            update = "UPDATE tracked_products SET summary = ?, baseline = ?, history = ? WHERE name = ?"
            database.execute(update, [*texts, name])
        database.execute("DELETE FROM token")


def median_ms(url: str, token: str) -> float:
    times = []
    for _ in range(REQUESTS):
        began = time.perf_counter()
        answer = fetch(url, token)
        times.append(time.perf_counter() - began)
    assert "Cordless drill" in answer, url
    return statistics.median(times) * 1000


def main(program: Path, count: int, stack: ExitStack) -> None:
    serve = start_serve(program, stack)
    names = track(serve, product_urls([start_shop(number) for number in range(SHOPS)], count), {})
    wait_for_first_checks(serve, count)
    add_earlier_steps(serve.database)
    url, token = serve.url, serve.token
    assert len(json.loads(fetch(f"{url}/v1/watchlist/{names[0]}/prices", token))["steps"]) == STEPS
    plain_ms = median_ms(f"{url}/v1/items", token)
    pages = {
        "the watchlist": "/app/",
        "its deals": "/app/watchlist?show=deals",
        "`/v1/watchlist`": "/v1/watchlist",
        "a product": f"/app/products/{names[0]}",
        "Changes": "/app/changes",
        "Compare": "/app/compare",
    }
    table: list[Row] = [[f"{count:,} products with {STEPS} steps each", "time", "relative to a page of `/v1/items`"]]
    for name, path in pages.items():
        own_ms = median_ms(url + path, token)
        table.append([name, figure(own_ms, "ms"), figure(own_ms / plain_ms)])
    print(markdown(table))


if __name__ == "__main__":
    with ExitStack() as resources:
        main(Path(sys.argv[1]).resolve(), int(sys.argv[2]) if sys.argv[2:] else 3000, resources)
