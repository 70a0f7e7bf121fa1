"""PostgreSQL and SQLite for benchmarks: a database for Symphony, and beside it one with plain tables.

The plain tables keep current rows, their history and the ids of messages. They have no search, no sorted pages and no
alerts, so their cost is a floor.
"""

import csv
import io
import json
import re
import sqlite3
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any

import psycopg
from postgres_server import postgres_url
from processes import ended_children_seconds, processor_seconds

SCHEMA = """
CREATE TABLE items (id {key} PRIMARY KEY, site TEXT, title TEXT, fields {json}, at_ms BIGINT);
CREATE TABLE history (id {serial} PRIMARY KEY, message_id {key} UNIQUE, item_id {key}, at_ms BIGINT, fields {json});
CREATE INDEX history_by_item ON history (item_id, id)"""

KEEP_NEWER = """ON CONFLICT (id) DO UPDATE SET title = excluded.title, fields = excluded.fields, at_ms = excluded.at_ms
    WHERE excluded.at_ms >= items.at_ms"""

STORE_BODY = f"""
WITH sent AS (
    SELECT message_id, item ->> 'id' AS id, item ->> 'site' AS site, item ->> 'title' AS title,
        item -> 'fields' AS fields, (item -> 'scraped_at_ms')::bigint AS at_ms
    FROM jsonb_to_recordset(%s::jsonb -> 'items') AS (message_id text, item jsonb)
), fresh AS (
    INSERT INTO history (message_id, item_id, at_ms, fields) SELECT message_id, id, at_ms, fields FROM sent
    ON CONFLICT DO NOTHING RETURNING message_id
)
INSERT INTO items SELECT DISTINCT ON (id) id, site, title, fields, at_ms FROM sent JOIN fresh USING (message_id)
ORDER BY id, at_ms DESC {KEEP_NEWER}"""

BEGIN_MERGE = """
BEGIN;
CREATE TABLE IF NOT EXISTS current_rows (id {key} PRIMARY KEY, {typed}, is_gone BOOLEAN DEFAULT false);
CREATE TABLE IF NOT EXISTS row_history (number {serial} PRIMARY KEY, id {key}, {typed},
    at TIMESTAMP DEFAULT CURRENT_TIMESTAMP);
CREATE INDEX IF NOT EXISTS history_by_row ON row_history (id, number);
CREATE TEMPORARY TABLE listed (id {key}, {typed})"""

END_MERGE = """
CREATE TEMPORARY TABLE differing AS
    SELECT listed.* FROM listed LEFT JOIN current_rows USING (id) WHERE ({listed}) IS DISTINCT FROM ({current_rows});
INSERT INTO row_history (id, {names}) SELECT * FROM differing;
INSERT INTO current_rows (id, {names}) SELECT * FROM differing WHERE true
    ON CONFLICT (id) DO UPDATE SET ({names}) = ({excluded});
UPDATE current_rows SET is_gone = true WHERE id NOT IN (SELECT id FROM listed);
DROP TABLE listed;
DROP TABLE differing;
COMMIT"""

Rows = list[tuple[Any, ...]]


class Database(ABC):
    """Symphony's database and the plain one."""

    # Symphony's `database.url`.
    url: str
    # The types for the schemas above, and the function that makes a JSON object.
    types: dict[str, str]
    json_object: str

    @abstractmethod
    def query(self, statement: str) -> Rows:
        """Runs a statement in Symphony's database. `seconds` does not count it."""

    @abstractmethod
    def has_table(self, name: str) -> bool:
        """Returns whether Symphony's database has a table or a view."""

    @abstractmethod
    def size_of_table(self, name: str) -> int:
        """Returns the bytes of a table of Symphony, with its indexes."""

    def seconds(self) -> float:
        """Returns the processor time that a server has used for Symphony and for other programs."""
        return 0

    def merge_indexes(self) -> float:
        """Does the work that writes to Symphony's indexes have put off. Returns its processor time."""
        return 0

    def vacuum(self) -> None:
        """Does the upkeep of both databases that a server would do between two writes."""

    @abstractmethod
    def plain_seconds(self) -> float:
        """Returns a clock of the processor time that the plain database uses."""

    @abstractmethod
    def plain_query(self, statement: str) -> Rows:
        """Runs a statement in the plain database."""

    @abstractmethod
    def plain_store(self, body: str) -> None:
        """Stores the items of a request in one transaction."""

    @abstractmethod
    def plain_load(self, table: str) -> None:
        """Loads CSV into `listed`."""

    @abstractmethod
    def plain_export(self, select: str) -> None:
        """Turns the result of a query into CSV."""

    def number(self, statement: str) -> int:
        return int(self.query(statement)[0][0])

    def plain_cost(self, work: Callable[[], object]) -> float:
        before = self.plain_seconds()
        work()
        return self.plain_seconds() - before

    def plain_script(self, script: str, **parts: str) -> None:
        for statement in script.format(**self.types, **parts).split(";"):
            self.plain_query(statement)

    def plain_merge(self, table: str) -> None:
        """Stores the rows of a CSV table that differ from its last version. The first column is the key."""
        names = table[: table.index("\n")].split(",")[1:]

        def each(pattern: str) -> str:
            return ", ".join(pattern.format(name) for name in names)

        self.plain_script(BEGIN_MERGE, typed=each("{} TEXT"))
        self.plain_load(table)
        qualified = {alias: each(alias + ".{}") for alias in ("listed", "current_rows", "excluded")}
        self.plain_script(END_MERGE, names=each("{}"), **qualified)


class PostgreSQL(Database):
    """A server of its own. The plain database costs what its backend uses, and the client is free."""

    json_object = "json_build_object"

    def __init__(self, _folder: Path, stack: ExitStack) -> None:
        # Syncs, vacuum and checkpoints count on neither side.
        self.url = stack.enter_context(postgres_url("fsync=off", "autovacuum=off", "checkpoint_timeout=1d"))
        self.types = {"key": 'TEXT COLLATE "C"', "serial": "BIGSERIAL", "json": "JSONB"}
        self.own = stack.enter_context(closing(psycopg.connect(self.url, autocommit=True)))
        self.plain = stack.enter_context(closing(psycopg.connect(self.create("plain"), autocommit=True)))
        self.plain_script("SET jit = off; SET max_parallel_workers_per_gather = 0; SET work_mem = '32MB';" + SCHEMA)
        self.server = int(self.query("SELECT split_part(pg_read_file('postmaster.pid'), E'\\n', 1)")[0][0])

    def create(self, name: str) -> str:
        """Creates an empty database, and returns its URL."""
        self.query(f"CREATE DATABASE {name}")
        return f"{self.url.rpartition('/')[0]}/{name}"

    def query(self, statement: str) -> Rows:
        cursor = self.own.execute(statement)
        return cursor.fetchall() if cursor.description else []

    def has_table(self, name: str) -> bool:
        return bool(self.number(f"SELECT to_regclass('{name}') IS NOT NULL"))

    def size_of_table(self, name: str) -> int:
        return self.number(f"SELECT pg_total_relation_size('{name}')")

    def seconds(self) -> float:
        children = map(int, Path(f"/proc/{self.server}/task/{self.server}/children").read_text().split())
        used = processor_seconds(self.server) + ended_children_seconds(self.server)
        for child in set(children) - {self.own.info.backend_pid, self.plain.info.backend_pid}:
            # A backend may have ended meanwhile.
            with suppress(OSError):
                if not re.search("writer|checkpointer|launcher", Path(f"/proc/{child}/cmdline").read_text()):
                    used += processor_seconds(child)
        return used

    def merge_indexes(self) -> float:
        before = processor_seconds(self.own.info.backend_pid)
        self.query("""SELECT gin_clean_pending_list(pg_class.oid) FROM pg_class JOIN pg_am ON pg_am.oid = relam
            WHERE amname = 'gin'""")
        return processor_seconds(self.own.info.backend_pid) - before

    def vacuum(self) -> None:
        for connection in (self.own, self.plain):
            # The default takes seconds for each table of texts.
            connection.execute("SET default_statistics_target = 10")
            connection.execute("VACUUM ANALYZE")

    def plain_seconds(self) -> float:
        return processor_seconds(self.plain.info.backend_pid)

    def plain_query(self, statement: str) -> Rows:
        cursor = self.plain.execute(statement)
        return cursor.fetchall() if cursor.description else []

    def plain_store(self, body: str) -> None:
        self.plain.execute(STORE_BODY, [body], prepare=True)

    def plain_load(self, table: str) -> None:
        with self.plain.cursor().copy("COPY listed FROM STDIN CSV HEADER") as copy:
            copy.write(table)

    def plain_export(self, select: str) -> None:
        with self.plain.cursor().copy(f"COPY ({select}) TO STDOUT CSV") as copy:
            list(copy)


class SQLite(Database):
    """The plain database costs what the calling thread uses, with Python's reading of JSON and CSV."""

    json_object = "json_object"

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self.path = folder / "symphony-data/symphony.db"
        self.url = f"sqlite:{self.path}"
        self.types = {"key": "TEXT", "serial": "INTEGER", "json": "TEXT"}
        self.plain = sqlite3.connect(folder / "plain.db", isolation_level=None, check_same_thread=False)
        stack.callback(self.plain.close)
        self.plain_script("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA temp_store = MEMORY;" + SCHEMA)

    def query(self, statement: str) -> Rows:
        with closing(sqlite3.connect(f"file:{self.path}?mode=ro", uri=True, timeout=60)) as connection:
            return connection.execute(statement).fetchall()

    def has_table(self, name: str) -> bool:
        return bool(self.number(f"SELECT COUNT(*) FROM sqlite_master WHERE name = '{name}'"))

    def size_of_table(self, name: str) -> int:
        return self.number(f"SELECT SUM(pgsize) FROM dbstat JOIN sqlite_master USING (name) WHERE tbl_name = '{name}'")

    def plain_seconds(self) -> float:
        return time.thread_time()

    def plain_query(self, statement: str) -> Rows:
        return self.plain.execute(statement).fetchall()

    def plain_store(self, body: str) -> None:
        add_change = "INSERT OR IGNORE INTO history (message_id, item_id, fields, at_ms) VALUES (?, ?, ?, ?)"
        put_item = f"INSERT INTO items (site, title, id, fields, at_ms) VALUES (?, ?, ?, ?, ?) {KEEP_NEWER}"
        self.plain.execute("BEGIN")
        for message in json.loads(body)["items"]:
            item = message["item"]
            state = [item["id"], json.dumps(item["fields"], separators=(",", ":")), item["scraped_at_ms"]]
            if self.plain.execute(add_change, [message["message_id"], *state]).rowcount:
                self.plain.execute(put_item, [item["site"], item["title"], *state])
        self.plain.execute("COMMIT")

    def plain_load(self, table: str) -> None:
        rows = csv.reader(io.StringIO(table))
        places = ", ".join("?" for _ in next(rows))
        self.plain.executemany(f"INSERT INTO listed VALUES ({places})", rows)

    def plain_export(self, select: str) -> None:
        csv.writer(io.StringIO()).writerows(self.plain.execute(select))


KINDS: list[type[PostgreSQL | SQLite]] = [PostgreSQL, SQLite]
