"""Symphony with a database of its own, for benchmarks."""

import json
import secrets
import subprocess
import time
import uuid
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from pathlib import Path

import pika
from databases import PostgreSQL, SQLite
from processes import counter, folder_on_disk, processor_seconds, start
from records import Record
from waiting import DEADLINE, free_port, wait_for

TOKEN = secrets.token_hex(16)

# The leader checks every 10 s for items that have rested for 10 s, and indexes them in segments of this length.
INDEX_DELAY_SECONDS = 22
SEGMENT_LEN_MAX = 4096

UNINDEXED = "SELECT COUNT(*) FROM items WHERE stored_at_ms > (SELECT indexed_until_ms FROM change_ids)"

SETTINGS = """
log.filter = "info"
api.token = "{token}"
database.url = "{database}"
broker = {{ url = "{broker}", queue = "{queue}" }}
web = {{ listen = "{web}", managers = ["http://{manager}"] }}
manager = {{ listen = "{manager}", web = ["http://{web}"] }}
"""

CLUSTER_SETTINGS = """
# A manager needs an FTP server, which stays empty here.
ftp = {{ address = "{ftp}", password = "{token}" }}
ftp_server = {{ listen = "{ftp}", operations = "127.0.0.1:0", password = "{token}", root = "ftp" }}

[node]
id = 1
listen = "{election}"
members = [{{ id = 1, address = "{election}", url = "http://{web}" }}]
keys = "cluster.keys"
state = "node.state"
heartbeat = "500ms"
# The leader must stay while all processors are busy.
election_timeout_min = "4s"
election_timeout_max = "5s"
"""


class Installation:
    """A web node and a manager on PostgreSQL, or `symphony serve` on SQLite."""

    def __init__(self, program: Path, kind: type[PostgreSQL | SQLite], stack: ExitStack, rabbitmq: str = "") -> None:
        self.program = program
        self.folder = folder_on_disk(stack)
        self.database = kind(self.folder, stack)
        self.broker = rabbitmq or f"sqlite:{self.folder}/queue.db"
        self.queue = uuid.uuid4().hex
        addresses = {name: f"127.0.0.1:{free_port()}" for name in ("web", "manager", "election", "ftp")}
        is_cluster = kind is PostgreSQL
        self.pages_address = addresses["web"]
        self.api_address = addresses["manager" if is_cluster else "web"]

        template = SETTINGS + (CLUSTER_SETTINGS if is_cluster else "")
        servers = {"database": self.database.url, "broker": self.broker, "queue": self.queue}
        settings = self.folder / "symphony.toml"
        settings.touch(0o600)
        settings.write_text(template.format(token=TOKEN, **addresses, **servers))
        if is_cluster:
            subprocess.run([program, "key", "gen", "cluster.keys"], cwd=self.folder, check=True, capture_output=True)
            start(stack, self.folder, program, "ftp")

        roles = ["web", "manager"] if is_cluster else ["serve"]
        self.processes = [start(stack, self.folder, program, role) for role in roles]
        leader_path = "/v1/leader" if is_cluster else "/leader"
        wait_for("a leader", lambda: self.answers(leader_path), despite=[OSError, AssertionError], seconds=3 * DEADLINE)

    def answers(self, path: str) -> bool:
        if any(process.poll() is not None for process in self.processes):
            raise RuntimeError(f"Symphony has ended:\n{self.log()}")
        return bool(self.request("GET", path))

    def log(self) -> str:
        return (self.folder / "output.log").read_text()

    def requests(self, method: str, path: str, bodies: Iterable[str | None]) -> list[bytes]:
        """Sends requests over one connection. Returns the responses, which must be successes."""
        address = self.pages_address if path.startswith("/app") else self.api_address
        headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
        contents = []
        with closing(HTTPConnection(address, timeout=10 * DEADLINE)) as connection:
            for body in bodies:
                connection.request(method, path, body and body.encode(), headers)
                response = connection.getresponse()
                contents.append(response.read())
                assert response.status < 300, f"{path}: {response.status} {contents[-1][:500]!r}"
        return contents

    def request(self, method: str, path: str, body: str | None = None) -> bytes:
        return self.requests(method, path, [body])[0]

    def post(self, bodies: Iterable[str]) -> None:
        """Stores items by HTTP."""
        for response in self.requests("POST", "/v1/items", bodies):
            assert all(result["outcome"] == "stored" for result in json.loads(response)["results"]), response[:500]

    def publish(self, items: Sequence[Record]) -> None:
        """Publishes items to RabbitMQ, and waits until each one has made a change."""
        goal = self.changes() + len(items)
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as connection:
            channel = connection.channel()
            for item in items:
                properties = pika.BasicProperties("application/json", delivery_mode=2, message_id=uuid.uuid4().hex)
                channel.basic_publish("", self.queue, json.dumps(item), properties)
        wait_for("the queue", lambda: self.changes() >= goal, seconds=10 * DEADLINE)

    def upload(self, feed: str, table: str) -> None:
        """Uploads a CSV table, and waits until it is stored."""

        def tables_read() -> int:
            return self.log().count("price list read")

        before = tables_read()
        self.request("POST", f"/v1/uploads?feed={feed}&name={feed}-{before}.csv", table)
        wait_for("the table", lambda: tables_read() > before, seconds=10 * DEADLINE)

    def changes(self) -> int:
        return self.database.number("SELECT COUNT(*) FROM changes_packed")

    def wait_for_index(self) -> None:
        """Waits until the items fill no further segment of the search index. Earlier releases index as they write."""
        if self.database.has_table("search_segments"):
            time.sleep(INDEX_DELAY_SECONDS)
            wait_for("the index", lambda: self.database.number(UNINDEXED) < SEGMENT_LEN_MAX, seconds=10 * DEADLINE)

    def seconds(self) -> float:
        """Returns the processor time of Symphony's processes and of its database."""
        return sum(processor_seconds(process.pid) for process in self.processes) + self.database.seconds()

    def peak_mib(self) -> float:
        """Returns the largest resident memory that one of Symphony's processes has had, with its mapped code."""
        return max(counter(process.pid, "VmHWM") for process in self.processes) / 1024
