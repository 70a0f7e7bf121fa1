"""Compares the processor time of Symphony with that of plain tables: `tests/bench/python tests/bench/beside_plain.py`.

Symphony indexes an item some seconds after its last write, and that work counts. So that these waits overlap, each
scenario has an installation and a thread of its own. The scenarios take turns with their work. What an idle
installation uses in the same time is subtracted.

The plain merge loads a file into a staging table, and stores the rows that differ. For an export, the database itself
writes the result of one query as CSV. The memory is that of the largest process while an item with one long text is
stored, changed and indexed. The item's part is what the peak has grown since the start.
"""

import argparse
import io
import json
import statistics
import threading
import time
import zipfile
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import psycopg
import records
from databases import KINDS, PostgreSQL, SQLite
from installation import SEGMENT_LEN_MAX, Installation
from processes import command_seconds
from rabbitmq_server import rabbitmq_url
from records import Record
from table import MISSING, Row, figure, markdown
from waiting import DEADLINE, wait_for

# The records fill whole segments, so that the search index takes all of them.
RECORDS = 5 * SEGMENT_LEN_MAX
HTTP_BATCH = 500
# A manager uploads so many messages together, by default.
QUEUE_BATCH = 100
SENDERS = 8
READ_ROUNDS = 3
# With its envelope, an item with such a text is just below the limit of 4 MiB.
LONG_TEXT_BYTES = 4_190_000
# An installation that uses less than this share of a core has finished a write.
QUIET_SHARE = 0.02

# The rows of the table, in their order.
WORK = {
    "new": "new readings",
    "changed": "changed readings",
    "word": "the same, with a changed word",
    "queue": "changed readings, by the queue",
    "history": "changed readings of one sensor",
    "single": "a single reading",
    "senders": f"the same, from {SENDERS} senders at once",
    "table": "a table: first load",
    "table, all": "a table: all rows changed",
    "table, few": "a table: 1 % changed",
    "prices": "a price list: first load",
    "prices, all": "a price list: all prices changed",
    "items.csv": "export of items as CSV",
    "items.xlsx": "export of items as XLSX",
    "items.jsonl": "export of items as JSON Lines",
    "changes.csv": "export of changes as CSV",
    "chart": "an item's chart, for each change",
    "backup": "a backup, for each change",
    "restore": "a restore, for each change",
}

# A scenario holds this lock unless it waits. Python's threads slow each other down, which would raise the plain times.
turn = threading.Lock()


@contextmanager
def others_may_work() -> Iterator[None]:
    turn.release()
    try:
        yield
    finally:
        turn.acquire()


@dataclass
class Cost:
    """Processor time for each record, in seconds."""

    total: float
    plain: float
    # The part of the total that Symphony or its database has put off.
    later: float | None = None


class Trial:
    """Measures one installation, and checks its results."""

    def __init__(self, symphony: Installation, idle: Installation, size: int) -> None:
        self.symphony = symphony
        self.database = symphony.database
        self.idle = idle
        self.size = size
        self.costs: list[tuple[str, Cost]] = []
        self.peaks_mib: dict[str, float] = {}

    def seconds(self) -> float:
        return self.symphony.seconds() - self.idle.seconds()

    def is_quiet(self) -> bool:
        before = self.seconds()
        time.sleep(1)
        return self.seconds() - before < QUIET_SHARE

    def wait_until_quiet(self) -> None:
        wait_for("the end of the work", self.is_quiet, seconds=10 * DEADLINE)

    def wait_for_index(self) -> None:
        self.symphony.wait_for_index()
        self.wait_until_quiet()

    def write(self, name: str, count: int, work: Callable[[], object], plain: Callable[[], object]) -> None:
        """Measures a write of `count` records, until the search index has them."""
        plain_seconds = self.database.plain_cost(plain)
        began = self.seconds()
        work()

        with others_may_work():
            self.wait_until_quiet()
            written = self.seconds()
            self.wait_for_index()
            ended = self.seconds() + self.database.merge_indexes()
            self.database.vacuum()
        self.costs.append((name, Cost((ended - began) / count, plain_seconds / count, max(ended - written, 0) / count)))

    def store(self, name: str, items: Sequence[Record], batch: int, send: Callable[[list[str]], object]) -> None:
        """Measures items that each make a change. `send` gets them as requests."""
        bodies = records.bodies(items, batch)
        goal = self.symphony.changes() + len(items)
        self.write(name, len(items), partial(send, bodies), lambda: list(map(self.database.plain_store, bodies)))

        assert self.symphony.changes() == goal, f"{name}: {self.symphony.changes()} changes instead of {goal}"
        self.check_item(items[-1])

    def check_item(self, sent: Record) -> None:
        stored = json.loads(self.symphony.request("GET", f"/v1/items/{sent['id']}"))
        assert stored["fields"] == sent["fields"], f"{sent['id']} has other fields"

    def post(self, name: str, items: Sequence[Record], batch: int = HTTP_BATCH) -> None:
        self.store(name, items, batch, self.symphony.post)

    def upload(self, name: str, rows: Sequence[Record]) -> None:
        """Measures a version of the feed `table`."""
        table = records.as_csv(rows)
        work = partial(self.symphony.upload, "table", table)
        self.write(name, len(rows), work, partial(self.database.plain_merge, table))

        [(goal,)] = self.database.plain_query("SELECT COUNT(*) FROM row_history")
        assert self.symphony.changes() == goal, f"{name}: {self.symphony.changes()} changes instead of {goal}"

    def read(self, name: str, count: int, path: str, plain: Callable[[], object]) -> bytes:
        """Measures a request that reads `count` records, and returns its response."""
        for _ in range(READ_ROUNDS):
            plain_seconds = self.database.plain_cost(plain)
            began = self.seconds()
            response = self.symphony.request("GET", path)
            self.costs.append((name, Cost((self.seconds() - began) / count, plain_seconds / count)))
        return response

    def run(self, name: str, count: int, arguments: list[str], plain: list[str]) -> None:
        """Measures a command of Symphony beside one of PostgreSQL."""

        def seconds_of(*command: str | Path) -> float:
            began = self.seconds()
            own = command_seconds(self.symphony.folder, *command)
            # A backend's time is known again once the server has noticed its end.
            time.sleep(0.3)
            return own + self.seconds() - began

        cost = Cost(seconds_of(self.symphony.program, *arguments) / count, seconds_of(*plain) / count)
        self.costs.append((name, cost))

    def readings(self, minute: int, make: Callable[[int, int], Record] = records.reading) -> list[Record]:
        return [make(sensor, minute) for sensor in range(self.size)]

    def few_readings(self, minute: int) -> list[Record]:
        return [records.reading(sensor, minute) for sensor in range(0, self.size, 21)]


def changed_readings(trial: Trial) -> None:
    trial.post("new", trial.readings(0))
    trial.post("changed", trial.readings(1))


def changed_words(trial: Trial) -> None:
    trial.post("new", trial.readings(0, records.reading_with_word))
    trial.post("word", trial.readings(1, records.reading_with_word))


def queued_readings(trial: Trial) -> None:
    trial.post("new", trial.readings(0))
    items = trial.readings(1)
    trial.store("queue", items, QUEUE_BATCH, lambda _: trial.symphony.publish(items))


def single_readings(trial: Trial) -> None:
    trial.post("new", trial.readings(0))
    trial.post("single", trial.few_readings(1), batch=1)


def several_senders(trial: Trial) -> None:
    def send(bodies: list[str]) -> None:
        with ThreadPoolExecutor(SENDERS) as senders:
            list(senders.map(trial.symphony.post, (bodies[first::SENDERS] for first in range(SENDERS))))

    trial.post("new", trial.readings(0))
    trial.store("senders", trial.few_readings(1), 1, send)


def table_versions(trial: Trial, name: str, every: int) -> None:
    """Loads a table without prices, and then changes one row in `every`."""
    trial.symphony.request("PUT", "/v1/feeds/table", '{"upload": true, "key": ["id"], "columns": {"price": ""}}')
    trial.upload("table", trial.readings(0, records.sensor_row))
    trial.upload(name, [records.sensor_row(row, int(row % every == 0)) for row in range(trial.size)])


def changed_table(trial: Trial) -> None:
    table_versions(trial, "table, all", every=1)


def nearly_unchanged_table(trial: Trial) -> None:
    table_versions(trial, "table, few", every=100)


def price_lists(trial: Trial) -> None:
    trial.symphony.request("PUT", "/v1/feeds/table", '{"upload": true, "key": ["id"], "currency": "EUR"}')
    trial.upload("prices", trial.readings(0, records.article_row))
    trial.upload("prices, all", trial.readings(1, records.article_row))


def reads(trial: Trial) -> None:
    trial.post("new", trial.readings(0))
    # This sensor has 20 fields.
    history = [records.reading(3, minute) for minute in range(1, trial.size // 2)]
    trial.post("history", history)

    exports(trial)
    select = f"SELECT at_ms, fields -> 'temperature' FROM history WHERE item_id = '{history[0]['id']}' ORDER BY id DESC"
    plain = partial(trial.database.plain_query, select)
    assert b"Lowest value" in trial.read("chart", len(history), f"/app/items/{history[0]['id']}", plain)
    if isinstance(trial.database, PostgreSQL):
        backup(trial, trial.database)


def exports(trial: Trial) -> None:
    def export(name: str, count: int, select: str) -> bytes:
        return trial.read(name, count, f"/v1/export/{name}", partial(trial.database.plain_export, select))

    cells = ", ".join(f"fields ->> '{name}'" for name in records.fields(0, 0, max(records.WIDTHS)))
    as_cells = f"SELECT id, site, title, at_ms, {cells} FROM items ORDER BY at_ms DESC"
    members = "'id', id, 'title', title, 'at_ms', at_ms, 'fields', fields"
    as_objects = f"SELECT {trial.database.json_object}({members}) FROM items ORDER BY at_ms DESC"
    changes = trial.symphony.changes()

    assert export("items.csv", trial.size, as_cells).count(b"\n") == 1 + trial.size
    workbook = zipfile.ZipFile(io.BytesIO(export("items.xlsx", trial.size, as_cells)))
    assert workbook.read("xl/worksheets/sheet1.xml").count(b"</row>") == 1 + trial.size
    assert export("items.jsonl", trial.size, as_objects).count(b"\n") == trial.size
    assert export("changes.csv", changes, "SELECT * FROM history ORDER BY id DESC").count(b"\n") > changes


def backup(trial: Trial, database: PostgreSQL) -> None:
    changes = trial.symphony.changes()
    ours = database.create("ours")
    theirs = database.create("theirs")
    dump = ["pg_dump", "--format=custom", "--compress=0", "--file=dump", database.url]
    trial.run("backup", changes, ["backup", "backup"], dump)
    restore = ["pg_restore", f"--dbname={theirs}", "dump"]
    trial.run("restore", changes, ["restore", f"--set=database.url={ours}", "backup"], restore)

    with psycopg.connect(ours) as restored:
        counts = "SELECT (SELECT COUNT(*) FROM items), COUNT(*) FROM changes_packed"
        assert restored.execute(counts).fetchall() == database.query(counts), "the restore has other rows"


def large_item(trial: Trial) -> None:
    before = trial.symphony.peak_mib()
    for minute in range(2):
        item = records.long_text(LONG_TEXT_BYTES, minute)
        trial.symphony.post(records.bodies([item], 1))
    with others_may_work():
        trial.wait_for_index()
    peak = trial.symphony.peak_mib()
    trial.peaks_mib = {"with one item of 4 MiB": peak, "of that, for the item": peak - before}
    trial.check_item(item)


# The longest comes first.
SCENARIOS = {
    scenario.__name__: scenario
    for scenario in [
        reads, queued_readings, changed_readings, changed_words, changed_table, nearly_unchanged_table, price_lists,
        single_readings, several_senders, large_item,
    ]
}


def measure(program: Path, names: list[str], size: int, stack: ExitStack) -> list[list[Trial]]:
    """Runs scenarios, and returns the trials of each kind of database."""
    rabbitmq = rabbitmq_url(stack) if queued_readings.__name__ in names else ""

    def install(name: str, kind: type[PostgreSQL | SQLite]) -> Installation:
        return Installation(program, kind, stack, rabbitmq if name == queued_readings.__name__ else "")

    def play(name: str, trial: Trial) -> None:
        with turn:
            SCENARIOS[name](trial)

    with ThreadPoolExecutor(len(KINDS) * (len(names) + 1)) as threads:
        starts = {(name, kind): threads.submit(install, name, kind) for name in [*names, "idle"] for kind in KINDS}
        started = {key: start.result() for key, start in starts.items()}
        idle = {kind: started.pop(("idle", kind)) for kind in KINDS}
        trials = {(name, kind): Trial(symphony, idle[kind], size) for (name, kind), symphony in started.items()}
        list(threads.map(Trial.wait_until_quiet, trials.values()))

        runs = [threads.submit(play, name, trial) for (name, _), trial in trials.items()]
        for run in runs:
            run.result()
    return [[trials[name, kind] for name in names] for kind in KINDS]


def cells(costs: list[Cost]) -> Row:
    """Returns the medians of the time, of its later part and of the ratio."""
    if not costs:
        return [MISSING] * 3
    total = statistics.median(cost.total for cost in costs)
    later = [cost.later * 1e6 for cost in costs if cost.later is not None]
    ratio = total / statistics.median(cost.plain for cost in costs)
    return [figure(total * 1e6, "µs"), f"{statistics.median(later):,.0f} µs" if later else MISSING, f"**{ratio:.1f}**"]


def table_of_times(trials_by_kind: list[list[Trial]], size: int) -> str:
    rows = {name: [text] for name, text in WORK.items()}
    for trials in trials_by_kind:
        costs = defaultdict(list)
        for name, cost in (named for trial in trials for named in trial.costs):
            costs[name].append(cost)
        for name, row in rows.items():
            row += cells(costs[name])

    headings = [f"for each of {size:,} records"]
    headings += [text for kind in KINDS for text in (kind.__name__, "of that, later", "ratio")]
    return markdown([headings, *(row for row in rows.values() if set(row[1:]) != {MISSING})])


def table_of_memory(trials_by_kind: list[list[Trial]]) -> str:
    columns = [trial.peaks_mib for trials in trials_by_kind for trial in trials if trial.peaks_mib]
    rows = [[what, *(figure(column[what], "MiB") for column in columns)] for what in columns[0]]
    return markdown([["peak resident memory", *(kind.__name__ for kind in KINDS)], *rows])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("symphony", type=Path, help="the program symphony")
    parser.add_argument("--records", type=int, default=RECORDS, help=f"sensors, or rows (default: {RECORDS})")
    parser.add_argument("--only", nargs="+", choices=SCENARIOS, default=list(SCENARIOS), help="run only these")
    options = parser.parse_args()
    with ExitStack() as stack:
        trials_by_kind = measure(options.symphony.resolve(), options.only, options.records, stack)

    print(table_of_times(trials_by_kind, options.records))
    if large_item.__name__ in options.only:
        print(f"\n{table_of_memory(trials_by_kind)}")


if __name__ == "__main__":
    main()
