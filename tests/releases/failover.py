"""Measures the failovers of web nodes on PostgreSQL, beside those of a release.

Usage: failover.py RELEASED_PROGRAM NEW_PROGRAM [TRIALS]

A trial ends when another node accepts writes. Most of that time is the election timeout of 1 to 2 s, so the table also
has the time from the election to the raising of the fence. Beside a release, nodes 1 and 2 are new, and node 3 is not.
"""

import itertools
import signal
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from cluster import NODES, Cluster, postgres, request, run
from waiting import DEADLINE, free_port, wait_for

POLL_SECONDS = 0.01


@dataclass
class Trial:
    failover_ms: float
    promotion_ms: float


class Nodes:
    """Three web nodes, each with its own program."""

    def __init__(self, cluster: Cluster, programs: tuple[Path, ...]) -> None:
        self.cluster = cluster
        self.unused_ids = itertools.count(max(NODES) + 1)
        self.programs = dict(zip(NODES, programs, strict=True))
        for node in NODES:
            self.start(node)
        for node in NODES:
            self.publish_address(node)

    def start(self, node: int) -> None:
        self.cluster.start(self.programs[node], node)

    def member(self, *arguments: str) -> str:
        leader, _ = self.cluster.leader()
        url = f"http://127.0.0.1:{self.cluster.port[leader]}"
        return run(self.programs[leader], self.cluster.folder, "member", *arguments, "--url", url)

    def publish_address(self, node: int) -> str:
        address = f"127.0.0.1:{self.cluster.port[node]}"
        return self.member("add", str(node), address, "--http", f"http://{address}")

    def change_members(self) -> None:
        observer = str(next(self.unused_ids))
        self.member("add", observer, f"127.0.0.1:{free_port()}", "--kind", "observer")
        self.member("remove", observer)

    def move_leader(self) -> None:
        """Gives a follower another address, and makes it the leader."""
        leader, _ = self.cluster.leader()
        node = next(node for node in NODES if node != leader)
        self.cluster.stop(node)
        self.cluster.port[node] = free_port()
        # The leader refuses this until the node has been silent for a while.
        wait_for("the new address", lambda: self.publish_address(node), despite=(AssertionError,))
        self.start(node)
        wait_for("the hand-over", lambda: self.cluster.hand_over(node))

    def fail(self, how: signal.Signals, restarts: bool) -> Trial:
        """Sends the leader a signal, and waits for the next leader. Then all three nodes run again."""
        leader, term = self.cluster.leader()
        process = self.cluster.running.pop(leader)
        began = time.monotonic()
        process.send_signal(how)
        if restarts:
            process.wait()
            self.start(leader)
        successor = self.next_leader(term, began + DEADLINE)
        failover_ms = (time.monotonic() - began) * 1000

        process.kill()
        process.wait()
        if not restarts:
            self.start(leader)
        return Trial(failover_ms, self.promotion_ms(successor))

    def next_leader(self, term: int, deadline: float) -> int:
        while time.monotonic() < deadline:
            for node in self.cluster.running:
                status, leader = request(self.cluster.port[node], "/leader")
                if status == 200 and leader["term"] > term:
                    return node
            time.sleep(POLL_SECONDS)
        raise AssertionError("no node has taken over")

    def promotion_ms(self, node: int) -> float:
        (fence,) = self.cluster.database.rows("fence")
        _, history = request(self.cluster.port[node], "/v1/cluster/history")
        election = next(change for change in history["changes"] if change["term"] == fence["term"])
        return fence["raised_at_ms"] - election["at_ms"]


@dataclass
class Story:
    name: str
    prepare: Callable[[Nodes], None] = lambda _: None
    how: signal.Signals = signal.SIGKILL
    restarts: bool = False


STORIES = [
    Story("killed"),
    Story("frozen", how=signal.SIGSTOP),
    Story("killed and restarted at once", restarts=True),
    Story("killed after a change of members", Nodes.change_members),
    Story("killed after a change of its address", Nodes.move_leader),
]


@contextmanager
def running(programs: tuple[Path, ...]) -> Iterator[Nodes]:
    with tempfile.TemporaryDirectory() as folder, postgres() as database, Cluster(folder, database) as cluster:
        run(programs[0], folder, "key", "gen", "cluster.keys")
        yield Nodes(cluster, programs)


def measure(clusters: Mapping[str, tuple[Path, ...]], trials: int) -> dict[str, dict[str, list[Trial]]]:
    """Returns the trials by cluster and story. The clusters take turns, so that other load slows all of them alike."""
    results: dict[str, dict[str, list[Trial]]] = {name: defaultdict(list) for name in clusters}
    with ExitStack() as stack:
        started = {name: stack.enter_context(running(programs)) for name, programs in clusters.items()}
        for story, (name, nodes) in itertools.product(STORIES * trials, started.items()):
            story.prepare(nodes)
            results[name][story.name].append(nodes.fail(story.how, story.restarts))
    return results


def main() -> None:
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    old, new = (Path(program).resolve() for program in sys.argv[1:3])
    trials = int(sys.argv[3]) if len(sys.argv) == 4 else 5
    clusters = {"release": (old, old, old), "new": (new, new, new), "beside the release": (new, new, old)}
    results = measure(clusters, trials)

    print("| the leader is | nodes | failover: median | relative to the release | fence: median | longest |")
    print("|---|---|---|---|---|---|")
    for story in STORIES:
        released_ms = statistics.median(trial.failover_ms for trial in results["release"][story.name])
        for name in clusters:
            failover_ms = statistics.median(trial.failover_ms for trial in results[name][story.name])
            promotions = [trial.promotion_ms for trial in results[name][story.name]]
            fence = f"{statistics.median(promotions):.0f} ms | {max(promotions):.0f} ms"
            print(f"| {story.name} | {name} | {failover_ms:.0f} ms | {failover_ms / released_ms:.2f} | {fence} |")


if __name__ == "__main__":
    main()
