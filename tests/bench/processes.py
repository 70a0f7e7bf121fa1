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


def counter(process: int, name: str) -> int:
    """Returns a number of /proc/PID/io or /proc/PID/status, such as `write_bytes` or `VmRSS`."""
    text = "".join(Path(f"/proc/{process}/{file}").read_text() for file in ("io", "status"))
    return int(re.findall(rf"^{name}:\s+(\d+)", text, re.MULTILINE)[0])
