"""Starts the processes of a benchmark, and reads what they have used."""

import os
import re
import subprocess
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
TARGET = REPOSITORY / os.environ.get("CARGO_TARGET_DIR", "target")


def folder_on_disk(stack: ExitStack) -> Path:
    """Returns a folder that lasts as long as `stack`. /tmp may be in memory, where writes cost nothing."""
    TARGET.mkdir(exist_ok=True)
    return Path(stack.enter_context(tempfile.TemporaryDirectory(dir=TARGET)))


def start(stack: ExitStack, folder: Path, *command: str | Path, log: str = "output.log") -> subprocess.Popen[bytes]:
    """Starts a process in `folder`, with its output in the file `log`. It is killed at the end of `stack`."""
    with (folder / log).open("ab") as output:
        process = stack.enter_context(subprocess.Popen(command, cwd=folder, stdout=output, stderr=output))
    stack.callback(process.kill)
    return process


def processor_seconds(process: int) -> float:
    """Returns the processor time of all threads that a process has had, with the resolution of the scheduler."""
    # This is the id that clock_getcpuclockid(3) returns on Linux.
    return time.clock_gettime(~process << 3 | 2)


def ended_children_seconds(process: int) -> float:
    """Returns the processor time of the children that a process has waited for, with a resolution of 10 ms."""
    columns = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()
    return (int(columns[13]) + int(columns[14])) / os.sysconf("SC_CLK_TCK")


def command_seconds(folder: Path, *command: str | Path) -> float:
    """Runs a command in `folder`, which must succeed. Returns its processor time."""
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    assert status == 0, f"{command} has failed"
    return usage.ru_utime + usage.ru_stime


def counter(process: int, name: str) -> int:
    """Returns a number of /proc/PID/io or /proc/PID/status, such as `write_bytes` or `VmRSS`."""
    text = "".join(Path(f"/proc/{process}/{file}").read_text() for file in ("io", "status"))
    return int(re.findall(rf"^{name}:\s+(\d+)", text, re.MULTILINE)[0])
