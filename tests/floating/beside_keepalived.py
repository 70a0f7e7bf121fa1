#!/usr/bin/env -S python3 -B
"""Measures how long a client cannot connect to a floating address, with Symphony and with keepalived alone.

Both run on two servers in network namespaces, and give up on a silent leader after about 3 s. Symphony has a witness.
"""

import argparse
import itertools
import os
import random
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from signal import SIGCONT, SIGKILL, SIGSTOP, SIGTERM

from lan import HOSTS, IPV4, Client, Holders, Lan, configure, isolate, node, until
from table import MISSING, figure, markdown

# Time for a repaired host to take part again.
SETTLE_S = 4

KEEPALIVED = f"""
vrrp_instance service {{
    state BACKUP
    nopreempt
    interface eth0
    virtual_router_id 1
    advert_int 1
    virtual_ipaddress {{
        {IPV4}/24
    }}
}}
"""

Step = Callable[[int], object]


def keepalived(_host: int) -> list[str]:
    # The files of a killed keepalived would keep the next one from starting.
    folder = tempfile.mkdtemp(dir="/run")
    files = ["--use-file=keepalived.conf", f"--pid={folder}/pid", f"--vrrp_pid={folder}/vrrp-pid"]
    return ["keepalived", "--dont-fork", "--log-console", "--vrrp", *files]


def trial(client: Client, holders: Holders, fault: Step, repair: Step) -> tuple[float, bool]:
    """Returns the longest time without an answer, in ms, and whether two hosts had the address."""
    time.sleep(SETTLE_S + random.random())
    until("one host", lambda: len(holders.now[IPV4]) == 1)
    old = client.answer()
    holders.doubled.clear()
    first = len(client.answers) - 1
    fault(old)
    client.answer(other_than=old)
    times = [at for at, _ in client.answers[first:]]
    result = 1000 * max(later - at for at, later in itertools.pairwise(times)), bool(holders.doubled)
    repair(old)
    return result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("symphony", type=Path, help="the program symphony")
    parser.add_argument("--trials", type=int, default=5, help="trials of each fault (default: 5)")
    options = parser.parse_args()
    program = str(options.symphony.resolve())
    isolate()
    lan, holders, client = Lan(), Holders(), Client(IPV4, timeout_s=0.01, pause_s=0.002)

    def measure(name: str, hosts: tuple[int, ...], command: Callable[[int], list[str]]) -> dict[str, str]:
        """Returns the cells of a column, by the names of the faults."""

        def start(host: int) -> None:
            lan.start(host, *command(host))

        faults: dict[str, tuple[Step, Step]] = {
            "stopped": (lambda host: lan.end(host, SIGTERM), start),
            "killed": (lambda host: lan.end(host, SIGKILL), start),
            "frozen": (lambda host: lan.signal(host, SIGSTOP), lambda host: lan.signal(host, SIGCONT)),
            "cut off": (lan.cut, lan.connect),
        }
        if name == "Symphony":
            switchover = [program, "switchover", "--url=http://192.0.2.3:8090"]
            faults["asked to switch over"] = (lambda _: subprocess.check_output(switchover), str)
        for host in hosts:
            start(host)
        cells = {}
        for fault, steps in faults.items():
            outages, doubled = zip(*(trial(client, holders, *steps) for _ in range(options.trials)), strict=True)
            cells[fault] = figure(statistics.median(outages), "ms")
            if any(doubled):
                cells[fault] += f"; on two hosts in {sum(doubled)} of {options.trials} trials"
        for host in hosts:
            lan.end(host, SIGTERM)
        return cells

    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        configure(program, timeout_s=3)
        Path("keepalived.conf").write_text(KEEPALIVED)
        columns = {"Symphony": measure("Symphony", HOSTS, lambda host: node(program, host))}
        if shutil.which("keepalived"):
            version = subprocess.check_output(["keepalived", "--version"], stderr=subprocess.STDOUT, text=True)
            name = f"keepalived {version.split()[1].removeprefix('v')}"
            columns[name] = measure(name, HOSTS[:2], keepalived)
    rows = [[fault, *(cells.get(fault, MISSING) for cells in columns.values())] for fault in columns["Symphony"]]
    print(markdown([["the holder of the address is…", *columns], *rows]))


if __name__ == "__main__":
    main()
