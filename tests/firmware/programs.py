"""Free ports, and programs that run in the background of a test."""

import contextlib
import random
import socket
import subprocess
import time

PATIENCE = 240


def three_sockets():
    """Returns UDP sockets on three consecutive ports, below the range from which the kernel picks free ones."""
    while True:
        first, sockets = random.randrange(10_000, 20_000), [socket.socket(type=socket.SOCK_DGRAM) for _ in range(3)]
        with contextlib.suppress(OSError):
            for offset, udp in enumerate(sockets):
                udp.bind(("127.0.0.1", first + offset))
            return sockets


def port(udp):
    return udp.getsockname()[1]


class Programs:
    """Programs by name, with their logs in one folder. Leaving the block stops them, and prints the logs after a failure."""

    def __init__(self, folder):
        self.folder, self.running = folder, {}

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        for name in list(self.running):
            self.stop(name)
        for log in self.folder.glob("*.log") if failure else []:
            print(f"--- {log.name}\n{log.read_text()}")

    def start(self, name, *command):
        with open(self.folder / f"{name}.log", "w") as log:
            self.running[name] = subprocess.Popen(list(map(str, command)), cwd=self.folder, stdout=log, stderr=log)

    def stop(self, name):
        self.running[name].terminate()
        self.running.pop(name).wait(PATIENCE)

    def log(self, name):
        return (self.folder / f"{name}.log").read_text()

    def wait_for(self, what, condition, meanwhile=lambda: time.sleep(0.1)):
        """Returns the first true result of `condition`. Fails if a program ends."""
        deadline = time.monotonic() + PATIENCE
        while not (result := condition()):
            meanwhile()
            assert time.monotonic() < deadline, f"timed out waiting for {what}"
            assert all(program.poll() is None for program in self.running.values()), f"a program ended before {what}"
        return result


if __name__ == "__main__":
    print(port(three_sockets()[0]))
