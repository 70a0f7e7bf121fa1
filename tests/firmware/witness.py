#!/usr/bin/env python3
"""Follows "Make a board the witness" of docs/firmware.md with an emulated board.

    witness.py qemu|renode PATH_OF_SYMPHONY

Each server has its own network namespace, and a bridge is their switch. It needs root. Times are printed, and not
checked: tests/firmware/lan checks them in virtual time.
"""

import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from emulators import REPOSITORY, Emulator, Qemu, Renode
from programs import Programs

SECTION = "Make a board the witness"


class Guide:
    """The blocks of the section, and of the cluster that it begins with. Each command of the section must be used."""

    def __init__(self) -> None:
        section = (REPOSITORY / "docs/firmware.md").read_text().split(f"\n## {SECTION}\n")[1].split("\n## ")[0]
        cluster = (REPOSITORY / "docs/cluster.md").read_text()
        self.configuration = re.sub(r".*\{ id = 3,.*\n", "", re.findall("```toml\n(.*?)```", cluster, re.DOTALL)[0])
        self.blocks: list[str] = re.findall("```sh\n(.*?)```", cluster + section, re.DOTALL)
        self.unused = {block for block in self.blocks if block in section}

    def commands(self, word: str) -> str:
        [block] = [block for block in self.blocks if word in block]
        self.unused.discard(block)
        return block.strip()


class Site:
    """Two servers, a switch and a board."""

    def __init__(self, programs: Programs, guide: Guide, emulator: type[Qemu | Renode]) -> None:
        self.programs, self.guide, self.folder = programs, guide, programs.folder
        shell("mkdir -p /run/netns && mount -t tmpfs none /run/netns && ip link add switch up type bridge")
        shell("ip link set lo up && ip tuntap add board mode tap && ip link set board up master switch")
        (self.folder / "1").mkdir()
        shell(f"cd {self.folder}/1 && {guide.commands('key gen')}")
        (self.folder / "1/cluster/symphony.toml").write_text(guide.configuration)
        shell(f"cp -rp {self.folder}/1 {self.folder}/2")
        for server in (1, 2):
            shell(f"""ip netns add server{server}
                ip link add cable{server} up master switch type veth peer name eth0 netns server{server}
                ip -n server{server} address add 10.0.0.{server}/24 dev eth0
                ip -n server{server} link set eth0 up && ip -n server{server} link set lo up""")
            start = guide.commands("symphony node").replace("--id 1", f"--id {server}")
            programs.start(f"server{server}", *self.on(server, f"exec {start}"))
        self.board: Emulator = emulator(programs)

    def on(self, server: int, command: str) -> list[str]:
        command = command.replace("/dev/ttyACM0", f"{self.folder}/console")
        return ["ip", "netns", "exec", f"server{server}", "sh", "-ec", f"cd {self.folder}/{server}/cluster\n{command}"]

    def run(self, command: str, server: int = 1) -> subprocess.CompletedProcess[str]:
        arguments = self.on(server, command)
        result = subprocess.run(arguments, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        with open(self.folder / "commands.log", "a") as log:
            print(f"$ {command}\n{result.stdout}", file=log)
        return result

    def succeed(self, command: str) -> str:
        """Repeats a command until it succeeds, because a busy machine can outlast its time limits."""
        result = self.programs.wait_for(command, lambda: (last := self.run(command)).returncode == 0 and last)
        return str(result.stdout)

    def repeat(self, command: str, until: Callable[[], bool]) -> None:
        """Repeats a command that can take effect although it fails."""
        self.programs.wait_for(f"the effect of {command}", until, lambda: self.run(command))

    def fail(self, command: str, reason: str) -> None:
        self.programs.wait_for(reason, lambda: (result := self.run(command)).returncode and reason in result.stdout)

    def status(self) -> dict[str, str]:
        return dict(re.findall(r"^(\w+) = (.*)", self.succeed(self.guide.commands("board status")), re.MULTILINE))

    def leads(self, server: int) -> bool:
        curl = "curl --silent --fail --noproxy '*' --max-time 10 http://127.0.0.1:8090/leader"
        return subprocess.call(self.on(server, curl), stdout=subprocess.DEVNULL) == 0

    def plug(self, server: int, state: str) -> None:
        shell(f"ip link set cable{server} {state}")

    def expect_leader(self, server: int, after: str) -> None:
        """Waits until the server has the lease, and the board follows it."""
        began = time.monotonic()
        self.programs.wait_for(f"server {server} to lead", lambda: self.leads(server))
        print(f"ok: server {server} leads {time.monotonic() - began:.1f} s after {after}", flush=True)
        self.programs.wait_for("the board to follow", lambda: self.status().get("leader") == str(server))

    def reset_board(self) -> None:
        before = self.status()
        self.board.reset()
        self.programs.wait_for("another start", lambda: int(self.status().get("boot", 0)) > int(before["boot"]))
        assert int(self.status()["term"]) >= int(before["term"])
        self.programs.wait_for("the board to follow", lambda: "leader" in self.status())


def shell(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True, stdout=subprocess.DEVNULL)


def a_new_board_becomes_the_witness(site: Site) -> None:
    setup = site.guide.commands("board setup")
    assert site.status()["state"] == "erased"
    site.fail(f"{setup} --gateway 10.9.9.9", "the board refuses: the gateway")
    site.fail(f"{setup} --set node.election_timeout_min=900ms", "election_timeout_min is 1000ms")
    assert site.status()["state"] == "erased" and "witness" not in site.succeed("symphony member ls")
    assert re.search(r"^3 +witness +0 +10.0.0.3:7400 ", site.succeed(setup), re.MULTILINE)
    site.succeed("ping -c 1 10.0.0.3")
    print("ok: the board is the witness, and answers a ping")


def either_server_may_be_unplugged(site: Site) -> None:
    leader = site.programs.wait_for("a leader", lambda: next(filter(site.leads, (1, 2)), None))
    for lost in (leader, 3 - leader):
        site.plug(lost, "down")
        site.expect_leader(3 - lost, f"server {lost} was unplugged")
        site.reset_board()
        site.expect_leader(3 - lost, "the restarted board has found it")
        site.plug(lost, "up")
        site.programs.wait_for("all members", lambda: site.succeed("symphony member ls").count("follows") == 2)


def the_board_keeps_its_id_until_it_is_erased(site: Site) -> None:
    setup = site.guide.commands("board setup")
    site.succeed(setup.replace("10.0.0.3", "10.0.0.9"))
    assert (site.status()["id"], site.status()["address"]) == ("3", "10.0.0.9:7400")
    site.fail(f"{setup} --erase", "member remove 3")
    site.repeat("symphony member remove 3", until=lambda: "witness" not in site.succeed("symphony member ls"))
    site.repeat(f"{setup} --erase", until=lambda: site.status().get("id") != "3")
    assert re.search(r"^4 +witness +0 +10.0.0.3:7400 ", site.succeed(setup), re.MULTILINE)
    print("ok: the board keeps its id at another address, and gets a new one when it is erased")


def nothing_shows_the_key(site: Site) -> None:
    key = re.findall("[0-9a-f]{64}", (site.folder / "1/cluster/cluster.keys").read_text())[0]
    console = (site.folder / "console.out").read_text()
    assert "symphony board" in console and key[:12] not in console + site.programs.log("commands")
    assert not any("alarm" in site.programs.log(f"server{server}") for server in (1, 2))


def the_lease_pin_falls_when_the_firmware_hangs(site: Site, board: Renode) -> None:
    """Renode's timer does not derive its output from its registers, so this does, as the reference manual says."""

    def is_high() -> bool:
        board.ask("pause")
        offsets = (0, 0x1C, 0x20, 0x24, 0x40)
        control, mode, enable, counter, compare = (board.read_word(0x4000_0C00 + offset) for offset in offsets)
        board.ask("start")
        # It counts up, and channel 4 is an active-high output in PWM mode 1 without preload.
        assert (control & 0x79, mode & 0x7B00, enable & 0x3000) == (1, 0x6000, 0x1000)
        return counter < compare

    assert not is_high()
    # The command may not end, because a board that leads has no HTTP interface.
    site.repeat("timeout 10 symphony member add 4 10.0.0.3:7400 --kind voter --priority 9", until=is_high)
    # One lease. Without a running processor, Renode's time would race on to the watchdog's reset.
    board.ask('pause\ncpu IsHalted true\nemulation RunFor "1"')
    assert not is_high()
    print("ok: the pin is high during the lease, and falls when the processor hangs")


def main(emulator: str, symphony: str) -> None:
    os.environ["PATH"] = f"{Path(symphony).resolve().parent}:{os.environ['PATH']}"
    guide = Guide()
    with tempfile.TemporaryDirectory() as folder, Programs(Path(folder)) as programs:
        site = Site(programs, guide, Renode if emulator == "renode" else Qemu)
        a_new_board_becomes_the_witness(site)
        either_server_may_be_unplugged(site)
        the_board_keeps_its_id_until_it_is_erased(site)
        nothing_shows_the_key(site)
        if isinstance(site.board, Renode):
            the_lease_pin_falls_when_the_firmware_hangs(site, site.board)
    assert not guide.unused, guide.unused


if __name__ == "__main__":
    if sys.argv[1] != "--inside":
        os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable, "-B", __file__, "--inside", *sys.argv[1:]])
    main(*sys.argv[2:])
