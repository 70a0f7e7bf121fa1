#!/usr/bin/env -S python3 -B
"""Times the pages of `symphony serve` with many tracked products: `tests/bench/watchlist.py PROGRAM [PRODUCTS]`.

Each product is at three of 30 shops, and has had a real check. The ratios are those to a page of 50 items in the API.
"""

import json
import statistics
import sys
import threading
import time
from contextlib import ExitStack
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


def start_serve(program: Path, stack: ExitStack) -> Serve:
    folder = folder_on_disk(stack)
    address = f"127.0.0.1:{free_port()}"
    url = f"http://{address}"
    options = ["--listen", address, "--private-network", "--set=manager.listen=127.0.0.1:0"]
    process = start(stack, folder, program, "serve", *options)
    wait_for("serve", lambda: fetch(f"{url}/leader"), despite=[OSError])
    return Serve(process.pid, url, (folder / "symphony-data/api.token").read_text())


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
    url, token = serve.url, serve.token
    plain_ms = median_ms(f"{url}/v1/items", token)
    pages = {
        "the watchlist": "/app/",
        "its deals": "/app/watchlist?show=deals",
        "`/v1/watchlist`": "/v1/watchlist",
        "a product": f"/app/products/{names[0]}",
        "Changes": "/app/changes",
        "Compare": "/app/compare",
    }
    table: list[Row] = [[f"{count:,} products", "time", "relative to a page of `/v1/items`"]]
    for name, path in pages.items():
        own_ms = median_ms(url + path, token)
        table.append([name, figure(own_ms, "ms"), figure(own_ms / plain_ms)])
    print(markdown(table))


if __name__ == "__main__":
    with ExitStack() as resources:
        main(Path(sys.argv[1]).resolve(), int(sys.argv[2]) if sys.argv[2:] else 3000, resources)
