#!/usr/bin/env -S python3 -B
"""Measures failover and idle cost of three `symphony node` processes, and of three etcd servers with the same timing.

A trial kills the leader with SIGKILL, and asks the others over HTTP until one of them leads. All runs on loopback.
Three `symphony exec` processes follow: the time until their job starts elsewhere, after a crash and after a switchover.
"""

import argparse
import contextlib
import http.client
import json
import os
import random
import secrets
import signal
import socket
import statistics
import subprocess
import tempfile
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from pathlib import Path

from table import MISSING, figure, markdown

NODES = (1, 2, 3)
PATIENCE_S = 60
POLL_S = 0.002
IDLE_S = 10


def free_ports(count: int) -> list[int]:
    """Returns different TCP ports that are free."""
    probes = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [probe.getsockname()[1] for probe in probes]
    for probe in probes:
        probe.close()
    return ports


def until(what: str, look: Callable[[], int | None]) -> int:
    """Returns the first true result of `look`."""
    deadline = time.monotonic() + PATIENCE_S
    while not (seen := look()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"{what}: not within {PATIENCE_S} s")
        time.sleep(POLL_S)
    return seen


def family(process: int) -> list[int]:
    """Returns a process and its descendants."""
    children = []
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        for thread in Path(f"/proc/{process}/task").iterdir():
            children += (thread / "children").read_text().split()
    return [process, *(descendant for child in children for descendant in family(int(child)))]


class Cluster(ABC):
    """Three processes in one folder. The election timeout is between `timeout_ms` and twice that."""

    def __init__(self, program: Path, folder: Path, timeout_ms: int) -> None:
        self.program, self.folder, self.timeout_ms = program.resolve(), folder, timeout_ms
        # etcd refuses a longer interval.
        self.heartbeat_ms = timeout_ms // 5
        ports = free_ports(2 * len(NODES))
        self.http = {node: ports.pop() for node in NODES}
        self.peer = {node: ports.pop() for node in NODES}
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    @abstractmethod
    def arguments(self, node: int) -> list[str]:
        """Returns the command line of a node, without the program."""

    @abstractmethod
    def leads(self, node: int) -> bool:
        """Returns whether a node says that it is the leader."""

    @abstractmethod
    def knows_leader(self, node: int) -> bool:
        """Returns whether a node leads or follows."""

    def ask(self, node: int, method: str, path: str) -> bytes | None:
        """Returns the body of an answer with status 200."""
        connection = http.client.HTTPConnection("127.0.0.1", self.http[node], timeout=1)
        try:
            connection.request(method, path, "{}" if method == "POST" else None)
            answer = connection.getresponse()
            body = answer.read()
            return body if answer.status == http.HTTPStatus.OK else None
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def start(self, node: int) -> None:
        command = [str(self.program), *self.arguments(node)]
        with (self.folder / f"{node}.log").open("ab") as log:
            self.processes[node] = subprocess.Popen(command, cwd=self.folder, env={}, stdout=log, stderr=log)

    def kill(self, node: int) -> None:
        process = self.processes.pop(node)
        for member in family(process.pid):
            with contextlib.suppress(ProcessLookupError):
                os.kill(member, signal.SIGKILL)
        process.wait()

    def settle(self) -> None:
        """Waits for a leader and for the timers of a restarted node, until a random moment between heartbeats."""
        until("a leader that all know", lambda: all(map(self.knows_leader, NODES)))
        time.sleep((2 * self.timeout_ms + random.uniform(0, self.heartbeat_ms)) / 1000)

    def failover_ms(self) -> float:
        self.settle()
        leader = until("a leader", lambda: next(filter(self.leads, NODES), None))
        killed = time.monotonic()
        self.kill(leader)
        until("a new leader", lambda: any(map(self.leads, self.processes)))
        elapsed = time.monotonic() - killed
        self.start(leader)
        return elapsed * 1000

    def processor_ms(self) -> float:
        """Returns the processor time of a node and its children so far, as the mean of all nodes."""
        nanoseconds = 0
        for process in [Path(f"/proc/{member}") for it in self.processes.values() for member in family(it.pid)]:
            # A process or a thread may have ended meanwhile.
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                # Fields 16 and 17 are the times of children that have ended: see proc_pid_stat(5).
                fields = (process / "stat").read_text().rsplit(") ", 1)[1].split()
                nanoseconds += (int(fields[13]) + int(fields[14])) * 10**9 // os.sysconf("SC_CLK_TCK")
                for thread in (process / "task").iterdir():
                    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                        nanoseconds += int((thread / "schedstat").read_text().split()[0])
        return nanoseconds / 1e6 / len(NODES)

    def memory_mib(self, key: str) -> float:
        """Returns a figure of /proc/PID/status, as the mean of all nodes."""
        texts = [Path(f"/proc/{it.pid}/status").read_text() for it in self.processes.values()]
        return statistics.mean(int(text.split(f"{key}:")[1].split()[0]) for text in texts) / 1024


class Symphony(Cluster):
    def __init__(self, program: Path, folder: Path, timeout_ms: int) -> None:
        super().__init__(program, folder, timeout_ms)
        subprocess.run([self.program, "key", "gen", "cluster.keys"], cwd=folder, check=True, capture_output=True)
        members = ", ".join(
            f'{{ id = {node}, address = "127.0.0.1:{self.peer[node]}", url = "http://127.0.0.1:{self.http[node]}" }}'
            for node in NODES
        )
        (folder / "symphony.toml").write_text(f"""
            api.token = "{secrets.token_hex()}"
            [node]
            keys = "cluster.keys"
            members = [{members}]
            heartbeat = "{self.heartbeat_ms}ms"
            election_timeout_min = "{timeout_ms}ms"
            election_timeout_max = "{2 * timeout_ms}ms"
        """)

    def arguments(self, node: int) -> list[str]:
        return [
            "node",
            f"--id={node}",
            f"--listen=127.0.0.1:{self.peer[node]}",
            f"--set=node.operations=127.0.0.1:{self.http[node]}",
            f"--set=node.state={node}.state",
        ]

    def leads(self, node: int) -> bool:
        return self.ask(node, "GET", "/leader") is not None

    def knows_leader(self, node: int) -> bool:
        return self.leads(node) or self.ask(node, "GET", "/follower") is not None


class SymphonyExec(Symphony):
    """Its job notes each start, and ends at once on SIGTERM."""

    def arguments(self, node: int) -> list[str]:
        job = 'echo "$SYMPHONY_ID $(date +%s%N)" >> starts; exec sleep 1d'
        return ["exec", *super().arguments(node)[1:], "--", "sh", "-c", job]

    def starts(self) -> list[list[int]]:
        """Returns the node and the Unix time in nanoseconds of each start."""
        path = self.folder / "starts"
        return [[*map(int, line.split())] for line in path.read_text().splitlines()] if path.exists() else []

    def next_start_ms(self, cause: Callable[[int], object]) -> float:
        """Returns the time from the call of `cause`, with the node that has the job, to the job's next start."""
        self.settle()
        count = until("a job", lambda: len(self.starts()))
        node, began = self.starts()[-1][0], time.time_ns()
        cause(node)
        until("the next job", lambda: len(self.starts()) > count)
        return (self.starts()[count][1] - began) / 1e6

    def failover_ms(self) -> float:
        elapsed = self.next_start_ms(self.kill)
        for node in set(NODES) - set(self.processes):
            self.start(node)
        return elapsed

    def switchover_ms(self) -> float:
        command = [str(self.program), "switchover"]
        return self.next_start_ms(lambda _: subprocess.run(command, cwd=self.folder, check=True, capture_output=True))


class Etcd(Cluster):
    def arguments(self, node: int) -> list[str]:
        peers = {node: f"http://127.0.0.1:{port}" for node, port in self.peer.items()}
        client = f"http://127.0.0.1:{self.http[node]}"
        return [
            f"--name={node}",
            f"--listen-peer-urls={peers[node]}",
            f"--initial-advertise-peer-urls={peers[node]}",
            f"--listen-client-urls={client}",
            f"--advertise-client-urls={client}",
            "--initial-cluster=" + ",".join(f"{name}={url}" for name, url in peers.items()),
            f"--heartbeat-interval={self.heartbeat_ms}",
            f"--election-timeout={self.timeout_ms}",
            "--pre-vote=true",
        ]

    def status(self, node: int) -> dict:
        return json.loads(self.ask(node, "POST", "/v3/maintenance/status") or b"{}")

    def leads(self, node: int) -> bool:
        status = self.status(node)
        return "leader" in status and status["leader"] == status["header"]["member_id"]

    def knows_leader(self, node: int) -> bool:
        return "leader" in self.status(node)


def measure(cluster: Cluster, trials: int) -> dict[str, str]:
    """Returns the cells of a column, by the names of their rows."""
    try:
        for node in NODES:
            cluster.start(node)
        cluster.settle()
        before = cluster.processor_ms()
        time.sleep(IDLE_S)
        processor = (cluster.processor_ms() - before) / IDLE_S
        resident, anonymous = cluster.memory_mib("VmRSS"), cluster.memory_mib("RssAnon")
        times = [cluster.failover_ms() for _ in range(trials)]
        planned = [cluster.switchover_ms() for _ in range(trials)] if isinstance(cluster, SymphonyExec) else []
    finally:
        for node in list(cluster.processes):
            cluster.kill(node)
    return {
        "failover, median": figure(statistics.median(times), "ms"),
        "failover, longest": figure(max(times), "ms"),
        "switchover, median": figure(statistics.median(planned), "ms") if planned else MISSING,
        "switchover, longest": figure(max(planned, default=None), "ms"),
        "resident memory of an idle node": figure(resident, "MiB"),
        "of that, not mapped from files": figure(anonymous, "MiB"),
        "processor time of an idle node in each second": figure(processor, "ms"),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("symphony", type=Path, help="the program symphony")
    parser.add_argument("--etcd", type=Path, help="the program etcd; without it, only Symphony is measured")
    parser.add_argument("--trials", type=int, default=50, help="leaders to kill (default: 50)")
    parser.add_argument("--timeout-ms", type=int, default=250, help="shortest election timeout (default: 250)")
    options = parser.parse_args()
    clusters: dict[str, tuple[Callable[[Path, Path, int], Cluster], Path]] = {
        "`symphony node`": (Symphony, options.symphony),
        "`symphony exec`": (SymphonyExec, options.symphony),
    }
    if options.etcd:
        version = subprocess.check_output([options.etcd, "--version"], text=True).split()[2]
        clusters[f"etcd {version}"] = (Etcd, options.etcd)

    columns = []
    for kind, program in clusters.values():
        with tempfile.TemporaryDirectory() as folder:
            columns.append(measure(kind(program, Path(folder), options.timeout_ms), options.trials))
    rows = [[name, *(column[name] for column in columns)] for name in columns[0]]
    print(markdown([[f"{options.trials} trials", *clusters], *rows]))


if __name__ == "__main__":
    main()
