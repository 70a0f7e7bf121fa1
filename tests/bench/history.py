#!/usr/bin/env -S python3 -B
"""Measures what long histories cost: to store the readings of sensors, and to show and export those of one sensor.

Two processes `symphony serve` take turns with the same work. One uses PostgreSQL, and the other SQLite.
"""

import argparse
import json
import sqlite3
import statistics
import subprocess
import time
import uuid
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from idle import fetch
from postgres_server import postgres_url
from processes import folder_on_disk, processor_seconds, start
from table import MISSING, Row, figure, markdown
from waiting import free_port, wait_for

SENSORS = 200
ROUNDS = 10
REQUESTS = 3
POSTED_AT_ONCE = 500
MINUTE_MS = 60_000
YEAR_AGO_MS = int(time.time() * 1000) - 365 * 24 * 60 * MINUTE_MS


def psql(url: str, script: str) -> str:
    return subprocess.check_output(["psql", "-XAtq", "--set=ON_ERROR_STOP=1", url], input=script, text=True)


@dataclass
class Cost:
    seconds: float
    # The processor time of PostgreSQL, which neither a busy machine nor the build of Symphony distorts.
    database_seconds: float


class Serve:
    """`symphony serve` with SQLite, or with the PostgreSQL database at a URL."""

    def __init__(self, program: Path, stack: ExitStack, postgres: str | None) -> None:
        folder = folder_on_disk(stack)
        address = f"127.0.0.1:{free_port()}"
        self.postgres = postgres
        self.url = f"http://{address}"
        self.data = folder / "symphony-data"
        options = [f"--set=database.url={postgres}"] if postgres else []
        start(stack, folder, program, "serve", "--listen", address, "--set=manager.listen=127.0.0.1:0", *options)
        wait_for("serve", lambda: fetch(f"{self.url}/leader"), despite=[OSError])
        self.token = (self.data / "api.token").read_text()
        wait_for("the database", lambda: self.store(["first"], range(1)), despite=[OSError])

    def store(self, sensors: list[str], minutes: range) -> int:
        """Sends a new temperature for each sensor and minute. Returns their number."""
        readings = [(sensor, minute) for minute in minutes for sensor in sensors]
        for first in range(0, len(readings), POSTED_AT_ONCE):
            messages = [message(sensor, minute) for sensor, minute in readings[first : first + POSTED_AT_ONCE]]
            results = json.loads(fetch(f"{self.url}/v1/items", self.token, {"items": messages}))["results"]
            assert all(result["outcome"] == "stored" for result in results), results
        return len(readings)

    def database_seconds(self) -> dict[int, float]:
        """Returns the processor time of each of PostgreSQL's processes that has a connection of `serve`."""
        query = """SELECT pid FROM pg_stat_activity
            WHERE backend_type = 'client backend' AND application_name <> 'psql'"""
        processes = psql(self.postgres, query).split() if self.postgres else []
        return {int(process): processor_seconds(int(process)) for process in processes}

    def size_of_changes(self) -> int:
        """Returns the bytes of the table of changes, with its indexes."""
        if self.postgres:
            return int(psql(self.postgres, "SELECT pg_total_relation_size('changes_packed')"))
        query = "SELECT SUM(pgsize) FROM dbstat JOIN sqlite_master USING (name) WHERE tbl_name = 'changes_packed'"
        with closing(sqlite3.connect(self.data / "symphony.db", timeout=60)) as database:
            return int(database.execute(query).fetchone()[0])

    def cost_of(self, work: Callable[[], object]) -> Cost:
        before = self.database_seconds()
        began = time.perf_counter()
        work()
        seconds = time.perf_counter() - began
        return Cost(seconds, sum(used - before.get(process, 0) for process, used in self.database_seconds().items()))

    def read(self, path: str, expected: str, count: int) -> None:
        """Requests a response that has a text at least `count` times."""
        assert fetch(self.url + path, self.token).count(expected) >= count, path


def message(sensor: str, minute: int) -> dict[str, object]:
    item = {"id": f"plant-{sensor}", "site": "plant", "url": "", "title": f"Sensor {sensor}"}
    reading = {"fields": {"temperature": 20 + minute % 97 / 10}, "scraped_at_ms": YEAR_AGO_MS + minute * MINUTE_MS}
    return {"message_id": str(uuid.uuid4()), "item": item | reading}


def table_row(what: str, values: list[float], unit: str) -> Row:
    """Returns a row with the value of each process, and their ratio. 0 stands for no value."""
    postgres, sqlite = values
    ratio = f"{postgres / sqlite:.2f}" if postgres and sqlite else MISSING
    return [what, *(figure(value, unit) if value else MISSING for value in values), ratio]


def cost_rows(what: str, costs: list[list[Cost]], unit: str, factor: float = 1) -> list[Row]:
    """Returns the rows with the medians of each process's costs."""
    times = [statistics.median(cost.seconds for cost in own) * factor for own in costs]
    database_times = [statistics.median(cost.database_seconds for cost in own) * factor for own in costs]
    return [table_row(what, times, unit), table_row("PostgreSQL's processor time for that", database_times, unit)]


def measure_storing(servers: list[Serve], changes: int) -> list[Row]:
    sensors = [str(number) for number in range(SENSORS)]
    minutes = changes // SENSORS // ROUNDS
    costs: dict[Serve, list[Cost]] = {serve: [] for serve in servers}
    for turn in range(ROUNDS):
        for serve in servers[:: 1 if turn % 2 else -1]:
            work = partial(serve.store, sensors, range(turn * minutes, (turn + 1) * minutes))
            costs[serve].append(serve.cost_of(work))

    in_round = SENSORS * minutes
    rows = cost_rows(f"to store a change of one of {SENSORS} sensors", list(costs.values()), "µs", 1e6 / in_round)
    sizes = [serve.size_of_changes() / (in_round * ROUNDS) for serve in servers]
    return [*rows, table_row("a change on disk", sizes, "bytes")]


def measure_request(servers: list[Serve], path: str, expected: str, count: int) -> list[list[Cost]]:
    costs: dict[Serve, list[Cost]] = {serve: [] for serve in servers}
    for serve in servers * REQUESTS:
        costs[serve].append(serve.cost_of(partial(serve.read, path, expected, count)))
    return list(costs.values())


def measure_reading(servers: list[Serve], changes: int) -> list[Row]:
    rows = []
    for minutes in (range(changes // 10), range(changes // 10, changes)):
        for serve in servers:
            serve.store(["boiler"], minutes)
            if serve.postgres:
                psql(serve.postgres, "VACUUM ANALYZE")

        count = minutes.stop
        pages = measure_request(servers, "/app/items/plant-boiler", "Lowest value", 1)
        rows += cost_rows(f"the page of an item with {count:,} changes", pages, "s")
        exports = measure_request(servers, "/v1/export/changes.csv?item=plant-boiler", "Sensor boiler", count)
        rows += cost_rows(f"the export of {count:,} changes", exports, "s")
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("symphony", type=Path, help="the program symphony")
    parser.add_argument("--changes", type=int, default=100_000, help="changes of the long history (default: 100000)")
    options = parser.parse_args()
    if options.changes < 2 * SENSORS * ROUNDS:
        parser.error(f"--changes must be at least {2 * SENSORS * ROUNDS}")

    with ExitStack() as stack:
        postgres = stack.enter_context(postgres_url())
        servers = [Serve(options.symphony.resolve(), stack, url) for url in (postgres, None)]

        table: list[Row] = [["what", "PostgreSQL", "SQLite", "ratio"]]
        table += measure_storing(servers, options.changes // 2)
        table += measure_reading(servers, options.changes)
    print(markdown(table))


if __name__ == "__main__":
    main()
