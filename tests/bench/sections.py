"""The measured sections of docs/performance.md. Each function runs a benchmark, and returns its table."""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from processes import REPOSITORY, TARGET
from table import MISSING, Row, figure, markdown

HANDICAPS = ["none", "first-is-dead", "first-is-paused", "first-is-slow", "all-are-slow", "others-hear-later"]

# The names of the libraries in the report of `bench-core`, with their headings.
LIBRARIES = {"symphony": "`symphony-raft`", "raft-io": "raft-io 1.0", "raft-rs": "raft-rs 0.7"}

MIB = 1 << 20


class NotMeasured(Exception):
    """A benchmark has failed, or lacks something that is optional."""

    def __init__(self, reason: str, is_failure: bool) -> None:
        super().__init__(reason)
        self.is_failure = is_failure


class Setup:
    """Builds the programs, and runs them."""

    def __init__(self, is_quick: bool, program: Path | None, pages: Path | None) -> None:
        self.is_quick = is_quick
        self.is_other_program = program is not None
        self.pages = pages and pages.resolve()
        self.folder = TARGET / ("debug" if is_quick else "release")
        self.program = program.resolve() if program else self.folder / "symphony"
        if not program:
            self.built("symphony")

    def built(self, name: str) -> Path:
        """Builds `symphony` or a program of the package `symphony-tests`, and returns its path."""
        self.build("--package=symphony", "--package=symphony-tests", "--features=symphony-tests/full", f"--bin={name}")
        return self.folder / name

    def build(self, *selection: str) -> None:
        profile = [] if self.is_quick else ["--release"]
        if subprocess.call(["cargo", "build", "--locked", *profile, *selection], cwd=REPOSITORY):
            sys.exit("the build has failed")

    def require_checkout(self) -> None:
        """Skips a section that cannot measure another program."""
        if self.is_other_program:
            raise NotMeasured("skipped, because it can measure only the code of this checkout", is_failure=False)

    def run(self, *command: str | Path, quick: str = "", full: str = "") -> str:
        """Returns the output of a command. It gets the further arguments `quick` or `full`."""
        python = [sys.executable, "-B"] if str(command[0]).endswith(".py") else []
        words = [*python, *map(str, command), *(quick if self.is_quick else full).split()]
        ended = subprocess.run(words, cwd=REPOSITORY, stdout=subprocess.PIPE, text=True, check=False)
        if ended.returncode:
            raise NotMeasured(f"{' '.join(words)} has ended with {ended.returncode}\n{ended.stdout}", is_failure=True)
        return ended.stdout.strip()

    def report(self, benchmark: str, quick: str, full: str = "") -> dict[str, Any]:
        """Returns the JSON report of a benchmark of the package `symphony-tests`."""
        options = ["--json", f"--program={self.program}"]
        return json.loads(self.run(self.built(benchmark), *options, quick=quick, full=full))


def machine(setup: Setup) -> str:
    def value(file: str, name: str) -> str:
        found = re.search(rf'^{name}\s*[:=]\s*"?(.*?)"?$', Path(file).read_text(), re.MULTILINE)
        return found[1] if found else "unknown"

    version = setup.run(setup.program, "--version").partition(" (")[0]
    memory = figure(int(value("/proc/meminfo", "MemTotal").split()[0]) / MIB, "GiB")
    return markdown([
        ["what", "version"],
        ["program", f"{version}, {figure(setup.program.stat().st_size / 1e6, 'MB')}"],
        ["compiler", " ".join(setup.run("rustc", "--version").split()[:2])],
        ["machine", f"{len(os.sched_getaffinity(0))} cores of an {value('/proc/cpuinfo', 'model name')}, {memory}"],
        ["system", value("/etc/os-release", "PRETTY_NAME")],
    ])


def failover(setup: Setup) -> str:
    setup.require_checkout()
    setup.build("--package=symphony-sim", "--features=peers", "--bin=symphony-sim")
    table: list[Row] = [["handicap", "3 nodes: mean", "99th percentile", "5 nodes: mean", "99th percentile"]]
    for handicap in HANDICAPS:
        row = [f"`{handicap}`"]
        for nodes in (3, 5):
            if nodes == 3 and handicap == "first-is-dead":
                row += ["no majority", MISSING]
                continue
            options = [f"--failover={handicap}", f"--nodes={nodes}"]
            line = setup.run(setup.folder / "symphony-sim", *options, quick="--seeds=5", full="--seeds=1000")
            row += re.findall(r"(?:mean|p99) (\d+ ms)", line)
        table.append(row)
    return markdown(table)


def etcd(setup: Setup) -> str:
    peer = [f"--etcd={path}"] if (path := shutil.which("etcd")) else []
    return setup.run("tests/bench/beside_etcd.py", setup.program, *peer, quick="--trials=3", full="--trials=25")


def keepalived(setup: Setup) -> str:
    return setup.run("tests/floating/beside_keepalived.py", setup.program, quick="--trials=1", full="--trials=3")


def pipeline(setup: Setup) -> str:
    report = setup.report("bench-pipeline", quick="--quick --large=10000 --items=5000 --rounds=1")
    pages, long_list = report["pages_ms"], report["list"]
    slowest = max(pages, key=lambda name: pages[name][1])
    messages, items = (" and ".join(f"{count:,}" for count in report[key]) for key in ("messages", "rows"))
    rows = f"{report['rows'][1]:,}"

    def rate(key: str) -> str:
        return figure(round(report[key], -2), "a second")

    def both(values: list[float], unit: str, divisor: float = 1) -> str:
        return " and ".join(figure(value / divisor, unit) for value in values)

    latency = both([report["latency_p50_ms"], report["latency_p99_ms"]], "ms")
    memory = both(report["memory"], "MiB", MIB)
    search = both(pages["search for a word of 1 % of the items"], "ms")
    compare = both(long_list["compare_ms"], "ms")
    waits = both([long_list["item_ms_max"], long_list["page_ms_max"]], "s", 1000)
    return markdown([
        ["what", "figure"],
        ["changed prices, from publication to committed row", rate("changed_rate")],
        ["new items", rate("pipeline_rate")],
        ["the same messages through RabbitMQ alone", rate("broker_rate")],
        ["the same items into their table alone", rate("database_rate")],
        ["latency at a tenth of the full rate: median and 99th percentile", latency],
        [f"the manager's peak memory without mapped files, with {messages} messages waiting", memory],
        [f"the same while it exports {rows} items", figure(report["export_memory"] / MIB, "MiB")],
        [f"the Changes page, with {items} items, and ten times as many changes", both(pages["Changes"], "ms")],
        ["a search for a word that one item in a hundred has", search],
        [f"the slowest of {len(pages)} pages and searches ({slowest})", both(pages[slowest], "ms")],
        [f"Compare with {report['rows'][1] // 10:,} products in two sources: at first, and afterwards", compare],
        [f"a price list of {rows} rows", figure(long_list["seconds"], "s")],
        ["that time, relative to a list with a tenth of the rows", f"{long_list['ratio']:.1f}"],
        ["the same list with one row changed", figure(long_list["again_seconds"], "s")],
        ["the longest wait meanwhile: of a scraped item, and for a page", waits],
        ["the web node's peak resident memory with these lists", figure(long_list["memory"] / MIB, "MiB")],
    ])


def costs(setup: Setup) -> str:
    return setup.run("tests/bench/python", "tests/bench/beside_plain.py", setup.program, quick="--records=500")


def history(setup: Setup) -> str:
    return setup.run("tests/bench/python", "tests/bench/history.py", setup.program, quick="--changes=4000")


def idle(setup: Setup) -> str:
    return setup.run("tests/bench/idle.py", setup.program, quick="30", full="60")


def checks(setup: Setup) -> str:
    peer = [f"--changedetection={path}"] if (path := shutil.which("changedetection.io")) else []
    return setup.run("tests/bench/checks.py", setup.program, *peer, quick="--rounds=1 --products=10")


def pages(setup: Setup) -> str:
    if not setup.pages:
        raise NotMeasured("skipped, because --pages names no folder", is_failure=False)
    return setup.run("tests/bench/beside_lexbor.py", setup.program, setup.pages, quick="--rounds=1")


def scraping(setup: Setup) -> str:
    report = setup.report("bench-scraper", quick="--pages=500 --items=5000 --rounds=1")
    memory = figure(report["memory"] / 1e6, "MB")
    return markdown([
        ["what", "figure"],
        [f"`dev --once` with {report['pages']:,} product pages, until all are stored", figure(report["seconds"], "s")],
        [f"the scraper's peak resident memory, for {report['items']:,} items in lists", memory],
    ])


def sites(setup: Setup) -> str:
    report = setup.report("bench-sites", quick="--sites=200 --seconds=10", full="--seconds=30")
    one, three = (figure(runs / report["watched_s"], "a second") for runs in report["slow_runs"])
    memory = f"{report['scraper_mib']} MiB and {report['web_mib']} MiB"
    return markdown([
        ["what", "figure"],
        [f"the first runs of {report['sites']:,} sites, due at once", figure(report["first_runs_s"], "s")],
        [f"the longest delay of {report['runs_watched']} hourly runs", figure(report["latest_s"], "s")],
        ["writes for their unchanged items", "some" if report["has_written"] else "none"],
        ["peak resident memory of the scraper, and of the web node", memory],
        ["the Sites page", figure(report["page_ms"], "ms")],
        ["unchanged runs of 500 sites that are always due", figure(report["unchanged_per_s"], "a second")],
        ["runs against 300 shops that take 4 s for each: one scraper, and three", f"{one} and {three}"],
    ])


def watchlist(setup: Setup) -> str:
    return setup.run("tests/bench/watchlist.py", setup.program, quick="150")


def core(setup: Setup) -> str:
    setup.require_checkout()
    setup.build("--package=symphony-sim", "--features=peers", "--bin=bench-core")
    report = json.loads(setup.run(setup.folder / "bench-core", "--json", "--members=5", quick="--rounds=1"))
    size = report["sizes"][0]
    costs = {(cost["library"], cost["what"]): cost for cost in size["figures"]}
    memory = dict(size["memory"])
    heartbeats = {name: next(it for it in kinds if it["kind"] == "heartbeat") for name, kinds in report["wire"]}
    sent = {name: it["datagram_bytes"] or it["message_bytes"] for name, it in heartbeats.items()}
    cells: dict[str, Callable[[str], str]] = {
        "a follower answers a heartbeat, as values": lambda name: figure(costs[name, "heartbeat"]["ns"], "ns"),
        "the same from bytes to bytes": lambda name: figure(costs[name, "heartbeat_bytes"]["ns"], "ns"),
        "a whole election, as values": lambda name: figure(costs[name, "election"]["ns"] / 1000, "µs"),
        "allocations in that election": lambda name: f"{costs[name, 'election']['allocations']:.0f}",
        "an idle node with its heap, in bytes": lambda name: f"{memory[name]['size'] + memory[name]['heap']:,}",
        "a heartbeat, in bytes": lambda name: str(sent[name]),
    }
    return markdown([["", *LIBRARIES.values()], *([what, *map(cell, LIBRARIES)] for what, cell in cells.items())])


def footprint(setup: Setup) -> str:
    setup.require_checkout()
    tools = ["arm-none-eabi-gcc", "riscv64-unknown-elf-gcc", "qemu-system-arm", "qemu-system-riscv32"]
    if missing := [tool for tool in tools if not shutil.which(tool)]:
        raise NotMeasured(f"skipped, because it needs {', '.join(missing)}", is_failure=False)
    if setup.is_quick:
        raise NotMeasured("skipped, because it has no quick form", is_failure=False)
    return setup.run(setup.built("footprint"))


SECTIONS: dict[str, Callable[[Setup], str]] = {
    section.__name__: section
    for section in [
        machine, failover, etcd, keepalived, pipeline, costs, history, idle, checks, pages, scraping, sites, watchlist,
        core, footprint,
    ]
}
