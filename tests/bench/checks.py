#!/usr/bin/env python3
"""Measures what a scheduled check of an unchanged product costs `symphony serve`: `tests/bench/checks.py PROGRAM...`.

Each program checks 30 and then 300 products, ten at each shop, every 20 s. The costs include those of being idle.
"""

import re
import sys
import time
from contextlib import ExitStack
from os import sysconf
from pathlib import Path

from watchlist import requested_paths, start_shop, track

COUNTS = [30, 300]
PRODUCTS_PER_SHOP = 10
EVERY_SECONDS = 20
ROUNDS = 3


def counters(process: int) -> dict[str, float]:
    folder = Path(f"/proc/{process}")
    ticks = sum(map(int, (folder / "stat").read_text().rpartition(")")[2].split()[11:13]))
    written = dict(re.findall(r"(\w+): (\d+)", (folder / "io").read_text()))["write_bytes"]
    return {
        "checks": sum(path != "/robots.txt" for path in requested_paths),
        "KB written": int(written) / 1000,
        "requests": len(requested_paths),
        "ms of processor time": ticks * 1000 / sysconf("SC_CLK_TCK"),
    }


def cost_of_a_check(program: Path, count: int) -> dict[str, float]:
    with ExitStack() as stack:
        shops = [start_shop(number) for number in range(count // PRODUCTS_PER_SHOP)]
        serve = track(program, shops, count, {"every": f"{EVERY_SECONDS}s"}, stack)
        time.sleep(EVERY_SECONDS / 2)
        before = counters(serve.process)
        time.sleep(ROUNDS * EVERY_SECONDS)
        used = {name: value - before[name] for name, value in counters(serve.process).items()}
    checks = used.pop("checks")
    return {name: value / checks for name, value in used.items()}


def main(programs: list[Path]) -> None:
    first: dict[str, float] = {}
    print("Each check, and in brackets its ratio to the first line:")
    for program in programs:
        for count in COUNTS:
            cost = cost_of_a_check(program.resolve(), count)
            first = first or cost
            figures = [f"{value:.2f} {name} ({value / first[name]:.2f})" for name, value in cost.items() if first[name]]
            print(f"{program}, {count} products: {', '.join(figures)}", flush=True)


if __name__ == "__main__":
    main([Path(argument) for argument in sys.argv[1:]] or sys.exit(__doc__))
