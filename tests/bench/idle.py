#!/usr/bin/env python3
"""Compares the idle `symphony serve` with the idle `symphony dev`: `tests/bench/idle.py PROGRAM [SECONDS]`.

Both track the same 30 products, and have read them once. It fails if `serve` writes to disk.
"""

import json
import re
import subprocess
import sys
import tempfile
import time
import urllib.request
from contextlib import ExitStack
from pathlib import Path

from waiting import free_port, wait_for

PRODUCTS = 30
SETTLE_SECONDS = 45

opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def fetch(url: str, token: str = "", body: object = None) -> str:
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    with opener.open(urllib.request.Request(url, body and json.dumps(body).encode(), headers)) as response:
        return response.read().decode()


def usage(process: int) -> tuple[float, int, int]:
    """Returns the seconds of processor time of the living threads, the bytes written to disk, and the resident KiB."""
    folder = Path(f"/proc/{process}")
    nanoseconds = sum(int(file.read_text().split()[0]) for file in folder.glob("task/*/schedstat"))
    figures = dict(re.findall(r"(\w+):\s+(\d+)", (folder / "io").read_text() + (folder / "status").read_text()))
    return nanoseconds / 1e9, int(figures["write_bytes"]), int(figures["VmRSS"])


def main(program: Path, measured: int, stack: ExitStack) -> None:
    # /tmp may be in memory, where writes are not counted.
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=program.parent)))
    shop, serve = (f"127.0.0.1:{free_port()}" for _ in range(2))

    def start(*arguments: str) -> int:
        process = stack.enter_context(subprocess.Popen([program, *arguments], cwd=folder, stdout=subprocess.DEVNULL))
        stack.callback(process.kill)
        return process.pid

    start("shop", "--listen", shop, "--products", str(PRODUCTS), "--set", "log.filter=error")
    sitemap = wait_for("the shop", lambda: fetch(f"http://{shop}/sitemap.xml"), despite=[OSError])
    products = re.findall(r"http[^<]*/product/[^<]*", sitemap)
    processes = {
        "dev": start("dev", "--data", "dev", "--set", "scraper.every=1h", *products),
        "serve": start("serve", "--data", "serve", "--listen", serve, "--private-network"),
    }
    wait_for("serve", lambda: fetch(f"http://{serve}/leader"), despite=[OSError])
    token = (folder / "serve/api.token").read_text()
    sites = [{"site": {"start": [url], "products_only": True}, "rule": {"price_fell": 0}} for url in products]
    fetch(f"http://{serve}/v1/imports", token, {"sites": sites})
    wait_for("the items", lambda: len(json.loads(fetch(f"http://{serve}/v1/items", token))["rows"]) == PRODUCTS)

    time.sleep(SETTLE_SECONDS)
    before = {name: usage(process) for name, process in processes.items()}
    time.sleep(measured)
    figures = {}
    for name, process in processes.items():
        seconds, written, resident = usage(process)
        share, written = (seconds - before[name][0]) / measured, written - before[name][1]
        figures[name] = (share, resident, written)
        print(f"{name:6}{share:7.2%} of a core {resident / 1024:6.1f} MiB {written:10,} bytes written")
    ratios = [own / other for own, other in zip(figures["serve"][:2], figures["dev"])]
    print("serve takes {:.2f} of the processor time of dev, and {:.2f} of its memory".format(*ratios))
    if figures["serve"][2]:
        sys.exit("serve has written to disk")


if __name__ == "__main__":
    with ExitStack() as resources:
        main(Path(sys.argv[1]).resolve(), int(sys.argv[2]) if sys.argv[2:] else 120, resources)
