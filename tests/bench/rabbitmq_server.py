"""A RabbitMQ server for scripts."""

import os
import signal
import socket
import subprocess
from contextlib import ExitStack

from processes import folder_on_disk, start
from waiting import DEADLINE, free_port, wait_for


def rabbitmq_url(stack: ExitStack) -> str:
    """Runs a server until the end of `stack`, and returns its URL."""
    folder = folder_on_disk(stack)
    port = free_port()
    mapper_port = free_port()
    start(stack, folder, "epmd", "-address", "127.0.0.1", "-port", str(mapper_port))

    environment = os.environ | {
        # Debian's script on the path changes to the account `rabbitmq`.
        "PATH": os.pathsep.join([os.environ.get("RABBITMQ_BIN", "/usr/lib/rabbitmq/bin"), os.environ["PATH"]]),
        "HOME": str(folder),
        "ERL_EPMD_PORT": str(mapper_port),
        "RABBITMQ_NODENAME": "bench@localhost",
        "RABBITMQ_NODE_IP_ADDRESS": "127.0.0.1",
        "RABBITMQ_NODE_PORT": str(port),
        "RABBITMQ_DIST_PORT": str(free_port()),
        "RABBITMQ_MNESIA_BASE": str(folder / "data"),
        "RABBITMQ_LOG_BASE": str(folder / "log"),
        "RABBITMQ_CONFIG_FILE": str(folder / "settings"),
        "RABBITMQ_ENABLED_PLUGINS_FILE": str(folder / "plugins"),
        # Threads that wait busily would slow down what is measured.
        "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "+S 1:1 +sbwt none -kernel inet_dist_use_interface {127,0,0,1}",
    }
    server = subprocess.Popen(["rabbitmq-server"], env=environment, stdout=subprocess.DEVNULL, process_group=0)
    stack.enter_context(server)
    # The server is a child of its start script.
    stack.callback(os.killpg, server.pid, signal.SIGKILL)

    def is_listening() -> bool:
        with socket.create_connection(("127.0.0.1", port)):
            return True

    wait_for("RabbitMQ", is_listening, despite=[OSError], seconds=3 * DEADLINE)
    return f"amqp://guest:guest@127.0.0.1:{port}/%2f"
