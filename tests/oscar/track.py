"""Tracks a shop on django-oscar with target/debug/symphony, or $SYMPHONY, which is given nothing but its address."""

import json
import os
import re
import subprocess
import tempfile
import urllib.request
from pathlib import Path

import shop
from waiting import DEADLINE, wait_for

PROGRAM = os.environ.get("SYMPHONY", Path(__file__).resolve().parents[2] / "target/debug/symphony")
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))

# Titles, each with its price and the number in stock. Each product recommends the one before it.
PRODUCTS = {
    "Oak table": ("1249.00", 3),
    "Pine shelf": ("89.90", 12),
    "Wool rug": ("240.00", 0),
    "Desk lamp": ("34.50", 1),
    "Glass vase": ("18.00", 0),
    "Cork coaster": ("0.99", 400),
    "Wall clock": ("45.00", 7),
}
VARIANTS = {
    "Linen shirt": {"Linen shirt, small": ("39.00", 4), "Linen shirt, large": ("42.00", 2)},
    "Tea tin": {"Tea tin, 100 g": ("6.50", 9), "Tea tin, 250 g": ("14.00", 5), "Tea tin, 500 g": ("25.00", 1)},
}
# What then changes, and the alert that it must cause.
CHANGES = {
    "Oak table": (("999.00", 3), "price_fell"),
    "Pine shelf": (("29.90", 12), "price_fell"),
    "Tea tin, 100 g": (("5.00", 9), "price_fell"),
    "Tea tin, 250 g": (("14.00", 0), "out_of_stock"),
    "Wool rug": (("240.00", 6), "back_in_stock"),
    "Desk lamp": (("34.50", 0), "out_of_stock"),
    "Wall clock": (("49.00", 2), None),
    "Cork coaster": (("0.99", 10), None),
}
SETTINGS = """
[[scraper.sites]]
name = "oscar"
start = ["{shop}/"]
every = "2s"

[[alerts]]
webhook = "{webhook}/"
price_fell = 10
back_in_stock = true
out_of_stock = true
gone = true
"""


def fill():
    """Adds the products. Returns them, and their offers, by title."""
    products = {title: shop.add(title, "Home > Furniture") for title in PRODUCTS}
    ring = list(products.values())
    for index, product in enumerate(ring):
        product.recommended_products.add(ring[index - 1])
    offers = dict(PRODUCTS)
    for title, variants in VARIANTS.items():
        parent = shop.add(title, "Gifts", structure="parent")
        products |= {variant: shop.add(variant, None, parent) for variant in variants}
        offers |= variants
    for title, offer in offers.items():
        shop.offer(products[title], *offer)
    shop.index()
    return products, offers


def rows_at(url):
    with DIRECT.open(f"{url}?limit=200", timeout=DEADLINE) as answer:
        return json.load(answer)["rows"]


def stored(manager):
    """Returns title, price and stock of every item."""
    items = rows_at(f"{manager}/v1/items")
    price = "{amount} {currency}".format_map
    fields = [(item["title"], item["fields"]) for item in items]
    return [(title, price(it["price"]) if "price" in it else "", it.get("availability", "")) for title, it in fields]


def expect(what, found, expected):
    """Waits until `found` returns the expected rows, and no others."""
    try:
        wait_for(what, lambda: sorted(found()) == sorted(expected), despite=[OSError])
    except AssertionError:
        rows = found()
        missing, wrong = sorted(set(expected) - set(rows)), sorted(set(rows) - set(expected))
        raise AssertionError(f"{what}: {len(rows)} of {len(expected)}\nmissing: {missing}\nwrong: {wrong}") from None
    print(f"{what}: all {len(expected)} are right")


def check(products, offers, log, alerts):
    manager = wait_for("the addresses", lambda: re.search(r"Open (\S+)/app/cluster", log.read_text()))[1]

    def expect_items(what):
        stock = {True: "in_stock", False: "out_of_stock"}
        # The page of a parent is an item too. It shows the offer of its latest variant.
        parents = {title: offers[list(variants)[-1]] for title, variants in VARIANTS.items()}
        rows = [(title, f"{price} GBP", stock[count > 0]) for title, (price, count) in (offers | parents).items()]
        expect(what, lambda: stored(manager), rows)

    def wait_for_a_whole_run():
        runs = log.read_text().count(" over: ")
        wait_for("two ends of runs", lambda: log.read_text().count(" over: ") >= runs + 2)

    expect_items("prices, stock and variants")
    wait_for_a_whole_run()
    assert not alerts, alerts
    changed = [row for row in rows_at(f"{manager}/v1/changes") if row["kind"] != "new"]
    assert not changed, changed
    for title, (offer, _) in CHANGES.items():
        offers[title] = offer
        shop.offer(products[title], *offer)
    expect_items("the same after changes")
    wait_for_a_whole_run()
    expect("alerts", lambda: list(alerts.values()), [(title, event) for title, (_, event) in CHANGES.items() if event])


def main():
    alerts = {}

    def webhook(request, respond):
        for alert in json.loads(request["wsgi.input"].read(int(request["CONTENT_LENGTH"])))["alerts"]:
            alerts[alert["change"]["id"]] = (alert["change"]["title"], *alert["events"])
        respond("200 OK", [])
        return []

    with tempfile.TemporaryDirectory() as name:
        folder, log = Path(name), Path(name, "dev.log")
        address = shop.start(folder)
        (folder / "symphony.toml").write_text(SETTINGS.format(shop=address, webhook=shop.serve(webhook)))
        products, offers = fill()
        # The shop makes each thumbnail at its first use, under several names if requests come together.
        DIRECT.open(address + products["Oak table"].get_absolute_url(), timeout=DEADLINE).close()
        with log.open("w") as output:
            dev = subprocess.Popen([PROGRAM, "dev"], cwd=folder, env={}, stdout=output, stderr=output)
        try:
            check(products, offers, log, alerts)
        except AssertionError:
            print(*log.read_text().splitlines()[-20:], sep="\n")
            raise
        finally:
            dev.kill()
            dev.wait()


if __name__ == "__main__":
    main()
