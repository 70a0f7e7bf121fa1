#!/usr/bin/env -S python3 -B
"""Compares the idle `symphony serve` with the idle `symphony dev`: `tests/bench/idle.py PROGRAM [SECONDS]`.

Both track the same 30 products, and have read them once. It fails if `serve` writes to disk.
"""

import json
import re
import sys
import time
import urllib.request
from contextlib import ExitStack
from pathlib import Path

from processes import counter, folder_on_disk, processor_seconds, start
from table import Row, figure, markdown
from waiting import free_port, wait_for

PRODUCTS = 30
SETTLE_SECONDS = 45

opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def fetch(url: str, token: str = "", body: object = None) -> str:
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    with opener.open(urllib.request.Request(url, body and json.dumps(body).encode(), headers)) as response:
        return response.read().decode()


def main(program: Path, measured: int, stack: ExitStack) -> None:
    folder = folder_on_disk(stack)
    shop, serve = (f"127.0.0.1:{free_port()}" for _ in range(2))

    def start_role(*arguments: str) -> int:
        return start(stack, folder, program, *arguments).pid

    start_role("shop", "--listen", shop, "--products", str(PRODUCTS), "--set", "log.filter=error")
    sitemap = wait_for("the shop", lambda: fetch(f"http://{shop}/sitemap.xml"), despite=[OSError])
    products = re.findall(r"http[^<]*/product/[^<]*", sitemap)
    processes = {
        "serve": start_role("serve", "--data", "serve", "--listen", serve, "--private-network"),
        "dev": start_role("dev", "--data", "dev", "--set", "scraper.every=1h", *products),
    }
    wait_for("serve", lambda: fetch(f"http://{serve}/leader"), despite=[OSError])
    token = (folder / "serve/api.token").read_text()
    sites = [{"site": {"start": [url], "products_only": True}, "rule": {"price_fell": 0}} for url in products]
    fetch(f"http://{serve}/v1/imports", token, {"sites": sites})
    wait_for("the items", lambda: len(json.loads(fetch(f"http://{serve}/v1/items", token))["rows"]) == PRODUCTS)

    time.sleep(SETTLE_SECONDS)
    seconds_before = {name: processor_seconds(process) for name, process in processes.items()}
    written_before = {name: counter(process, "write_bytes") for name, process in processes.items()}
    time.sleep(measured)
    shares = {name: (processor_seconds(it) - seconds_before[name]) / measured for name, it in processes.items()}
    written = {name: counter(it, "write_bytes") - written_before[name] for name, it in processes.items()}

    table: list[Row] = [["command", "share of a core", "relative to `dev`", "resident memory", "written in a minute"]]
    for name, process in processes.items():
        ratio = f"{shares[name] / shares['dev']:.2f}"
        memory = figure(counter(process, "VmRSS") / 1024, "MiB")
        writes = figure(written[name] / 1000 * 60 / measured, "KB") if written[name] else "nothing"
        table.append([f"`symphony {name}`", figure(100 * shares[name], "%"), ratio, memory, writes])
    print(markdown(table))
    if written["serve"]:
        sys.exit("serve has written to disk")


if __name__ == "__main__":
    with ExitStack() as resources:
        main(Path(sys.argv[1]).resolve(), int(sys.argv[2]) if sys.argv[2:] else 120, resources)
