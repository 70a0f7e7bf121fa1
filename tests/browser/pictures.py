"""Makes the pictures in docs/: `tests/browser/python tests/browser/pictures.py [SCENE...]`.

The scenes are tracker, watchlist, sensor, cluster and simulator; by default all.
It runs target/debug/symphony, or $SYMPHONY.
"""

import re
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path

from pages import track_reloads
from playwright.sync_api import Page, expect, sync_playwright
from processes import REPOSITORY, Dev, get, wait_for
from serving import Serve
from steering import choose_password
from waiting import DEADLINE, free_port
from watchlist import thirty_products

DOCS = REPOSITORY / "docs"
WINDOW = {"width": 1180, "height": 760}


class Demonstration(Dev):
    """`symphony dev` with its default settings, which give it two suppliers and changing prices."""

    def spawn(self, name: str, role: str, _settings: dict[str, object]) -> None:
        super().spawn(name, role, {})


def save(page: Page, name: str, *, whole: bool = False) -> None:
    page.screenshot(path=DOCS / name, full_page=whole, caret="initial")
    print(f"docs/{name}", flush=True)


def tracker(page: Page) -> None:
    """Follows docs/tracking.md to the preview of a product."""
    with Serve() as serve:
        shop = f"127.0.0.1:{free_port()}"
        product = f"http://{shop}/product/nordic-stoneware-mixing-bowl"
        serve.spawn("shop", "shop", {"shop.listen": shop})
        wait_for("the shop", lambda: get(product).ok)

        page.goto(serve.link)
        page.locator("input[type=password]").fill("a long password")
        page.get_by_role("button", name="Save and log in").click()
        page.get_by_label("Address of a product").fill(product)
        page.get_by_role("button", name="Read it", exact=True).click()
        expect(page.get_by_role("button", name="Track it")).to_be_visible()
        save(page, "add.png", whole=True)


def spread_over_weeks(database_file: Path, began_ms: int) -> None:
    """Stretches the products' histories, so that the seconds since `began_ms` become ten weeks."""
    now_ms = int(time.time() * 1000)
    factor = 70 * 24 * 3_600_000 // (now_ms - began_ms)

    def stretched(found: re.Match[str]) -> str:
        age_ms = now_ms - int(found[0])
        return str(now_ms - age_ms * factor) if age_ms > 0 else found[0]

    with closing(sqlite3.connect(database_file, timeout=DEADLINE)) as database, database:
        # The guard admits only the writes of the leader.
        database.execute("PRAGMA foreign_keys = ON")
        database.execute("INSERT INTO token (term, holder) SELECT term, holder FROM fence WHERE resource = 'leader'")
        for name, *columns in database.execute("SELECT name, summary, history FROM tracked_products").fetchall():
            texts = [re.sub(r'(?<=_ms":)\d{13}\b', stretched, text) for text in columns]
            database.execute("UPDATE tracked_products SET summary = ?, history = ? WHERE name = ?", [*texts, name])
        database.execute("DELETE FROM token")


def watchlist(page: Page) -> None:
    """Shows invented products after some changes of their prices."""
    track_reloads(page)
    began_ms = int(time.time() * 1000)
    with thirty_products(quiet_rounds=9) as tracked:
        spread_over_weeks(next(tracked.serve.folder.rglob("symphony.db")), began_ms)
        page.goto(tracked.serve.link)
        choose_password(page)
        page.wait_for_load_state("networkidle")
        save(page, "watchlist.png")
        page.get_by_role("link", name="Oak dining table").click()
        page.wait_for_load_state("networkidle")
        save(page, "product.png")


def sensor(page: Page) -> None:
    """Shows the chart at the end of docs/own-data.md."""
    with Dev() as dev:
        for hours, temperature in zip(range(6, 0, -1), [21, 22.5, 22, 28.5, 31.5, 33], strict=True):
            at_ms = int((time.time() - hours * 3600) * 1000)
            item = {"id": "plant-boiler", "site": "plant", "url": "", "title": "Boiler room", "scraped_at_ms": at_ms}
            dev.store(f"boiler-{hours}", fields={"temperature": temperature}, **item)

        page.goto(f"{dev.manager}/app/items/plant-boiler")
        page.locator("section:has(.chart)").screenshot(path=DOCS / "sensor.png")
        print("docs/sensor.png", flush=True)


def cluster(page: Page) -> None:
    """Shows the demonstration after its first changes of prices, and after a failover."""
    with Demonstration() as dev:
        output = dev.folder / "dev.log"
        wait_for("the second run", lambda: "run 2 over" in output.read_text(), seconds=3 * DEADLINE)
        wait_for("changed prices", lambda: len(get(f"{dev.manager}/v1/changes?kind=changed").json()["rows"]) >= 10)

        page.goto(f"{dev.manager}/app/pipeline")
        save(page, "pipeline.png", whole=True)
        page.goto(f"{dev.manager}/app/compare")
        save(page, "compare.png", whole=True)

        former = dev.leader()["node"]
        page.goto(f"{dev.manager}/app/cluster")
        page.get_by_role("button", name="Stop the leader").click()
        wait_for("another leader", lambda: dev.leader()["node"] != former)
        page.get_by_role("button", name="Start").click()
        expect(page.get_by_role("button", name="Start")).to_have_count(0)
        # The timeline is to show the new term as a bar of some length.
        page.wait_for_timeout(10_000)
        save(page, "cluster.png", whole=True)


def simulator(_page: Page) -> None:
    """Takes the picture from the simulator's test, which builds the firmware for WebAssembly."""
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([sys.executable, "tests/firmware/simulator.py", folder], cwd=REPOSITORY, check=True)
        shutil.copyfile(Path(folder, "desktop.png"), DOCS / "simulator.png")
    print("docs/simulator.png")


def main() -> None:
    scenes = {"tracker": tracker, "watchlist": watchlist, "sensor": sensor, "cluster": cluster, "simulator": simulator}
    expect.set_options(timeout=DEADLINE * 1000)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--disable-gpu"])
        for name in sys.argv[1:] or scenes:
            with browser.new_page(viewport=WINDOW, reduced_motion="reduce") as page:
                page.set_default_timeout(DEADLINE * 1000)
                scenes[name](page)


if __name__ == "__main__":
    main()
