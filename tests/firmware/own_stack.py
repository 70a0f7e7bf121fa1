#!/usr/bin/env python3
"""Runs the image that outside.py has built on three boards in Renode, with dnsmasq as their DHCP server.

The test has its own network namespace, and needs root. tests/firmware/lan checks the times, in virtual time.
"""

import os
import socket
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from emulators import RenodeNetwork
from outside import IMAGE
from programs import PATIENCE, Programs

BOARDS = (1, 2, 3)
SERVER = "10.0.0.100"
REPORT_PORT = 9000
ECHO_PORT = 7
# The place of a board's id and secret in its second bank of flash.
IDENTITY_OFFSET = 0x10000
# One report a second, for longer than the 60 s after which the dead board's hardware address expires.
REPORTS = int(os.environ.get("REPORTS", "75"))


@dataclass
class Leader:
    board: int
    token: int


def start_dhcp(programs: Programs) -> None:
    options = """--no-daemon --conf-file=/dev/null --port=0 --interface=board --leasefile-ro --no-ping
        --dhcp-range=10.0.0.0,static,255.255.255.0,1h --dhcp-option-force=option:T1,30"""
    reservations = [f"--dhcp-host=02:53:00:00:00:{board:02},10.0.0.{board}" for board in BOARDS]
    programs.start("dhcp", "dnsmasq", *options.split(), *reservations)


def count_dhcp_leases(programs: Programs, board: int) -> int:
    return programs.log("dhcp").count(f"DHCPACK(board) 10.0.0.{board} ")


def start_boards(programs: Programs) -> RenodeNetwork:
    renode = RenodeNetwork(programs)
    secret = os.urandom(32)
    for board in BOARDS:
        renode.add_board(board, IMAGE, b"\xff" * IDENTITY_OFFSET + bytes([board]) + secret)
    renode.ask("start")
    return renode


def read_reports(connection: socket.socket, count: int) -> Leader:
    """Reads from one connection. It falls silent if the lease ends even for a moment."""
    connection.settimeout(PATIENCE)
    with connection.makefile() as lines:
        [line] = {lines.readline() for _ in range(count)}
    host, _ = connection.getpeername()
    return Leader(board=int(host.split(".")[-1]), token=int(line.removeprefix("token ")))


def expect_echo(board: int) -> None:
    with socket.create_connection((f"10.0.0.{board}", ECHO_PORT), PATIENCE) as connection:
        connection.sendall(b"hello\n")
        with connection.makefile() as lines:
            assert lines.readline() == "hello\n"


def a_leader_follows_a_dead_one(programs: Programs, server: socket.socket, renode: RenodeNetwork) -> None:
    first_connection, _ = server.accept()
    first = read_reports(first_connection, 3)
    print(f"ok: board {first.board} reports with token {first.token}", flush=True)

    renode.ask(f'mach set "machine-{first.board}"\ncpu IsHalted true\nconnector Disconnect ethernet switch')
    leases = {board: count_dhcp_leases(programs, board) for board in BOARDS if board != first.board}
    second_connection, _ = server.accept()
    second = read_reports(second_connection, REPORTS)
    assert second.board != first.board and second.token > first.token, second
    print(f"ok: after its death, board {second.board} reports for {REPORTS} s with token {second.token}", flush=True)

    for board, before in leases.items():
        expect_echo(board)
        assert count_dhcp_leases(programs, board) > before
    print("ok: both boards have renewed their addresses, and answer on their own TCP sockets")


def main() -> None:
    network = f"""ip link set lo up
        ip tuntap add board mode tap
        ip address add {SERVER}/24 dev board
        ip link set board up"""
    subprocess.run(["sh", "-ec", network], check=True)
    with (
        tempfile.TemporaryDirectory() as folder,
        Programs(Path(folder)) as programs,
        socket.create_server((SERVER, REPORT_PORT)) as server,
    ):
        server.settimeout(PATIENCE)
        start_dhcp(programs)
        a_leader_follows_a_dead_one(programs, server, start_boards(programs))


if __name__ == "__main__":
    if "--inside" not in sys.argv:
        os.execvp("unshare", ["unshare", "--net", sys.executable, "-B", __file__, "--inside"])
    main()
