#!/usr/bin/env -S python3 -B
"""Usage: check.py PROGRAM TEST [ARGUMENTS]. Tests `node.floating` on two servers and a witness, in namespaces."""

import json
import os
import random
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from signal import SIGCONT, SIGKILL, SIGSTOP, SIGTERM

from beside_keepalived import KEEPALIVED, keepalived
from lan import HOSTS, IPV4, IPV6, PATIENCE_S, Client, Holders, Lan, configure, isolate, node, shell, until
from twins import (
    FRONT_IPV4,
    FRONT_IPV6,
    GATEWAY_IPV4,
    GATEWAY_IPV6,
    RECONFIGURATIONS,
    WITHOUT_OLD_ROUTES,
    add_front_network,
    batch,
)

PROGRAM = str(Path(sys.argv[1]).resolve())
WITNESS = 3
ONLY_ON_LOOPBACK = "--set=node.floating_only_on_loopback=true"
RIGHTS = ["setpriv", "--bounding-set=-all,+net_admin,+net_raw"]
NO_RIGHTS = ["setpriv", "--bounding-set=-all"]


class Cluster(Lan):
    def __init__(self):
        super().__init__()
        # A busy machine may stall for seconds.
        configure(PROGRAM, timeout_s=5)
        self.holders, self.role, self.arguments = Holders(), "node", []
        self.clients = [Client(address, timeout_s=1, pause_s=0.02) for address in (IPV4, IPV6)]

    def use_front_network(self):
        servers = add_front_network()
        self.arguments = [f'--set=node.floating=["{FRONT_IPV4}/24", "{FRONT_IPV6}/64"]']
        self.holders = Holders((FRONT_IPV4, FRONT_IPV6))
        self.clients = [Client(address, timeout_s=0.3, pause_s=0.02) for address in self.holders.now]
        return servers

    def launch(self, *hosts, rights=None):
        for host in hosts:
            wrapper = rights or (NO_RIGHTS if host == WITNESS else RIGHTS)
            self.start(host, *wrapper, *node(PROGRAM, host, self.role), *self.arguments)

    def found(self):
        """Lets all hosts hold the first election, and stops them."""
        self.launch(*HOSTS)
        leader = self.served_by()
        for host in sorted(HOSTS, key=lambda host: host != leader):
            self.end(host, SIGTERM)

    def command(self, *arguments):
        url = f"--url=http://192.0.2.{WITNESS}:{8080 if self.role == 'web' else 8090}"
        command = [PROGRAM, *arguments, url]
        return subprocess.run(command, check=False, capture_output=True, text=True, timeout=PATIENCE_S)

    def status(self):
        return json.loads(self.command("status", "--json").stdout or '{"members": []}')

    def problem(self, host):
        members = (member for member in self.status()["members"] if member["id"] == host)
        return next((member["floating"]["problem"] for member in members if member.get("floating")), None) or ""

    def alarms(self):
        return " ".join(alarm for member in self.status()["members"] for alarm in member["alarms"])

    def config_warnings(self, host):
        command = self.on(host, PROGRAM, "config", "check", f"--set=node.id={host}")
        return subprocess.run(command, check=True, capture_output=True, text=True).stderr

    def await_renewals(self, count):
        changes = self.holders.changes + count * max(1, sum(map(len, self.holders.copies.values())))
        until("renewals", lambda: self.holders.changes >= changes)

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
        assert IPV4 not in batch(old, ["route show table local"])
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

    def hear(flags, hardware=None):
        """Waits for three announcements of each address within two seconds, which only a new series has."""
        requests, advertisements, deadline = [], [], time.monotonic() + PATIENCE_S
        while not all(len(times) >= 3 and times[-1] - times[-3] < 2 for times in (requests, advertisements)):
            assert time.monotonic() < deadline, (requests, advertisements)
            packet, (_, ether_type, *_, sender) = listener.recvfrom(2000)
            sender = hardware or sender
            if ether_type == 0x0806 and packet[6:28] == b"\0\1" + sender + ipv4 + bytes(6) + ipv4:
                requests.append(time.monotonic())
            # Its type, the flags, the target and its link-layer address.
            if packet[40:41] == b"\x88" and packet[44:] == bytes([flags, 0, 0, 0]) + ipv6 + b"\2\1" + sender:
                advertisements.append(time.monotonic())

    router, override = 0x80, 0x20
    hear(override)
    host = cluster.served_by()
    for forwarding, flags in (1, router | override), (0, override):
        shell(f"ip netns exec {host} sh -c 'echo {forwarding} > /proc/sys/net/ipv6/conf/eth0/forwarding'")
        hear(flags)
    shell(f"ip -n {host} link set eth0 address 02:00:00:00:00:01")
    hear(override, bytes([2, 0, 0, 0, 0, 1]))


def series(cluster, seed="1", rounds="1"):
    """With the address on its interface, a host that gets its next address at once keeps its old routes."""
    reconfigure(cluster, cluster.use_front_network(), RECONFIGURATIONS, seed, rounds)


def series_on_loopback(cluster, seed="1", rounds="1"):
    servers = cluster.use_front_network()
    cluster.arguments.append(ONLY_ON_LOOPBACK)
    reconfigure(cluster, servers, RECONFIGURATIONS + WITHOUT_OLD_ROUTES, seed, rounds)


def reconfigure(cluster, servers, reconfigurations, seed, rounds):
    """In each round, the holder gets every reconfiguration and a switchover, in an order that the seed decides."""

    def switchover(server):
        cluster.switch_over(3 - server.host)

    def has_first_local_route():
        link = "lo" if ONLY_ON_LOOPBACK in cluster.arguments else servers[host].link
        return f" dev {link} " in batch(host, [f"route get fibmatch {FRONT_IPV4}"])

    cluster.launch(*HOSTS)
    steps = [*reconfigurations, switchover] * int(rounds)
    random.Random(int(seed)).shuffle(steps)
    host = cluster.served_by()
    for step in steps:
        print(f"seed {seed}: {step.__name__} on host {host}", file=sys.stderr)
        step(servers[host])
        cluster.await_renewals(1)
        try:
            until("the routes of the twins", lambda: not any(server.differences() for server in servers.values()))
        except TimeoutError as error:
            raise AssertionError([server.differences() for server in servers.values()]) from error
        host = cluster.served_by()
        assert FRONT_IPV6 in batch(host, [f"address show dev {servers[host].link}"])
        until("the route that a firewall sees", has_first_local_route)
    until("no alarm", lambda: not cluster.alarms())


def busy_host(cluster):
    """`arp_ignore` takes the IPv4 address from `lo`, and thousands of other addresses change."""
    servers = cluster.use_front_network()
    cluster.launch(*HOSTS)
    server = servers[cluster.served_by()]
    term = cluster.status()["term"]
    server.sysctl("ipv4/conf/all/arp_ignore", True)
    until("the move", lambda: FRONT_IPV4 not in batch(server.host, ["address show dev lo"]))

    others = [f"10.96.{number // 250}.{number % 250}/32 dev services" for number in range(2000)]
    batch(server.host, ["link add services type bridge", *(f"address add {other}" for other in others)])
    renewals = cluster.holders.changes + 30
    deadline = time.monotonic() + PATIENCE_S
    while cluster.holders.changes < renewals:
        assert time.monotonic() < deadline, "the addresses are not renewed"
        batch(server.host, [f"address {verb} {other}" for other in others for verb in ("del", "add")])
    assert cluster.served_by() == server.host
    assert cluster.status()["term"] == term

    batch(server.host, ["link del services"])
    server.set_again()
    until("the routes of the twin", lambda: not server.differences())


def dead_network(cluster):
    servers = cluster.use_front_network()
    cluster.arguments.append(f'--set=node.floating_neighbours=["{GATEWAY_IPV4}", "{GATEWAY_IPV6}"]')
    cluster.launch(*HOSTS)
    old = cluster.served_by()
    # The holder cannot send, but still hears the gateway ask for an address that nobody has.
    Client("198.51.100.99", timeout_s=0.3, pause_s=0.02)
    queue = f"dev {servers[old].link} root pfifo limit 0"
    shell(f"tc -n {old} qdisc add {queue}")
    until("the alarm", lambda: f"{GATEWAY_IPV4}, {GATEWAY_IPV6}" in cluster.alarms())
    cluster.served_by(other_than=old)
    cluster.ended_by("address_failed")
    assert "cannot have the floating address" in cluster.command("switchover", f"--to={old}").stderr
    shell(f"tc -n {old} qdisc del {queue}")
    until("no alarm", lambda: not cluster.alarms())

    term = cluster.status()["term"]
    shell("ip address flush dev front scope global")
    until("the alarms", lambda: cluster.alarms().count(f"{GATEWAY_IPV4}, {GATEWAY_IPV6}") == 2)
    shell(f"ip address add {GATEWAY_IPV4}/24 dev front; ip address add {GATEWAY_IPV6}/64 dev front nodad")
    until("no alarm", lambda: not cluster.alarms())
    assert cluster.served_by() == 3 - old
    assert cluster.status()["term"] == term


def duplicates(cluster):
    strays = {1: f"{IPV4}/24 dev eth0", WITNESS: f"{IPV6}/64 dev eth0"}
    for host, stray in strays.items():
        shell(f"ip -n {host} address add {stray}")
        assert stray.split("/")[0] in cluster.config_warnings(host)
    cluster.launch(*HOSTS)
    until("a leader", lambda: any(it["id"] == 2 and it["lease_ms"] for it in cluster.status()["members"]))
    until("a leader without the address", lambda: cluster.command("status").returncode == 4)
    until("the alarm", lambda: "floating_duplicate" in cluster.alarms())
    for host, stray in strays.items():
        shell(f"ip -n {host} address del {stray}")
        until("the address", lambda stray=stray: cluster.holders.now[stray.split("/")[0]] == {2})
    assert "floating" not in cluster.config_warnings(cluster.served_by())

    # Another tool takes an address over from the holder. A renewal that is under way takes it back.
    def take_over():
        shell(f"ip -n 2 address replace {IPV6}/128 dev eth0 nodad")
        return 2 not in cluster.holders.now[IPV4]

    until("the hand-over", take_over)
    cluster.clients[0].answer(other_than=2)
    shell(f"ip -n 2 address del {IPV6}/128 dev eth0")
    assert cluster.served_by() == 1

    # The client is no member. The alarm names the first address that has a rival.
    for address, options in (IPV6, "nodad"), (IPV4, ""):
        shell(f"ip address add {address} dev switch {options}")
        until("the alarm", lambda address=address: f"answers for {address}" in cluster.alarms())


def other_settings(cluster):
    cluster.found()
    cluster.launch(1, WITNESS)
    cluster.arguments = ["--set=node.floating=[]"]
    cluster.served_by()
    cluster.launch(2)
    until("the alarm", lambda: "floating_settings" in cluster.alarms())
    for arguments in [], ["--to=2"]:
        refusal = cluster.command("switchover", *arguments)
        assert refusal.returncode == 1 and IPV4 in refusal.stderr, refusal
    assert cluster.served_by() == 1
    until("the pause", lambda: cluster.command("pause", "1").returncode == 0)
    until("a leader without the address", lambda: cluster.command("status").returncode == 4)
    assert cluster.command("resume", "1").returncode == 0
    assert IPV4 in until("a switchover", lambda: cluster.command("switchover", "--to=1").stdout)


def from_keepalived(cluster):
    """Follows the steps of the manual."""
    Path("keepalived.conf").write_text(KEEPALIVED)
    daemons = {1: subprocess.Popen(cluster.on(1, *keepalived(1)))}
    client = cluster.clients[0]
    client.answer()
    daemons[2] = subprocess.Popen(cluster.on(2, *keepalived(2)))
    assert [IPV4 in cluster.config_warnings(host) for host in HOSTS] == [True, False, False]

    cluster.launch(*HOSTS)
    until("a leader", lambda: cluster.holders.now[IPV6] == {2})
    until("the report", lambda: f"{IPV4} is on node 1 from another tool" in cluster.command("status").stdout)
    for host in 2, 1:
        daemons[host].terminate()
        daemons[host].wait(PATIENCE_S)
    assert cluster.served_by() == 2
    until("no alarm", lambda: not cluster.alarms())
    cluster.switch_over(1)
    cluster.served_by(other_than=2)


def program(cluster):
    note = f"echo $SYMPHONY_ID $1 $(ip address show dev eth0 | grep -c -F -e {IPV4}/ -e {IPV6}/) >> notes"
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
    cluster.found()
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
    cluster.found()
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
            globals()[sys.argv[2]](cluster, *sys.argv[3:])
            assert not cluster.holders.doubled, cluster.holders.doubled
        except Exception:
            shell("tail -n 40 ./*.log >&2 || true")
            raise
        finally:
            # A node that saves its state would keep the folder from being deleted.
            for process in cluster.processes.values():
                process.kill()
                process.wait()


if __name__ == "__main__":
    main()
