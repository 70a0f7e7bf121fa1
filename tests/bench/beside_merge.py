#!/usr/bin/env -S python3 -B
"""Times price lists in Symphony beside a plain merge of the same files, on PostgreSQL and on SQLite.

The plain merge loads a file into a staging table, and then updates one table of articles and one of their history. It
has no search, no sorted pages and no alerts, so it is a floor. Symphony's time counts from the stored file to the last
commit.
"""

import argparse
import csv
import json
import random
import sqlite3
import subprocess
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import ExitStack, closing
from dataclasses import astuple, dataclass, fields, replace
from datetime import datetime
from pathlib import Path

from postgres_server import postgres_url
from processes import folder_on_disk, start
from table import Row, figure, markdown
from waiting import wait_for

SETTINGS = """
log = { format = "json", filter = "warn,symphony_web::prices::leader::price_lists=info" }
shop.products = 1
scraper.every = "1d"
# The leader must stay while both processors are busy.
node = { election_timeout_min = "4s", election_timeout_max = "6s" }
feeds = [{ name = "supplier", path = "*.csv", currency = "EUR" }]
"""

COLUMNS = "sku TEXT, gtin TEXT, name TEXT, brand TEXT, category TEXT, price NUMERIC, stock INTEGER"

SCHEMA = f"""
CREATE TABLE articles ({COLUMNS}, is_gone BOOLEAN NOT NULL DEFAULT false, PRIMARY KEY (sku));
CREATE TABLE history (id $SERIAL PRIMARY KEY, sku TEXT NOT NULL, at TIMESTAMP DEFAULT CURRENT_TIMESTAMP,
    old_price NUMERIC, price NUMERIC, old_stock INTEGER, stock INTEGER);
CREATE INDEX history_by_article ON history (sku, id)"""

STAGE = f"CREATE TEMPORARY TABLE listed ({COLUMNS})"

MERGE = """
CREATE TEMPORARY TABLE differing AS
    SELECT listed.*, articles.price AS old_price, articles.stock AS old_stock FROM listed LEFT JOIN articles USING (sku)
    WHERE (listed.gtin, listed.name, listed.brand, listed.category, listed.price, listed.stock, false) IS DISTINCT FROM
        (articles.gtin, articles.name, articles.brand, articles.category, articles.price, articles.stock, is_gone);
INSERT INTO history (sku, old_price, price, old_stock, stock)
    SELECT sku, old_price, price, old_stock, stock FROM differing;
INSERT INTO articles
    SELECT sku, gtin, name, brand, category, price, stock, false FROM differing WHERE old_price IS NULL;
UPDATE articles SET (gtin, name, brand, category, price, stock, is_gone) =
    (differing.gtin, differing.name, differing.brand, differing.category, differing.price, differing.stock, false)
    FROM differing WHERE articles.sku = differing.sku AND old_price IS NOT NULL;
UPDATE articles SET is_gone = true
    WHERE NOT is_gone AND sku IN (SELECT sku FROM articles EXCEPT SELECT sku FROM listed)"""


@dataclass(frozen=True)
class Article:
    sku: str
    gtin: str
    name: str
    brand: str
    category: str
    price: str
    stock: int


def catalogue(rows: int) -> list[Article]:
    """Returns articles whose names have a few hundred brands, and some thousand other words."""
    chance = random.Random(7)

    def word() -> str:
        syllables = (chance.choice("bdfgklmnprstvz") + chance.choice("aeiou") for _ in range(chance.randint(2, 4)))
        return "".join(syllables).title()

    brands, categories, words = ([word() for _ in range(count)] for count in (300, 80, 4000))

    def article(number: int) -> Article:
        digits = f"952{number * 7919 % 10**9:09}"
        check_digit = -sum(int(digit) * weight for digit, weight in zip(digits, [1, 3] * 6, strict=True)) % 10
        brand = chance.choice(brands)
        name = " ".join([brand, *chance.sample(words, 3), f"{chance.randint(2, 400)} mm"])
        price = f"{10 ** chance.uniform(0.3, 3):.2f}"
        stock = chance.randint(0, 200)
        return Article(f"S-{number:07}", f"{digits}{check_digit}", name, brand, chance.choice(categories), price, stock)

    return [article(number) for number in range(rows)]


def versions(rows: int) -> Iterator[tuple[str, list[Article]]]:
    """Yields the lists of a supplier with their descriptions. Each one differs from the one before."""
    articles = catalogue(rows)
    yield "the first list", articles
    for what, every in [("one price changes", rows), ("5 % of the prices change", 20), ("all prices change", 1)]:
        articles = articles.copy()
        for place in range(0, rows, every):
            factor = 0.95 if place // every % 2 else 1.05
            articles[place] = replace(articles[place], price=f"{float(articles[place].price) * factor:.2f}")
        yield what, articles


class Database(ABC):
    """Holds the tables of Symphony, and apart from them those of the plain merge."""

    options: list[str]

    @abstractmethod
    def merge(self, path: Path) -> None:
        """Runs the plain merge of a file in one transaction."""

    @abstractmethod
    def number(self, query: str, is_plain: bool = False) -> int:
        """Returns the result of a query of Symphony's tables, or of the plain ones."""

    @abstractmethod
    def settle(self) -> None:
        """Does the work that the database would do between two lists."""


class PostgreSQL(Database):
    def __init__(self, _folder: Path, stack: ExitStack) -> None:
        self.url = stack.enter_context(postgres_url())
        self.plain_url = self.url.rpartition("/")[0] + "/plain"
        self.options = ["--use", "database", f"--set=database.url={self.url}"]
        self.run(self.url, "CREATE DATABASE plain")
        self.run(self.plain_url, SCHEMA.replace("$SERIAL", "BIGSERIAL"))

    def run(self, url: str, script: str) -> str:
        return subprocess.check_output(["psql", "-XAtq", "--set=ON_ERROR_STOP=1", url], input=script, text=True)

    def merge(self, path: Path) -> None:
        settings = "SET work_mem = '64MB'; SET temp_buffers = '64MB'; SET jit = off"
        load = f"\\copy listed FROM '{path}' CSV HEADER"
        self.run(self.plain_url, f"{settings}; BEGIN; {STAGE};\n{load}\n{MERGE}; COMMIT")

    def number(self, query: str, is_plain: bool = False) -> int:
        return int(self.run(self.plain_url if is_plain else self.url, query))

    def settle(self) -> None:
        for url in (self.url, self.plain_url):
            self.run(url, "VACUUM ANALYZE; CHECKPOINT")


class SQLite(Database):
    def __init__(self, folder: Path, _stack: ExitStack) -> None:
        self.path = folder / "data/symphony.db"
        self.plain_path = folder / "plain.db"
        self.options = []
        with closing(sqlite3.connect(self.plain_path)) as connection:
            connection.executescript("PRAGMA journal_mode = WAL;" + SCHEMA.replace("$SERIAL", "INTEGER"))

    def merge(self, path: Path) -> None:
        with closing(sqlite3.connect(self.plain_path)) as connection, path.open(newline="") as file:
            connection.executescript(f"PRAGMA temp_store = MEMORY; PRAGMA cache_size = -65536; {STAGE}")
            rows = csv.reader(file)
            places = ", ".join("?" for _ in next(rows))
            connection.executemany(f"INSERT INTO listed VALUES ({places})", rows)
            for statement in MERGE.replace("IS DISTINCT FROM", "IS NOT").split(";"):
                connection.execute(statement)
            connection.commit()

    def number(self, query: str, is_plain: bool = False) -> int:
        with closing(sqlite3.connect(self.plain_path if is_plain else self.path, timeout=60)) as connection:
            return connection.execute(query).fetchone()[0]

    def settle(self) -> None:
        pass


def measure(program: Path, kind: type[PostgreSQL | SQLite], rows: int, stack: ExitStack) -> Iterator[Row]:
    folder = folder_on_disk(stack)
    database = kind(folder, stack)
    (folder / "symphony.toml").write_text(SETTINGS)
    start(stack, folder, program, "dev", "--config=symphony.toml", "--data=data", *database.options)
    wait_for("the start", (folder / "data/manager-url").exists)

    for count, (what, articles) in enumerate(versions(rows), start=1):
        path = folder / f"{count}.csv"
        with path.open("w", newline="") as file:
            csv.writer(file).writerows([[field.name for field in fields(Article)], *map(astuple, articles)])

        database.settle()
        began = time.monotonic()
        database.merge(path)
        plain_seconds = time.monotonic() - began

        database.settle()
        path.rename(folder / "data/ftp" / path.name)
        stored_at = wait_until_read(folder / "output.log", count)
        seconds = stored_at - database.number("SELECT MAX(arrived_at_ms) FROM price_lists") / 1000

        changes = database.number("SELECT COUNT(*) FROM changes WHERE site = 'supplier'")
        assert changes == database.number("SELECT COUNT(*) FROM history", is_plain=True), f"{what}: {changes} changes"
        yield [kind.__name__, what, figure(seconds, "s"), figure(plain_seconds, "s"), f"{seconds / plain_seconds:.1f}"]


def wait_until_read(log: Path, count: int) -> float:
    """Returns the Unix time at which Symphony has finished this many lists."""

    def lines() -> list[str]:
        return [line for line in log.read_text().splitlines() if "price list read" in line]

    wait_for("a list", lambda: len(lines()) == count, seconds=3600)
    return datetime.fromisoformat(json.loads(lines()[-1])["timestamp"]).timestamp()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("symphony", type=Path, help="the program symphony")
    parser.add_argument("--rows", type=int, default=100_000, help="rows of each list (default: 100000)")
    options = parser.parse_args()
    table: list[Row] = [["database", f"{options.rows:,} rows", "Symphony", "plain merge", "ratio"]]
    for kind in (PostgreSQL, SQLite):
        with ExitStack() as stack:
            table += measure(options.symphony.resolve(), kind, options.rows, stack)
    print(markdown(table))


if __name__ == "__main__":
    main()
