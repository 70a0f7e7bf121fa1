"""Opens 1,000 live pages at the leader, and prints what they cost: `tests/browser/python tests/browser/load.py`."""

import os
import re
import resource
import selectors
import socket
import statistics
import threading
import time
from pathlib import Path

from processes import DEADLINE, Roles, get, wait_for

PAGES = 1000
MEMORY_MAX_MB = 50
# Long enough for two rounds of events to all pages.
SECONDS = 12


class Readers(threading.Thread):
    """Reads event streams of the cluster page, and counts the events of each."""

    def __init__(self, address):
        super().__init__(daemon=True)
        host, port = address.split(":")
        self.selector, self.events, self.lost, self.is_done = selectors.DefaultSelector(), [0] * PAGES, 0, False
        for number in range(PAGES):
            stream = socket.create_connection((host, port), timeout=DEADLINE)
            stream.sendall(f"GET /app/cluster/events HTTP/1.1\r\nHost: {address}\r\n\r\n".encode())
            assert stream.recv(12) == b"HTTP/1.1 200"
            self.selector.register(stream, selectors.EVENT_READ, number)

    def run(self):
        while not self.is_done:
            for key, _ in self.selector.select(0.2):
                if data := key.fileobj.recv(1 << 16):
                    self.events[key.data] += data.count(b"data: ")
                else:
                    self.lost += 1
                    self.selector.unregister(key.fileobj)

    def __enter__(self):
        self.start()
        self.wait_for_event()
        return self

    def __exit__(self, *_):
        self.is_done = True
        self.join()
        for key in self.selector.get_map().values():
            key.fileobj.close()

    def wait_for_event(self):
        before = list(self.events)
        wait_for("an event on every page", lambda: self.lost or all(old < new for old, new in zip(before, self.events)))
        assert not self.lost, f"{self.lost} pages lost their connection"


def measure(roles, pid, label):
    """Prints the costs of a process and the speed of writes. Returns percent of a core and megabytes."""

    def processor_seconds():
        return sum(map(int, Path(f"/proc/{pid}/stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")

    term, before = roles.leader()["term"], processor_seconds()
    time.sleep(SECONDS)
    percent = (processor_seconds() - before) / SECONDS * 100
    writes, trips = [], []
    for number in range(60):
        writes.append(roles.store(f"{label} {number}") * 1000)
        trips += [member["round_trip_us"] for member in get(f"{roles.nodes[1]}/v1/cluster").json()["members"]]
        time.sleep(0.1)
    megabytes = int(re.search(r"VmRSS:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) * 1024 / 1e6
    trips = [trip / 1000 for trip in trips if trip] or [0]
    print(f"{label}: {percent:.1f} % of a core, {megabytes:.0f} MB, {roles.leader()['term'] - term} elections")
    for name, times in [("write", writes), ("round trip of a heartbeat", trips)]:
        print(f"    {name}: median {statistics.median(times):.1f} ms, longest {max(times):.1f} ms")
    return percent, megabytes


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Roles() as roles:
        for url in roles.nodes.values():
            wait_for("all nodes", lambda: get(f"{url}/v1/cluster"))
        leader = roles.leader()["node"]
        pid = roles.running[leader].pid
        idle = measure(roles, pid, "no pages")
        with Readers(roles.address[leader]) as readers:
            busy = measure(roles, pid, f"{PAGES} pages")
            readers.wait_for_event()
        percent, megabytes = (after - before for before, after in zip(idle, busy))
        print(f"the pages cost {percent:.1f} % of a core (target: 5) and {megabytes:.0f} MB (limit: {MEMORY_MAX_MB})")
        assert megabytes < MEMORY_MAX_MB

        with Readers(roles.address["manager"]) as readers:
            roles.kill(roles.leader()["node"])
            readers.wait_for_event()
            readers.wait_for_event()
        print(f"{PAGES} pages at the manager kept their connections when the leader was killed")


if __name__ == "__main__":
    main()
