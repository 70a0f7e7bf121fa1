"""The watchlist with 30 products in Chromium: `tests/browser/python tests/browser/watchlist.py`.

With $SCREENSHOTS, pictures of its pages are saved in that folder.
"""

import json
import random
from contextlib import contextmanager
from html import escape
from quopri import decodestring
from urllib.parse import urlsplit
from urllib.request import ProxyHandler, Request, build_opener

import pages
from pages import NARROW, inspect, mail_server, window
from playwright.sync_api import expect
from processes import wait_for
from serving import HOSTILE, Quiet, Serve, serving
from steering import REFUSALS, choose_password, fill, press, read, visit
from waiting import free_port

SHOPS = ["nordhaus.example", "casa-bella.example", "woodworks.example"]
COLOURS = {"Oak": "#c19a5b", "Walnut": "#6b4630", "Steel": "#7d8a96", "Teal": "#2a8c8c", "Coral": "#e0705c"}
SHAPES = {
    "dining table": "M6 22h52v6h-6v24h-5V28H17v24h-5V28H6z",
    "floor lamp": "M24 6h16l7 20H34v27h9v4H21v-4h9V26H17z",
    "chair": "M18 6h5v27h24v25h-5V39H23v19h-5z",
    "vase": "M25 8h14l-2 12q18 18 3 37H24Q9 38 27 20z",
    "bookshelf": "M14 6h4v10h28V6h4v52h-4v-8H18v8h-4zM18 20v11h28V20zM18 35v11h28V35z",
    "serving bowl": "M7 24h50q-2 18-16 22v4H23v-4Q9 42 7 24z",
}


class Shops(Quiet):
    """The proxy of the scraper. It answers for all shops by itself, with `server.products`."""

    def do_GET(self):
        product = self.server.products.get(self.path.removesuffix(".svg"), {"status": 404})
        if "status" in product:
            return self.answer(product["status"], [], b"")
        if self.path.endswith(".svg"):
            picture = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 64 64">{product["shape"]}</svg>'
            return self.answer(200, [("Content-Type", "image/svg+xml")], picture.encode())

        offer = {"@type": "Offer", "price": f"{product['price']:.2f}", "priceCurrency": product.get("currency", "EUR")}
        offer["availability"] = product.get("stock", "InStock")
        data = {"@type": "Product", "name": product["name"], "brand": "Acme", "mpn": product["mpn"], "offers": offer}
        data = json.dumps(data | {"image": f"{self.path}.svg"}).replace("<", "\\u003c")
        page = f'<h1>{escape(product["name"])}</h1><script type="application/ld+json">{data}</script>'
        self.answer(200, [("Content-Type", "text/html; charset=utf-8")], page.encode())


class Tracker:
    """Calls the API of `serve`."""

    def __init__(self, serve, products):
        self.serve = serve
        self.products = products

    def api(self, path, body=None, method=None):
        token = (self.serve.folder / "symphony-data/api.token").read_text().strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        request = Request(f"{self.serve.url}/v1/{path}", body and json.dumps(body).encode(), headers, method=method)
        with build_opener(ProxyHandler({})).open(request) as response:
            return json.loads(response.read() or "null")

    def settled(self):
        wait_for("the checks", lambda: not any(row["is_check_pending"] for row in self.api("watchlist")["rows"]))
        return self.api("watchlist")["rows"]

    def check(self):
        self.api("watchlist/actions", {"action": "check", "products": [row["name"] for row in self.settled()]})
        self.settled()


def catalogue():
    products = {}
    for number in range(30):
        # The last two are the first two at another shop.
        model = number % 28
        colour = list(COLOURS)[model % 5]
        kind = list(SHAPES)[model % 6]
        url = f"http://{SHOPS[number % 3]}/p/{colour}-{kind}".lower().replace(" ", "-")
        shape = f'<path fill="{COLOURS[colour]}" fill-rule="evenodd" d="{SHAPES[kind]}"/>'
        usual = [449, 129, 89, 39, 219, 29][model % 6] + number // 6 * 5
        products[url] = {"name": f"{colour} {kind}", "mpn": f"AC-{model + 101}", "shape": shape}
        products[url] |= {"usual": usual, "price": usual}
    return products


@contextmanager
def thirty_products(quiet_rounds=0):
    """Yields a tracker with four deals, two products near their target, and four problems."""
    products = catalogue()
    port = free_port()
    with Serve() as serve, serving(Shops, products=products) as shops, mail_server(f"127.0.0.1:{port}") as mailbox:
        mailbox.is_open = True
        tracker = Tracker(serve, list(products.values()))
        mail = {"host": "127.0.0.1", "port": port, "encryption": "none", "to": ["me@localhost"]}
        tracker.api("settings/mail", mail, "PUT")
        sites = []
        for number, (url, product) in enumerate(products.items()):
            site = {"start": [url], "products_only": True, "proxy": shops.url, "delay": "0s", "every": "1h"}
            site["tags"] = [] if number % 4 else ["new flat"]
            target = round(product["usual"] * (0.95 if number in (4, 5) else 0.8))
            rule = {"target": f"{target} EUR"} if number < 12 else {"any_fall": True}
            sites.append({"site": site, "rule": rule | {"per_product": True}})
        assert not tracker.api("imports", {"sites": sites})["left_out"]
        tracker.settled()

        dice = random.Random(1)
        for left in reversed(range(quiet_rounds)):
            for product in tracker.products[:10]:
                factor = dice.choice([0.88, 1, 1, 1.06] if left > 1 else [1, 0.93][left : left + 1])
                product["price"] = round(product["usual"] * factor)
            tracker.check()

        for product, factor in zip(tracker.products, [0.75, 0.79, 0.9, 0.94]):
            product["price"] = round(product["usual"] * factor)
        events = [{"status": 404}, {"status": 403}, {"currency": "USD"}, {"name": "Gift card"}, {"stock": "OutOfStock"}]
        for product, event in zip(tracker.products[6:], events):
            product |= event
        tracker.check()
        tracker.check()
        yield tracker


def test_the_watchlist_tells_deals_targets_and_problems(browser):
    with thirty_products() as tracker, window(browser, tracker.serve.link, NARROW, tolerated=REFUSALS) as page:
        url = tracker.serve.url
        choose_password(page)
        expect(page.locator(".parts a")).to_have_text(["All 30", "Deals 4", "Near target 2", "Problems 4"])
        expect(page.locator("tbody tr")).to_have_count(28)
        expect(page.locator("tbody tr").nth(3)).to_be_in_viewport(ratio=1)
        expect(page.locator("img.thumbnail").first).not_to_have_js_property("naturalWidth", 0)
        inspect(page, "watchlist")

        page.get_by_role("link", name="Oak dining table").click()
        expect(page.locator(".keys .target")).to_have_text("Target €359.00")
        expect(page.locator(".keys .usual")).to_contain_text("Usual €")
        inspect(page, "product")
        product = urlsplit(page.url).path
        fill(page, {"the price is at most": "$300", "Your own title": HOSTILE})
        press(page, "Save")
        expect(page.get_by_role("alert")).to_contain_text("in EUR")
        fill(page, {"the price is at most": "300,- €"})
        press(page, "Save")
        visit(page, f"{url}/app/add")
        read(page, f"Look: https://www.{SHOPS[0]}/p/oak-dining-table/?utm_source=app.")
        expect(page.locator("h1")).to_have_text(HOSTILE)
        expect(page.locator(".keys .target")).to_have_text("Target €300.00")

        for path in ["/app/", product, "/app/changes", "/app/compare", "/app/problems", "/app/items"]:
            visit(page, url + path)
            assert ".example-" not in page.locator("body").text_content(), f"{path} shows a generated name"
            assert page.locator("img[onerror]").count() == 0

        login = {"storage_state": page.context.storage_state(), "java_script_enabled": False}
        with window(browser, f"{url}/app/watchlist?show=problems", NARROW, **login) as plain:
            mend_the_problems(plain, url)
            plain.get_by_label("Sort").select_option(label="Highest price")
            press(plain, "Show")
            expect(plain.locator("td.cost").first).to_have_text("€469.00")


def test_a_product_keeps_its_history_under_a_new_title_and_at_a_new_address(browser):
    products = dict(list(catalogue().items())[:7:3])
    port = free_port()
    with Serve() as serve, serving(Shops, products=products) as shops, mail_server(f"127.0.0.1:{port}") as mailbox:
        mailbox.is_open = True
        tracker = Tracker(serve, list(products.values()))
        mail = {"host": "127.0.0.1", "port": port, "encryption": "none", "to": ["me@localhost"]}
        tracker.api("settings/mail", mail, "PUT")
        site = {"products_only": True, "proxy": shops.url, "delay": "0s", "every": "1h"}
        rules = {url: {"target": f"{it['usual'] - 10} EUR", "per_product": True} for url, it in products.items()}
        tracker.api("imports", {"sites": [{"site": site | {"start": [url]}, "rule": rules[url]} for url in products]})
        tracker.settled()

        def wait_for_mail(text):
            wait_for(f"a mail with {text}", lambda: text.encode() in decodestring(mailbox.received))

        for product in tracker.products:
            product |= {"name": f"Mellandagsrea: {product['name']}", "price": round(product["usual"] * 0.6)}
        tracker.check()
        for product in tracker.products:
            wait_for_mail(f"€{product['price']}.00")
        assert mailbox.received.count(b"Message-ID") == 1

        with window(browser, serve.link, NARROW, tolerated=REFUSALS, java_script_enabled=False) as page:
            choose_password(page)
            page.get_by_role("link", name="Oak dining table").click()
            expect(page.locator("#problem")).to_contain_text("“Mellandagsrea: Oak dining table” at €269.00")
            mailbox.received = b""
            press(page, "This is the same product")
            expect(page.locator(".now")).to_contain_text("was €449.00")
            wait_for_mail("€269")

            old, taken, _ = products
            new = "http://other.example/table"
            products[new] = products.pop(old) | {"name": "Table Oslo", "price": 250}
            for address in [taken, f"Look: {new}?utm_source=app"]:
                page.get_by_text("Has the product moved?").click()
                fill(page, {"New address": address})
                press(page, "This is its new address")
                expect(page.get_by_role("alert")).to_have_count(1 if address == taken else 0)
            expect(page.locator(".now")).to_contain_text("€269.00 last known")
            press(page, "This is the same product")
            expect(page.locator("h1")).to_have_text("Table Oslo")
            wait_for_mail("€250")

            [row] = tracker.api("watchlist?shop=other.example")["rows"]
            steps = tracker.api(f"watchlist/{row['name']}/prices")["steps"]
            assert [step["price"]["amount"] for step in steps] == ["449.00", "269.00", "250.00"]
            assert (row["url"], row["health"], float(row["alert"]["target"]["amount"])) == (new, "current", 439)


def mend_the_problems(page, url):
    page.get_by_role("link", name="Coral vase").click()
    expect(page.locator("#problem")).to_contain_text("Gift card")
    press(page, "Track the successor instead")
    expect(page.locator("h1")).to_have_text("Gift card")

    for query, action in [("show=problems", "Add tag"), ("tag=broken", "Pause"), ("tag=broken", "Remove")]:
        visit(page, f"{url}/app/watchlist?{query}")
        expect(page.locator("tbody .badge", has_text="Paused")).to_have_count(3 if action == "Remove" else 0)
        if action == "Pause":
            page.get_by_role("link", name="Select all").click()
        else:
            for checkbox in page.get_by_role("checkbox").all():
                checkbox.press("Space")
        page.get_by_label("Tag for the chosen").fill("broken")
        press(page, action)
    press(page, "Remove")
    visit(page, url)
    expect(page.locator(".parts a")).to_have_text(["All 27", "Deals 4", "Near target 2", "Problems 0"])


if __name__ == "__main__":
    pages.main(globals())
