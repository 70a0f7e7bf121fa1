#!/usr/bin/env -S python3 -B
"""Times the scraper on saved pages, beside a plain loop over the parser lexbor (`pip install selectolax`).

Both fetch the pages over loopback, and take the heading, the price and all links from each. The scraper also publishes
its items and uploads its report. The loop has one thread, and the scraper uses all processors.
"""

import argparse
import gzip
import importlib.util
import re
import resource
import socket
import statistics
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from processes import start
from table import MISSING, Row, figure, markdown
from waiting import free_port, wait_for

# The pages are repeated up to this number, so that the start of the scraper does not count.
PAGES_MIN = 400

SELECTORS = """
fields.name = { selector = "h1" }
fields.price = { selector = "[itemprop=price]", attribute = "content", type = "money" }
"""


class Shop(ThreadingHTTPServer):
    """Serves the page N at /page/N, and links to all at /."""

    request_queue_size = 64

    def __init__(self, pages: list[bytes]) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.pages = {f"/page/{number}": page for number, page in enumerate(pages)}
        self.served: set[str] = set()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Shop

    def do_GET(self) -> None:
        self.server.served.add(self.path)
        body = self.server.pages.get(self.path, b"")
        if self.path == "/":
            body = "".join(f"<a href={path}>page</a>" for path in self.server.pages).encode()
        self.send_response(200 if body else 404)
        self.send_header("Content-Type", "text/html; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


def read_pages(folder: Path) -> list[bytes]:
    plain = [path.read_bytes() for path in sorted(folder.rglob("*.html"))]
    return plain + [gzip.decompress(path.read_bytes()) for path in sorted(folder.rglob("*.html.gz"))]


def scrape(program: Path, shop: Shop, ftp: str, fields: str) -> None:
    """Runs a scraper that has no state yet."""
    settings = f"""
        broker.url = "sqlite:queue.db"
        ftp = {{ address = "{ftp}", password = "bench" }}
        [scraper]
        operations = "127.0.0.1:{free_port()}"
        [[scraper.sites]]
        name = "saved"
        start = ["{shop.url}/"]
        follow = '^{re.escape(shop.url)}/page/\\d+$'
        items_on = "/page/"
        concurrency = 8
        {fields}"""
    shop.served.clear()
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "symphony.toml").write_text(settings)
        ended = subprocess.run([program, "scraper", "--once"], cwd=folder, capture_output=True, text=True, check=False)
    assert ended.returncode == 0 and shop.served >= shop.pages.keys(), ended.stderr


def parse_with_lexbor(shop: Shop) -> None:
    from selectolax.lexbor import LexborHTMLParser

    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for path in shop.pages:
        with opener.open(shop.url + path) as response:
            page = LexborHTMLParser(response.read())
        page.css_first("h1")
        page.css_first("[itemprop=price]")
        [link.attributes["href"] for link in page.css("a[href]")]


def timed(work: Callable[[], None]) -> tuple[float, float]:
    """Returns the seconds of a call, and the processor time of this thread and of the processes that it has run."""

    def processor_seconds() -> float:
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        return time.thread_time() + children.ru_utime + children.ru_stime

    began = time.monotonic()
    used = processor_seconds()
    work()
    return time.monotonic() - began, processor_seconds() - used


def measure(program: Path, pages: list[bytes], rounds: int, stack: ExitStack) -> list[Row]:
    shop = Shop(pages)
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    port = free_port()
    ftp = f"127.0.0.1:{port}"
    settings = f'listen = "{ftp}", operations = "127.0.0.1:{free_port()}", root = "ftp", password = "bench"'
    (folder / "symphony.toml").write_text(f"ftp_server = {{ {settings} }}")
    start(stack, folder, program, "ftp")
    wait_for("the FTP server", lambda: socket.create_connection(("127.0.0.1", port)), despite=[OSError]).close()

    readers: dict[str, Callable[[], None]] = {
        "Symphony, with two selectors": lambda: scrape(program, shop, ftp, SELECTORS),
        "Symphony, reading automatically": lambda: scrape(program, shop, ftp, ""),
    }
    if importlib.util.find_spec("selectolax"):
        readers["lexbor"] = lambda: parse_with_lexbor(shop)
    # The readers take turns, so that a slow phase of the machine hits all of them.
    results = [{name: timed(read) for name, read in readers.items()} for _ in range(rounds)]

    size = figure(sum(map(len, pages)) / 1e6, "MB")
    table: list[Row] = [[f"{len(pages)} pages, {size}", "time", "processor time", "time relative to lexbor"]]
    for name in readers:
        seconds, processor = map(statistics.median, zip(*(result[name] for result in results), strict=True))
        ratios = [result[name][0] / result["lexbor"][0] for result in results if "lexbor" in result]
        ratio = f"{statistics.median(ratios):.2f}" if ratios else MISSING
        table.append([name, figure(seconds, "s"), figure(processor, "s"), ratio])
    return table


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("symphony", type=Path, help="the program symphony")
    parser.add_argument("pages", type=Path, help="a folder with files *.html or *.html.gz in UTF-8")
    parser.add_argument("--rounds", type=int, default=5, help="rounds, of which the median counts (default: 5)")
    options = parser.parse_args()
    pages = read_pages(options.pages)
    if not pages:
        parser.error(f"{options.pages} has no file *.html or *.html.gz")
    copies = -(-PAGES_MIN // len(pages))
    with ExitStack() as stack:
        print(markdown(measure(options.symphony.resolve(), pages * copies, options.rounds, stack)))


if __name__ == "__main__":
    main()
