"""A PostgreSQL server for scripts. The folders of the scripts that use it have a link to this file."""

import glob
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager

from waiting import free_port, wait_for


@contextmanager
def postgres_url(*settings: str) -> Iterator[str]:
    """Runs a server with settings such as `fsync=off`, and returns the URL of its empty database."""
    path = os.pathsep.join([os.environ["PATH"], *glob.glob("/usr/lib/postgresql/*/bin")])
    initdb, server = (shutil.which(name, path=path) for name in ("initdb", "postgres"))
    assert initdb and server, "PostgreSQL is not installed"
    # PostgreSQL refuses to run as root.
    user = "nobody" if os.geteuid() == 0 else None
    port = free_port()
    with tempfile.TemporaryDirectory() as folder:
        if user:
            shutil.chown(folder, user)
        quiet = {"user": user, "cwd": folder, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        subprocess.run([initdb, "-D", "data", "-U", "symphony", "-E", "UTF8", "-N", "--locale=C"], check=True, **quiet)
        arguments = [server, "-D", "data", "-h", "127.0.0.1", "-p", str(port), "-k", folder]
        arguments += [f"--{setting}" for setting in settings]
        with subprocess.Popen(arguments, **quiet) as process:
            try:
                url = f"postgres://symphony@127.0.0.1:{port}/postgres"
                wait_for("PostgreSQL", lambda: subprocess.call(["pg_isready", "-qd", url]) == 0)
                yield url
            finally:
                process.send_signal(signal.SIGQUIT)
