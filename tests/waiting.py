"""Free ports, and waiting for a condition. The folders of the scripts that use it have a link to this file."""

import contextlib
import fcntl
import os
import random
import socket
import tempfile
import time
from pathlib import Path

DEADLINE = 60 * int(os.environ.get("PATIENCE", "1"))


def free_port():
    """Returns a loopback port that is free for TCP and UDP, and reserves it until this process ends.

    It shares the range and the lock files with `free_port` in support/src/ports.rs, which may run at the same time.
    The range is below the ports of outgoing connections, so that a restarted process gets its port back.
    """
    folder = Path(tempfile.gettempdir(), f"symphony-ports-{os.geteuid()}")
    folder.mkdir(exist_ok=True)
    while True:
        port = random.randrange(12_000, 30_000)
        lock = os.open(folder / str(port), os.O_CREAT | os.O_WRONLY, 0o644)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            with socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
                tcp.bind(("127.0.0.1", port))
                udp.bind(("127.0.0.1", port))
            return port
        except OSError:
            os.close(lock)


def wait_for(what, condition, despite=(), seconds=DEADLINE):
    """Returns the first true result of `condition`, which may raise the exceptions `despite` meanwhile."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(*despite):
            if result := condition():
                return result
        time.sleep(0.1)
    raise AssertionError(f"waited {seconds} s for {what}")
