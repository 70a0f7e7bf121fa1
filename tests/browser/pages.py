"""The web pages in Chromium: `tests/browser/python tests/browser/pages.py [PART OF A TEST'S NAME...]`.

$LEADER_WITHIN is the time in which a page must show a new leader, 2 s by default. With $SCREENSHOTS, pictures of all pages
are saved in that folder.
"""

import hashlib
import hmac
import io
import os
import re
import shutil
import signal
import sqlite3
import sys
import time
from contextlib import closing, contextmanager
from datetime import datetime

import openpyxl
from aiosmtpd.controller import Controller
from axe_playwright_python.sync_playwright import Axe
from openpyxl.utils.escape import unescape
from playwright.sync_api import Browser, expect, sync_playwright

from processes import DEADLINE, Dev, Roles, get, post, wait_for

LEADER_WITHIN = float(os.environ.get("LEADER_WITHIN", 2))
WIDE, NARROW = {"width": 1180, "height": 760}, {"width": 360, "height": 740}
WCAG_AA = {"runOnly": ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"], "resultTypes": ["violations"]}


def test_the_buttons_of_dev_stop_the_leader_and_the_page_shows_the_next(browser):
    with Dev() as dev:
        for name, viewport in [("wide", WIDE), ("narrow", NARROW)]:
            server = dev.manager if viewport == WIDE else dev.leader()["url"]
            with window(browser, f"{server}/app/cluster", viewport=viewport) as page:
                expect(page.locator("#connection")).to_have_text("Live")
                old = dev.leader()["node"]
                tab_to(page, f"Stop node {old}")
                with failover(page, old, f"stopped in a {name} window"):
                    page.keyboard.press("Enter")
                expect(page.locator(f"#node-{old} .badge")).to_have_text("stopped")
                expect(page.locator(".members .good .figures")).to_contain_text(re.compile(r"Lease\d+ ms"))
                expect(page.locator(".members .plain .figures")).to_contain_text(re.compile(r"Round trip[\d.]+ ms"))
                expect(page.locator(".periods .bad").first).to_contain_text(re.compile(r"No leader[\d.]+ m?s.*Node \d \w+"))
                if viewport == NARROW:
                    rows = {link.bounding_box()["y"] for link in page.locator("header nav a:visible").all()}
                    assert len(rows) == 1, f"the menu has several rows: {rows}"
                    inspect(page, "cluster")
                # The button has kept the focus through all updates.
                expect(page.locator(":focus")).to_have_text(f"Start node {old}")
                page.keyboard.press("Enter")
                expect(page.locator(".members .bad")).to_have_count(0)

        with window(browser, f"{dev.manager}/app/cluster", tolerated="status of 409") as page:
            assert post(page.locator("form").first.get_attribute("action"), data={"csrf": "00"}).status_code == 403
            for stopped in (1, 2):
                stop_the_leader(page, stopped)
            expect(page.locator(".summary")).to_contain_text("needs 2 of 3 votes")
            page.reload()
            expect(page.locator(".periods li").first).to_contain_text("No leader")
            expect(page.get_by_role("button", name="Stop node")).to_be_disabled()
            inspect(page, "no-leader")
            page.get_by_role("button", name="Start node").first.click()
            expect(page.locator("#leader")).to_have_text(re.compile("leads$"))


def test_a_page_outlives_a_node_that_is_killed_or_frozen(browser):
    with Roles() as roles:
        old = roles.leader()
        # Chromium itself logs the broken connection.
        with window(browser, f"{old['url']}/app/cluster", tolerated="net::ERR_") as page:
            expect(page.locator("#connection")).to_have_text("Live")
            expect(page.locator(".members .bad, button")).to_have_count(0)
            with failover(page, old["node"], "killed"):
                roles.kill(old["node"])
            expect(page.locator("#connection")).to_have_text("Live, through the manager")
            expect(page.locator("#timeline")).to_contain_text("was silent for")
            expect(page.locator(f"#node-{old['node']} .alarm")).to_contain_text("No answer")
            expect(page.get_by_role("link", name="Files", include_hidden=True)).to_have_attribute("href", f"{roles.manager}/app/files")

            roles.start(old["node"])
            expect(page.locator(".members .bad, .alarm")).to_have_count(0)
            frozen = roles.leader()["node"]
            with failover(page, frozen, "frozen"):
                freeze(roles, frozen)

            with get(f"{roles.manager}/app/cluster/events", headers={"Origin": "http://evil.example"}, stream=True) as events:
                assert "Access-Control-Allow-Origin" not in events.headers
            roles.kill(old["node"])
            roles.kill("manager")
            expect(page.locator("#connection")).to_contain_text("Not live since")


def test_pages_show_the_work_of_dev(browser):
    with Dev() as dev, window(browser, f"{dev.manager}/app/pipeline") as page:
        for stage in ["site", "scraper", "queue", "manager", "leader", "database", "files", "mails"]:
            expect(page.locator(f"#{stage} .rate b")).to_have_text(re.compile("^[1-9]"))
        expect(page.locator(".backlog b")).to_have_text(["0"] * 6)
        expect(page.locator(".summary h2")).to_have_text("All stages work")
        inspect(page, "pipeline")

        activate(page, "Items")
        inspect(page, "items")
        page.locator(".title > a").first.click()
        expect(page.locator(".steps b")).to_have_text(["Scraped", "Queued", "Delivered", "Stored", "Filed"])
        reload_until(page, ".steps .done time", 5)
        inspect(page, "item")

        for hours, amount in [(9, "20.00"), (6, "10.00"), (5, "10.00"), (2, "15.00")]:
            at_ms = int(time.time() - hours * 3600) * 1000
            dev.store(str(hours), scraped_at_ms=at_ms, fields={"price": {"amount": amount, "currency": "EUR"}})
        page.goto(f"{dev.manager}/app/items/1")
        assert [point.get_attribute("cy") for point in page.locator("circle").all()] == ["0.00%", "100.00%", "50.00%"]
        expect(page.locator(".scale span")).to_have_text(["€20", "€15", "€10"])
        screenshot(page, "prices")

        activate(page, "Changes")
        inspect(page, "changes")
        for name in ["Sites", "Files"]:
            activate_under_more(page, name)
            inspect(page, name.lower())
        expect(page.locator(".title")).to_have_count(0)
        activate(page, "Reports of runs")
        expect(page.locator(".title > a").first).to_contain_text("shop-")
        inspect(page, "reports")

        activate_under_more(page, "API")
        tab_to(page, "POST/v1/items")
        page.keyboard.press("Enter")
        expect(page.locator("details[open]")).to_contain_text("which is the idempotency key")
        inspect(page, "api")


def test_an_alert_is_set_on_the_page_of_an_item_through_the_manager(browser: Browser) -> None:
    for route in ["redirect", "proxy"]:
        with Roles(route=route) as roles, mail_server(roles.address["mail"]) as mailbox:
            mailbox.is_open = True
            roles.store("first", fields={"price": {"amount": "249", "currency": "EUR"}})
            follower = next(url for url in roles.nodes.values() if url != roles.leader()["url"])
            with window(browser, f"{follower}/app/items/1", tolerated="status of 403") as page:
                activate(page, "Open this item at the leader")
                expect(page.get_by_role("link", name="Log in to set an alert")).to_be_visible()

                page.goto(f"{roles.manager}/app/items/1")
                activate(page, "Log in to set an alert")
                for token in ["a guess", roles.token]:
                    page.get_by_label("API token").fill(token)
                    activate(page, "Log in")
                page.get_by_label("Tell me when the price is below").fill("199,99")
                page.get_by_label("Mail address").fill("buyer@localhost")
                activate(page, "Set alert")
                expect(page.locator("#alerts li")).to_contain_text("buyer@localhost when the price falls below €199.99")

                roles.store("second", scraped_at_ms=2, fields={"price": {"amount": "199", "currency": "EUR"}})
                wait_for("the alert", lambda: b"To: buyer@localhost" in mailbox.received)
                page.reload()
                expect(page.locator("#alerts li")).to_contain_text("below the limit already")
                if route == "proxy":
                    inspect(page, "alerts")
                activate(page, "Remove the alert")
                expect(page.locator("#alerts li")).to_have_count(0)
                for target in ["//example.org/app/", "https://example.org", "/app/\\example.org"]:
                    answer = post(f"{roles.manager if route == 'proxy' else follower}/app/login", data={"token": roles.token, "next": target})
                    assert answer.headers["Location"] == "/app/problems", target


def test_a_spreadsheet_gets_the_values_of_an_export(browser: Browser) -> None:
    long = "".join(f"{number} 😀<&>\n" for number in range(9000))
    fields = {"price": {"amount": "12.30", "currency": "EUR"}, "gtin": "0012", "large": 2**60, "long": long, "odd": "\x01_x0041_"}
    with Roles() as roles:
        roles.store("first", title="=1+1", fields=fields, scraped_at_ms=1_800_000_000_000)
        with window(browser, f"{roles.manager}/app/?search=0012") as page, page.expect_download() as download:
            page.get_by_role("link", name="XLSX").click()
            workbook = download.value.path().read_bytes()
        assert get(f"{roles.manager}/v1/items").json()["rows"] == [get(f"{roles.manager}/v1/export/items.jsonl").json()]

    [sheet] = openpyxl.load_workbook(io.BytesIO(workbook)).worksheets
    headings, row = sheet.rows
    cells = {heading.value: cell for heading, cell in zip(headings, row)}
    assert (cells["title"].value, cells["title"].data_type) == ("=1+1", "s")
    assert [cells[name].value for name in ["price", "price_currency", "gtin", "large"]] == [12.3, "EUR", "0012", str(2**60)]
    assert cells["scraped_at"].value == datetime(2027, 1, 15, 8)
    assert unescape(str(cells["odd"].value)) == fields["odd"]
    text = str(cells["long"].value)
    while continued := re.search(r" \[continued in column (\w+)\]$", text):
        text = text[: continued.start()] + sheet[f"{continued[1]}2"].value
    assert text == long and all(len(str(cell.value).encode("utf-16-le")) <= 2 * 32_767 for cell in row)


def test_pages_work_without_javascript(browser):
    with Dev() as dev, window(browser, f"{dev.manager}/app/cluster", java_script_enabled=False) as page:
        expect(page.locator("noscript a")).to_be_visible()
        old = dev.leader()["node"]
        page.get_by_role("button", name=f"Stop node {old}").click()
        expect(page.locator(f"#node-{old} .badge")).to_have_text("stopped")
        reload_until(page, ".summary.good", 1)
        page.locator("nav summary").click()
        page.get_by_role("link", name="Pipeline").click()
        expect(page.locator(".flow li")).to_have_count(8)
        dev.leader()
        page.get_by_role("link", name="Problems").click()
        page.get_by_label("API token").fill(dev.token)
        page.get_by_role("button", name="Log in").click()
        expect(page.locator("#letters")).to_contain_text("none")


def test_a_failed_stage_says_why_and_what_to_do(browser):
    with Roles() as roles, window(browser, f"{roles.leader()['url']}/app/pipeline") as page:
        failed = page.locator(".flow .bad h3")
        expect(failed).to_have_text(["Scraper", "Files", "Mails"])
        expect(page.locator("#why-files")).to_contain_text(re.compile("refused.*What to do: Check that the FTP server"))
        expect(page.locator("#mails .backlog b")).to_have_text(re.compile("^[1-9]"))
        inspect(page, "failed")
        roles.start("ftp")
        roles.start("scraper")
        expect(failed).to_have_text(["Site", "Mails"])
        expect(page.locator("#why-site")).to_contain_text('"closed": nothing could be fetched')
        for node, url in roles.nodes.items():
            if not page.url.startswith(url):
                roles.kill(node)
        expect(failed).to_have_text(["Site", "Leader", "Mails"])
        roles.kill("manager")
        expect(failed).to_have_text(["Manager", "Leader"])
        expect(page.locator("#queue .badge")).to_have_text("unknown")


def test_only_an_operator_can_retry_problems(browser):
    with Roles(route="proxy") as roles, mail_server(roles.address["mail"]) as mailbox:
        with closing(sqlite3.connect(roles.folder / "queue.db", timeout=DEADLINE)) as queue, queue:
            insert = "INSERT INTO broker_message (queue, id, content_type, body) VALUES ('symphony.items', ?, 'text/csv', x'')"
            queue.executemany(insert, [["first"], ["<b>second"]])
        (roles.folder / "symphony-data/ftp").mkdir()
        with open(roles.folder / "symphony-data/ftp/huge.csv", "wb") as file:
            file.truncate(65 << 20)
        roles.start("ftp")

        with window(browser, f"{roles.manager}/app/problems") as page:
            reload_until(page, ".card.bad", 3)
            assert "text/csv" not in page.content()
            expect(page.locator("nav .count")).to_have_text(re.compile("^[2-9]$"))
            inspect(page, "login")
            page.get_by_label("API token").fill(roles.token)
            activate(page, "Log in")
            reload_until(page, "#mails b:text-matches('huge')", 1)
            expect(page.locator("#letters li").last).to_contain_text("<b>secondThe content type is text/csv")
            expect(page.locator("#mails li").first).to_contain_text("no such mailbox")
            expect(page.locator("#files li")).to_contain_text("huge.csv")
            inspect(page, "problems")
            forgeries_are_refused(roles, page)

            mailbox.is_open = True
            for button, retried in [("Message first", 1), ("all mails", r"[1-9]\d*"), ("all letters", "[12]"), ("all files", 1)]:
                roles.leader()
                activate(page, f"Retry {button}")
                expect(page.get_by_role("status")).to_contain_text(re.compile(rf"Retried {retried}\."))
            wait_for("the mails", lambda: b"huge.csv" in mailbox.received and b"Subject: Dead letter" in mailbox.received)

            roles.kill(roles.leader()["node"])
            roles.leader()
            page.reload()
            activate(page, "Log out")
            assert page.context.cookies() == []


def forgeries_are_refused(roles, page):
    [cookie] = page.context.cookies()
    assert cookie["httpOnly"] and cookie["sameSite"] == "Strict" and roles.token not in cookie["value"], cookie
    login = f"{roles.nodes[1]}/app/login"
    assert "Secure" in post(login, data={"token": roles.token}, headers={"X-Forwarded-Proto": "https"}).headers["Set-Cookie"]
    assert post(login, data={"token": "a guess"}).status_code == 403

    def sign(text):
        return hmac.new(hashlib.sha256(roles.token.encode()).digest(), text.encode(), "sha256").hexdigest()

    ends_at, signature = cookie["value"].split(".")
    for case, session, csrf, status in [
        ("genuine, for an unknown entry", cookie["value"], sign(f"form {ends_at}"), 404),
        ("no session", "", sign(f"form {ends_at}"), 403),
        ("another site", cookie["value"], "", 403),
        ("the form of another session", cookie["value"], sign("form 1"), 403),
        ("prolonged", f"{ends_at}0.{signature}", sign(f"form {ends_at}0"), 403),
        ("expired", f"1.{sign('session 1')}", sign("form 1"), 403),
    ]:
        form, headers = {"csrf": csrf, "category": "letters", "id": "none"}, {"Cookie": f"{cookie['name']}={session}"}
        assert post(f"{roles.manager}/app/problems/retry", data=form, headers=headers).status_code == status, case


@contextmanager
def window(browser, url, viewport=WIDE, tolerated=None, **options):
    """Opens a page. At the end, its console must show no error."""
    with browser.new_context(viewport=viewport, **options) as context:
        page, errors = context.new_page(), []
        page.set_default_timeout(DEADLINE * 1000)
        page.on("console", lambda message: message.type == "error" and errors.append(message.text))
        page.on("pageerror", lambda error: errors.append(str(error)))
        track_reloads(page)
        page.goto(url)
        yield page
        assert not [error for error in errors if not (tolerated and tolerated in error)], errors


def track_reloads(page):
    """Keeps `page.reloads` up to date: whether the page that was loaded last will load itself again."""
    documents, page.reloads = [], False
    page.on("response", lambda response: response.request.is_navigation_request() and documents.append(response))
    page.on("load", lambda _: setattr(page, "reloads", any("refresh" in it.headers for it in documents[-1:])))


def freeze(roles, node):
    """Freezes a node between two of its transactions. Unlike PostgreSQL, SQLite cannot take a lock from a process."""
    with closing(sqlite3.connect(roles.folder / "symphony-data/symphony.db", timeout=DEADLINE)) as database:
        database.execute("BEGIN IMMEDIATE")
        process = roles.running[node]
        process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, process.pid, os.WSTOPPED)


@contextmanager
def failover(page, old, how):
    """Measures the time until the page shows a leader other than `old`, without a reload."""
    page.evaluate(
        """old => {
            const start = performance.now(), leader = new RegExp(`^Node [^${old}] leads$`);
            const check = () => {
                if (leader.test(document.getElementById("leader")?.textContent)) window.tookMs ??= performance.now() - start;
            };
            window.tookMs = null;
            window.observer?.disconnect();
            (window.observer = new MutationObserver(check)).observe(document.body, { subtree: true, childList: true });
        }""",
        old,
    )
    yield
    seconds = wait_for("the new leader on the page", lambda: page.evaluate("window.tookMs")) / 1000
    print(f"    leader {how}: the page shows the next one after {seconds:.2f} s")
    assert seconds < LEADER_WITHIN


def stop_the_leader(page, stopped):
    """Presses the button, retrying during an election. Then expects `stopped` stopped nodes."""

    def press():
        with page.expect_response("**/stop") as response:
            page.get_by_role("button", name="Stop the leader").click()
        return response.value.ok

    wait_for("a leader to stop", press)
    expect(page.get_by_role("button", name="Start node")).to_have_count(stopped)


def tab_to(page, name):
    """Presses Tab until the control with this name has the focus. Checks that the focus is visible."""
    for _ in range(60):
        page.keyboard.press("Tab")
        if page.evaluate("document.activeElement.ariaLabel ?? document.activeElement.textContent").startswith(name):
            return expect(page.locator(":focus")).to_have_css("outline-style", "solid")
    raise AssertionError(f"the keyboard does not reach {name!r}")


def activate(page, name):
    """Follows a link or sends a form with the keyboard."""
    tab_to(page, name)
    with page.expect_navigation():
        page.keyboard.press("Enter")


def activate_under_more(page, name):
    """Opens the second level of the menu with the keyboard, and follows one of its links."""
    tab_to(page, "More")
    page.keyboard.press("Enter")
    activate(page, name)


def reload_until(page, selector, count):
    wait_for(f"{count} of {selector}", lambda: page.locator(selector).count() == count or time.sleep(1) or not page.reload())


def inspect(page, name):
    """Checks WCAG AA and the width of the page: light in a wide window, and dark in a narrow one."""
    for viewport, scheme in [(NARROW, "dark"), (WIDE, "light")]:
        page.set_viewport_size(viewport)
        page.emulate_media(color_scheme=scheme)
        screenshot(page, f"{name}-{scheme}")
        results = Axe().run(page, options=WCAG_AA | {"preload": False})
        assert results.violations_count == 0, results.generate_report()
        assert page.evaluate("document.documentElement.scrollWidth") <= viewport["width"], f"{name} is too wide"


def screenshot(page, name):
    if folder := os.environ.get("SCREENSHOTS"):
        page.screenshot(path=f"{folder}/{name}.png", full_page=True, caret="initial")


class Mailbox:
    is_open, received = False, b""

    async def handle_DATA(self, _server, _session, envelope):
        self.received += envelope.content if self.is_open else b""
        return "250 OK" if self.is_open else "550 no such mailbox"


@contextmanager
def mail_server(address, mailbox=None, **options):
    host, port = address.split(":")
    server = Controller(
        mailbox or Mailbox(), hostname=host, port=int(port), server_hostname="localhost", ready_timeout=DEADLINE, **options
    )
    server.start()
    try:
        yield server.handler
    finally:
        server.stop()


def main(tests):
    expect.set_options(timeout=DEADLINE * 1000)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--disable-gpu"])
        for name, test in list(tests.items()):
            if name.startswith("test_") and any(part in name for part in sys.argv[1:] or [""]):
                print(name.removeprefix("test_").replace("_", " "), flush=True)
                test(browser)


if __name__ == "__main__":
    main(globals())
