#!/usr/bin/env -S python3 -B
"""Measures what a scheduled check of an unchanged product costs `symphony serve`, beside changedetection.io.

Each program checks its products every minute, ten at each shop. A page has 290 KB, and a token that changes with each
request. Symphony gets the products one by one over a minute, and keeps the pace of a public host. The costs include
those of being idle. The ratio is that of the processor time to the first row's.
"""

import argparse
import json
import os
import secrets
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from processes import counter, folder_on_disk, processor_seconds, start
from table import Row, figure, markdown
from waiting import free_port, wait_for
from watchlist import Shop, product_urls, requested_paths, start_serve, start_shop, track, wait_for_first_checks

COUNTS = [10, 300]
PRODUCTS_PER_SHOP = 10
EVERY_SECONDS = 60

# A menu, styles and the state of scripts make up most of a real page.
MENU = "".join(f'<li class="menu-item"><a href="/c/{it}"><span>Department {it}</span></a></li>' for it in range(1200))
STYLES = "".join(f".tile-{it} > a:hover {{ margin: {it % 9}px; color: #{it:06x} }}" for it in range(1200))
STATE = json.dumps({"messages": {f"checkout.hint.{it}": f"Please check the entry in step {it}" for it in range(2300)}})

# Starts a program with this many products of these shops, waits for their first checks, and returns its process id.
Tracker = Callable[[list[str], int, ExitStack], int]


class RealSizedShop(Shop):
    def page(self, product: str) -> str:
        token = secrets.token_hex(16)
        head = f'<title>Tools</title><meta name="csrf-token" content="{token}"><style>{STYLES}</style>{product}'
        form = f'<form><input type="hidden" name="token" value="{token}"><button>Add to cart</button></form>'
        body = f"<nav><ul>{MENU}</ul></nav><main>{form}</main><script>window.state = {STATE}</script>"
        return f'<!doctype html><html lang="en"><head>{head}</head><body>{body}</body></html>'


@dataclass
class Usage:
    checks: int
    requests: float
    written_kb: float
    processor_ms: float


def usage(process: int) -> Usage:
    checks = sum(path != "/robots.txt" for path in requested_paths)
    written_kb = counter(process, "write_bytes") / 1000
    return Usage(checks, len(requested_paths), written_kb, processor_seconds(process) * 1000)


def start_symphony(program: Path, shops: list[str], count: int, stack: ExitStack) -> int:
    serve = start_serve(program, stack)
    began = time.monotonic()
    # One shop after the other, so that their rounds do not share commits by chance.
    for number, url in enumerate(sorted(product_urls(shops, count))):
        time.sleep(max(0, began + number * EVERY_SECONDS / count - time.monotonic()))
        track(serve, [url], {"every": f"{EVERY_SECONDS}s", "delay": "1s"})
    wait_for_first_checks(serve, count)
    return serve.process


def start_changedetection(program: Path, shops: list[str], count: int, stack: ExitStack) -> int:
    interval = {"weeks": None, "days": None, "hours": None, "minutes": None, "seconds": EVERY_SECONDS}
    settings = {"processor": "restock_diff", "time_between_check": interval, "time_between_check_use_default": False}
    watches = []
    for number, url in enumerate(product_urls(shops, count)):
        watches += ["-u", url, f"-u{number}", json.dumps(settings)]
    variables = ["DISABLE_VERSION_CHECK=yes", "ALLOW_IANA_RESTRICTED_ADDRESSES=true"]
    options = ["-d", ".", "-h", "127.0.0.1", "-p", str(free_port()), "-l", "ERROR"]

    requested_paths.clear()
    process = start(stack, folder_on_disk(stack), "env", *variables, program, *options, *watches)
    wait_for("the first checks", lambda: len(set(requested_paths)) >= count, seconds=300)
    return process.pid


def cost_of_a_check(tracker: Tracker, count: int, rounds: int) -> Usage:
    with ExitStack() as stack:
        shops = [start_shop(number, RealSizedShop) for number in range(count // PRODUCTS_PER_SHOP)]
        process = tracker(shops, count, stack)
        time.sleep(EVERY_SECONDS * 3 / 4)
        before = usage(process)
        time.sleep(rounds * EVERY_SECONDS)
        after = usage(process)

    checks = after.checks - before.checks
    assert checks > count * rounds / 2, f"only {checks} checks of {count} products in {rounds} rounds"
    return Usage(
        checks=1,
        requests=(after.requests - before.requests) / checks,
        written_kb=(after.written_kb - before.written_kb) / checks,
        processor_ms=(after.processor_ms - before.processor_ms) / checks,
    )


def isolate() -> None:
    """Runs this script again in a network namespace, so that the peer cannot call other hosts."""
    if "CHECKS_ISOLATED" not in os.environ:
        command = ["unshare", "--map-root-user", "--net", sys.executable, "-B", *sys.argv]
        os.execvpe(command[0], command, os.environ | {"CHECKS_ISOLATED": "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("symphony", type=Path, nargs="+", help="one or more builds of the program symphony")
    parser.add_argument("--changedetection", type=Path, help="the program changedetection.io")
    parser.add_argument("--rounds", type=int, default=3, help="checks of each product that count (default: 3)")
    parser.add_argument("--products", type=int, nargs="+", default=COUNTS, help="their numbers (default: 10 300)")
    options = parser.parse_args()

    cases: list[tuple[str, Tracker, int]] = []
    for program in options.symphony:
        name = str(program) if len(options.symphony) > 1 else "`symphony serve`"
        cases += [(name, partial(start_symphony, program.resolve()), count) for count in options.products]
    if options.changedetection:
        isolate()
        version = subprocess.check_output([options.changedetection, "--version"], text=True).split()[-1]
        peer = partial(start_changedetection, options.changedetection.absolute())
        cases.append((f"changedetection.io {version}", peer, options.products[0]))

    costs = [cost_of_a_check(tracker, count, options.rounds) for _, tracker, count in cases]
    table: list[Row] = [["each check by", "products", "written to disk", "requests", "processor time", "ratio"]]
    for (name, _, count), cost in zip(cases, costs, strict=True):
        figures = [figure(cost.written_kb, "KB"), f"{cost.requests:.2f}", figure(cost.processor_ms, "ms")]
        table.append([name, str(count), *figures, f"{cost.processor_ms / costs[0].processor_ms:.2f}"])
    print(markdown(table))


if __name__ == "__main__":
    main()
