"""`symphony exec` of a release and of today in one cluster: two copies of the program never overlap."""

import subprocess
from contextlib import ExitStack

from cluster import DEADLINE, NODES, TOKEN, run, wait_for
from waiting import free_port

# It ignores SIGTERM, so it uses all the time that its node allows. It gets the lock only if no other copy runs.
JOB = "trap '' TERM; exec 9> lock; flock -n 9 || touch overlap; echo $SYMPHONY_ID >> starts; sleep 1d"


class Nodes(ExitStack):
    """Three nodes in one folder. Each can run another build of the program."""

    def __init__(self, folder, today):
        super().__init__()
        self.folder, self.today, self.running = folder, today, {}
        self.address = {node: f"127.0.0.1:{free_port()}" for node in NODES}
        members = ", ".join(f'{{ id = {n}, address = "{at}", url = "http://{at}" }}' for n, at in self.address.items())
        (folder / "symphony.toml").write_text(f"""
            api.token = "{TOKEN}"
            # While the latest release runs too, as docs/upgrading.md says.
            api.private = false
            [node]
            keys = "cluster.keys"
            members = [{members}]
            heartbeat = "100ms"
            election_timeout_min = "2s"
            election_timeout_max = "3s"
        """)
        (folder / "starts").touch()
        run(today, folder, "key", "gen", "cluster.keys")
        self.callback(lambda: [self.stop(node) for node in list(self.running)])

    def start(self, node, program):
        settings = [f"node.operations={self.address[node]}", f"node.state={node}.state"]
        # Longer than the lease, so a successor that waits only for that would start its copy too early.
        settings.append("node.stop_timeout=2500ms")
        command = [program, "exec", f"--id={node}", f"--listen={self.address[node]}"]
        command += [*(f"--set={setting}" for setting in settings), "--", "sh", "-c", JOB]
        with open(self.folder / f"{node}.log", "a") as log:
            self.running[node] = subprocess.Popen(command, cwd=self.folder, stderr=log)

    def stop(self, node):
        self.running[node].terminate()
        self.running.pop(node).wait(DEADLINE)

    def ask(self, *arguments):
        command = [self.today, *arguments, f"--url=http://{self.address[1]}"]
        return subprocess.run(command, cwd=self.folder, capture_output=True, timeout=3 * DEADLINE, check=False)

    def move_job(self, node):
        def has_arrived():
            self.ask("switchover", f"--to={node}")
            return (self.folder / "starts").read_text().split()[-1:] == [str(node)]

        wait_for(f"the job on node {node}", has_arrived)
        assert not (self.folder / "overlap").exists(), f"two copies ran when the job moved to node {node}"


def a_job_never_overlaps_during_an_upgrade(old, new, folder):
    with Nodes(folder, new) as nodes:
        for node in NODES:
            nodes.start(node, old)
        nodes.move_job(1)
        # The release founds a cluster with a majority, where today's rules wait for all members. So node 3 begins its
        # recording anew, or its replay would depend on whether it has campaigned first.
        nodes.stop(3)
        nodes.start(3, old)
        # Each is upgraded while it has the job. Then the job moves from old to new, from new to new, and back.
        for upgraded, moves in ((1, (2, 1, 2)), (2, (3, 2, 1, 3))):
            nodes.stop(upgraded)
            nodes.start(upgraded, new)
            for node in moves:
                nodes.move_job(node)
        # Node 3 still runs the release.
        assert nodes.ask("record", "--out=recording.json").returncode == 0
        run(new, folder, "replay", "recording.json")
