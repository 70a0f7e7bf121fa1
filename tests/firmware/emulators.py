"""Emulated boards with erased flash, a console at `folder/console`, and Ethernet at the TAP device `board`."""

import re
import socket
import subprocess
from pathlib import Path

from programs import PATIENCE, Programs

MONITOR_PORT = 4444
PROMPT = r"\((qemu|monitor|machine-\d)\) "
RENODE = Path("/opt/renode")
REPOSITORY = Path(__file__).resolve().parents[2]


def image(package: str) -> str:
    return subprocess.check_output([REPOSITORY / "node-mcu/build", package], text=True).strip()


class Emulator:
    """An emulator with a monitor at a port. The namespace of the test has no other programs that could take it."""

    def __init__(self, programs: Programs, *command: str | Path) -> None:
        self.programs = programs
        programs.start("emulator", *command)
        self.monitor: socket.socket = programs.wait_for("the monitor", connect)
        self.monitor.settimeout(PATIENCE)

    def ask(self, lines: str) -> str:
        """Runs commands of the monitor, and returns their output."""
        output = ""
        for line in lines.splitlines():
            self.monitor.sendall(f"{line.strip()}\n".encode())
            # The monitor repeats the line, and ends its output with a prompt.
            answer = ""
            while not re.search(re.escape(line.strip()) + r".*\n.*" + PROMPT, answer, re.DOTALL):
                part = self.monitor.recv(4096)
                assert part, f"the emulator has ended: {answer}"
                answer += part.decode(errors="replace")
            assert "error" not in answer.lower(), answer
            output += answer
        return output

    def reset(self) -> None:
        raise NotImplementedError


def connect() -> socket.socket | None:
    try:
        return socket.create_connection(("127.0.0.1", MONITOR_PORT))
    except ConnectionRefusedError:
        return None


class Qemu(Emulator):
    """The LM3S6965."""

    def __init__(self, programs: Programs) -> None:
        options = f"""-M lm3s6965evb -display none -semihosting-config enable=on,target=native
            -monitor tcp:127.0.0.1:{MONITOR_PORT},server,nowait
            -nic tap,ifname=board,script=no,downscript=no -serial null
            -chardev pty,id=console,logfile=console.out -serial chardev:console"""
        super().__init__(programs, "qemu-system-arm", *options.split(), "-kernel", image("symphony-lm3s6965"))
        port = programs.wait_for("the console", lambda: re.search(r"/dev/pts/\d+", programs.log("emulator")))
        (programs.folder / "console").symlink_to(port[0])

    def reset(self) -> None:
        # After its receive buffer was full, QEMU's Ethernet controller receives nothing until it is paused once.
        self.ask("system_reset\nstop\ncont")


class RenodeNetwork(Emulator):
    """A switch for STM32F429 boards. The command `start` runs them."""

    def __init__(self, programs: Programs) -> None:
        folder = programs.folder
        # Conda's script finds its files by these variables. Renode writes its own below the last two.
        variables = {"CONDA_PREFIX": RENODE, "DOTNET_ROOT": RENODE / "lib/dotnet"}
        variables |= {"XDG_CONFIG_HOME": folder, "TMPDIR": folder}
        # Its compiler's profiling costs more than it gains in a minute.
        environment = ["DOTNET_TieredPGO=0"]
        environment += [f"{name}={value}" for name, value in variables.items()]
        options = ["--disable-gui", "--plain", "--port", str(MONITOR_PORT)]
        super().__init__(programs, "env", *environment, RENODE / "bin/renode", *options)
        self.ask("""emulation CreateSwitch "switch"
            emulation CreateTap "board" "tap"
            connector Connect host.tap switch
            emulation SetGlobalQuantum "0.001" """)

    def add_board(self, number: int, firmware: str | Path, data: bytes = b"") -> None:
        """Adds and selects a board. Its second bank of flash begins with `data`, and the rest is erased."""
        bank = self.programs.folder / f"bank-{number}"
        bank.write_bytes(data.ljust(1024 * 1024, b"\xff"))
        # Renode 1.16 takes the address of the receive ring for the start of the transmit ring. So the former gets the
        # latter's address first. The driver sets the right one afterwards.
        ring_start = '"self.WriteDoubleWord(0x100C, value)" <0x1010 4>'
        self.ask(f"""mach create "machine-{number}"
            machine LoadPlatformDescription @{Path(__file__).resolve().with_name("stm32f429.repl")}
            logLevel 3
            sysbus SetHookBeforePeripheralWrite ethernet {ring_start}
            sysbus LoadBinary @{bank} 0x08100000
            sysbus LoadELF @{firmware}
            connector Connect ethernet switch""")


class Renode(RenodeNetwork):
    """The STM32F429, with the image for the real board."""

    def __init__(self, programs: Programs) -> None:
        folder, firmware = programs.folder, image("symphony-stm32f429")
        super().__init__(programs)
        self.add_board(0, firmware)
        self.ask(f"""emulation CreateUartPtyTerminal "terminal" "{folder}/console"
            connector Connect console terminal
            console CreateFileBackend @{folder}/console.out true
            start""")

    def read_word(self, address: int) -> int:
        return int(re.findall(r"^\s*(0x\w+)", self.ask(f"sysbus ReadDoubleWord {address}"), re.MULTILINE)[0], 16)

    def reset(self) -> None:
        # Unlike the chip, Renode keeps the Ethernet controller's status over a reset. If a frame has just arrived, the
        # controller would never receive another. Writing ones to ETH_DMASR clears the status.
        self.ask("""pause
            machine Reset
            sysbus WriteDoubleWord 0x40029014 0x1FFFF
            start""")
