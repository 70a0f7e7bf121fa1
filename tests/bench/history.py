"""Measures how long histories grow: `tests/bench/python tests/bench/history.py PROGRAM`.

It shows the size of a change on disk, and times the page and the export of one sensor with two lengths of its history.
"""

import argparse
import statistics
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import records
from databases import KINDS
from installation import Installation
from records import Record
from table import figure, markdown

SENSORS = 200
REQUESTS = 3
POSTED_AT_ONCE = 500


def store(symphony: Installation, sensors: list[str], minutes: range) -> None:
    """Sends a new temperature for each sensor and minute."""

    def reading(sensor: str, minute: int) -> Record:
        return records.item(f"plant-{sensor}", f"Sensor {sensor}", {"temperature": 20 + minute % 97 / 10}, minute)

    symphony.post(records.bodies([reading(sensor, minute) for minute in minutes for sensor in sensors], POSTED_AT_ONCE))


def time_of(symphony: Installation, path: str, expected: bytes, count: int) -> str:
    """Returns the median time of a request whose response has a text at least `count` times."""
    times = []
    for _ in range(REQUESTS):
        began = time.perf_counter()
        response = symphony.request("GET", path)
        times.append(time.perf_counter() - began)
        assert response.count(expected) >= count, path
    return figure(statistics.median(times), "s")


def measure(symphony: Installation, changes: int) -> Iterator[tuple[str, str]]:
    """Yields descriptions with their figures."""
    store(symphony, [str(number) for number in range(SENSORS)], range(changes // 2 // SENSORS))
    yield "a change on disk", figure(symphony.database.size_of_table("changes_packed") / symphony.changes(), "bytes")

    for minutes in (range(changes // 10), range(changes // 10, changes)):
        store(symphony, ["boiler"], minutes)
        symphony.database.vacuum()

        count = minutes.stop
        page = time_of(symphony, "/app/items/plant-boiler", b"Lowest value", 1)
        yield f"the page of an item with {count:,} changes", page
        export = time_of(symphony, "/v1/export/changes.csv?item=plant-boiler", b"Sensor boiler", count)
        yield f"the export of {count:,} changes", export


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("symphony", type=Path, help="the program symphony")
    parser.add_argument("--changes", type=int, default=100_000, help="changes of the long history (default: 100000)")
    options = parser.parse_args()
    if options.changes < 2 * SENSORS:
        parser.error(f"--changes must be at least {2 * SENSORS}")

    columns = []
    for kind in KINDS:
        with ExitStack() as stack:
            columns.append(dict(measure(Installation(options.symphony.resolve(), kind, stack), options.changes)))
    rows = [[what, *(column[what] for column in columns)] for what in columns[0]]
    print(markdown([["what", *(kind.__name__ for kind in KINDS)], *rows]))


if __name__ == "__main__":
    main()
