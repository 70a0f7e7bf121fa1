#!/usr/bin/env -S python3 -B
"""Usage: check.py PROGRAM TEST. Tests `node.floating` on two servers and a witness, in network namespaces."""

import json
import os
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from signal import SIGCONT, SIGKILL, SIGSTOP, SIGTERM

from lan import HOSTS, IPV4, IPV6, PATIENCE_S, Client, Holders, Lan, configure, isolate, node, shell, until

PROGRAM = str(Path(sys.argv[1]).resolve())
WITNESS = 3
RIGHTS = ["setpriv", "--bounding-set=-all,+net_admin,+net_raw"]
NO_RIGHTS = ["setpriv", "--bounding-set=-all"]


class Cluster(Lan):
    def __init__(self):
        super().__init__()
        # A busy machine may stall for seconds.
        configure(PROGRAM, timeout_s=5)
        self.holders, self.role, self.arguments = Holders(), "node", []
        self.clients = [Client(address, timeout_s=1, pause_s=0.02) for address in (IPV4, IPV6)]

    def launch(self, *hosts, rights=None):
        for host in hosts:
            wrapper = rights or (NO_RIGHTS if host == WITNESS else RIGHTS)
            self.start(host, *wrapper, *node(PROGRAM, host, self.role), *self.arguments)

    def command(self, *arguments):
        url = f"--url=http://192.0.2.{WITNESS}:{8080 if self.role == 'web' else 8090}"
        command = [PROGRAM, *arguments, url]
        return subprocess.run(command, check=False, capture_output=True, text=True, timeout=PATIENCE_S)

    def status(self):
        return json.loads(self.command("status", "--json").stdout or '{"members": []}')

    def problem(self, host):
        members = (member for member in self.status()["members"] if member["id"] == host)
        return next((member["floating"]["problem"] for member in members if member.get("floating")), None) or ""

    def served_by(self, other_than=None):
        """Waits until one host has both addresses, and both clients have reached it."""

        def look():
            hosts = {client.answer(other_than) for client in self.clients}
            assert not self.holders.doubled, self.holders.doubled
            return len(hosts) == 1 and all(now == hosts for now in self.holders.now.values()) and min(hosts)

        return until("both addresses on one host", look)

    def switch_over(self, to):
        until("a switchover", lambda: self.command("switchover", f"--to={to}").returncode == 0)

    def ended_by(self, code):
        """Waits until the history has this cause."""
        until(code, lambda: f'"{code}"' in self.command("history", "--json").stdout)


def faults(cluster):
    cluster.launch(*HOSTS)
    for fault, repair in [
        (lambda host: cluster.switch_over(3 - host), lambda host: None),
        (lambda host: cluster.end(host, SIGKILL), cluster.launch),
        (lambda host: cluster.signal(host, SIGSTOP), lambda host: cluster.signal(host, SIGCONT)),
        (cluster.cut, cluster.connect),
        (cluster.unplug, cluster.connect),
        (lambda host: cluster.end(host, SIGTERM), cluster.launch),
    ]:
        old = cluster.served_by()
        fault(old)
        cluster.served_by(other_than=old)
        repair(old)
    # It finds the address of the process before it.
    old = cluster.served_by()
    cluster.end(old, SIGKILL)
    cluster.launch(old)
    cluster.switch_over(old)
    cluster.served_by(other_than=3 - old)
    assert "on node" in cluster.command("status").stdout
    assert [cluster.end(host, SIGTERM) for host in HOSTS] == [0, 0, 0]
    assert not subprocess.check_output(["ip", "-n", str(old), "address", "show", "to", IPV4])


def announcements(cluster):
    listener = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3))
    listener.bind(("switch", 3))
    listener.settimeout(PATIENCE_S)
    cluster.launch(*HOSTS)
    ipv4, ipv6 = socket.inet_aton(IPV4), socket.inet_pton(socket.AF_INET6, IPV6)
    requests, advertisements, deadline = 0, 0, time.monotonic() + PATIENCE_S
    while min(requests, advertisements) < 3:
        assert time.monotonic() < deadline, (requests, advertisements)
        packet, (_, ether_type, *_, sender) = listener.recvfrom(2000)
        requests += ether_type == 0x0806 and packet[6:28] == b"\0\1" + sender + ipv4 + bytes(6) + ipv4
        # Its type, the flag Override without Solicited, the target and its link-layer address.
        advertisements += packet[40:41] == b"\x88" and packet[44:] == b"\x20\0\0\0" + ipv6 + b"\2\1" + sender


def program(cluster):
    note = f"echo $SYMPHONY_ID $1 $(ip address | grep -c -F -e {IPV4}/ -e {IPV6}/) >> notes"
    # It needs longer to stop than any lifetime of the addresses.
    script = f"note() {{ {note}; }}; trap 'sleep 6; note end; exit' TERM; note start; sleep 1d & wait"
    cluster.role, cluster.arguments = "exec", ["--no-cgroup", "--", "sh", "-c", script]
    Path("notes").touch()

    def notes():
        return Path("notes").read_text().splitlines()

    cluster.launch(*HOSTS)
    old = cluster.served_by()
    until("the start", notes)
    cluster.switch_over(3 - old)
    until("the end, and the next start", lambda: notes()[-2:] == [f"{old} end 2", f"{3 - old} start 2"])
    cluster.signal(3 - old, SIGSTOP)
    cluster.served_by(other_than=3 - old)
    until("the third start", lambda: notes()[-1] == f"{old} start 2")
    assert all(note.endswith(" 2") for note in notes()), notes()


def web_nodes(cluster):
    cluster.role = "web"
    cluster.launch(*HOSTS)
    old = cluster.served_by()
    cluster.switch_over(3 - old)
    cluster.served_by(other_than=old)
    cluster.end(3 - old, SIGKILL)
    cluster.served_by(other_than=3 - old)


def link_down(cluster):
    """The election has another link, so only the address tells the leader to hand over."""
    for host in HOSTS:
        shell(f"""
            ip link add front{host} up master switch type veth peer eth1 netns {host}
            ip netns exec {host} sh -c 'echo 1 > /proc/sys/net/ipv4/conf/all/arp_ignore'
            ip -n {host} link set eth1 up; ip -n {host} address add 198.51.100.{host}/24 dev eth1
        """)
    shell("ip address add 198.51.100.9/24 dev switch")
    cluster.arguments = ['--set=node.floating=["198.51.100.10/24"]']
    client = Client("198.51.100.10", timeout_s=1, pause_s=0.02)
    cluster.launch(*HOSTS)
    old = client.answer()
    shell(f"ip link set front{old} down")
    client.answer(other_than=old)
    until("the reason", lambda: "the link eth1 is down" in cluster.command("status").stdout)
    cluster.ended_by("address_failed")
    assert cluster.command("switchover", f"--to={old}").returncode == 1
    shell(f"ip link set front{old} up")
    cluster.switch_over(old)
    client.answer(other_than=3 - old)


def foreign_address(cluster):
    shell(f"ip -n 1 address add {IPV4}/32 dev lo")
    cluster.launch(1, WITNESS)
    until("the reason", lambda: "not from this node" in cluster.problem(1))
    until("a leader without the address", lambda: cluster.command("status").returncode == 4)
    assert cluster.end(1, SIGTERM) == 0
    assert b"valid_lft forever" in subprocess.check_output(["ip", "-n", "1", "address", "show", "to", IPV4])


def missing_rights(cluster):
    for rights, host, code in [(RIGHTS, 1, 0), (NO_RIGHTS, 1, 78), (NO_RIGHTS, WITNESS, 0)]:
        command = cluster.on(host, *rights, PROGRAM, "config", "check", f"--set=node.id={host}")
        result = subprocess.run(command, check=False, capture_output=True, text=True)
        assert result.returncode == code and ("lacks CAP_NET_ADMIN" in result.stderr) == bool(code), result
    cluster.launch(1, WITNESS, rights=NO_RIGHTS)
    until("a leader without the address", lambda: cluster.command("status").returncode == 4)
    assert "CAP_NET_ADMIN" in cluster.problem(1)
    cluster.launch(2)
    assert cluster.served_by() == 2
    cluster.ended_by("address_failed")


def main():
    isolate()
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        cluster = Cluster()
        try:
            globals()[sys.argv[2]](cluster)
            assert not cluster.holders.doubled, cluster.holders.doubled
        except Exception:
            shell("tail -n 40 ./*.log >&2")
            raise


if __name__ == "__main__":
    main()
