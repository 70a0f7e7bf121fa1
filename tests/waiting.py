"""Free ports, and waiting for a condition. The folders of the scripts that use it have a link to this file."""

import contextlib
import os
import random
import socket
import time

DEADLINE = 60 * int(os.environ.get("PATIENCE", "1"))


def free_ports(low, high):
    """Yields ports from a random one between `low` and `high` on.

    They are below those of outgoing connections, so that a restarted process gets its port back.
    """
    for port in range(random.randrange(low, high), 32768):
        try:
            with socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
                tcp.bind(("127.0.0.1", port))
                udp.bind(("127.0.0.1", port))
        except OSError:
            continue
        yield port


def wait_for(what, condition, despite=(), seconds=DEADLINE):
    """Returns the first true result of `condition`, which may raise the exceptions `despite` meanwhile."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(*despite):
            if result := condition():
                return result
        time.sleep(0.1)
    raise AssertionError(f"waited {seconds} s for {what}")
