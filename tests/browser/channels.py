"""Channels, with ntfy and beside Apprise: `tests/browser/python tests/browser/channels.py [PART OF A NAME...]`."""

import json
import os
import secrets
import shutil
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path
from unittest.mock import patch
from urllib.parse import parse_qsl, unquote, urlsplit

import pages
from pages import inspect, window
from playwright.sync_api import expect
from processes import Processes, get, http, post, wait_for
from serving import HOSTILE, Quiet, Serve, serving, shop
from steering import REFUSALS, choose_password, fill, follow, press, read, upload, visit
from waiting import free_port

NTFY = shutil.which("ntfy") or "/opt/ntfy/bin/ntfy"


class Ntfy(Processes):
    """An ntfy server that only the holder of `token` may use."""

    def launch(self):
        self.host = f"127.0.0.1:{free_port()}"
        settings = {"LISTEN_HTTP": self.host, "AUTH_FILE": "users.db", "AUTH_DEFAULT_ACCESS": "deny-all"}
        settings["VISITOR_REQUEST_LIMIT_EXEMPT_HOSTS"] = "127.0.0.1"
        settings = {f"NTFY_{name}": value for name, value in settings.items()} | {"NTFY_PASSWORD": secrets.token_hex()}
        with open(self.folder / "ntfy.log", "w") as log:
            self.running["ntfy"] = subprocess.Popen([NTFY, "serve"], cwd=self.folder, env=settings, stderr=log)
        wait_for("ntfy", lambda: get(f"http://{self.host}/v1/health").ok)
        for arguments in [["user", "add", "--role=admin", "me"], ["token", "add", "me"]]:
            done = subprocess.run([NTFY, *arguments], cwd=self.folder, env=settings, check=True, capture_output=True)
        self.token = next(word for word in (done.stdout + done.stderr).decode().split() if word.startswith("tk_"))

    def leader(self):
        pass

    def url(self, topic):
        return f"ntfy://{self.token}@{self.host}/{topic}"

    def messages(self, topic):
        answer = get(f"http://{self.host}/{topic}/json?poll=1", headers={"Authorization": f"Bearer {self.token}"})
        return [json.loads(line) for line in answer.iter_lines()]

    def expect(self, topic, text):
        def found():
            return next((it for it in self.messages(topic) if text in it["title"] + it["message"]), None)

        return wait_for(f"{text!r} in {topic}", found)


def test_a_price_fall_reaches_ntfy(browser):
    with (
        Ntfy() as ntfy,
        # ntfy 2.21 mixes up the logins of simultaneous requests from one address, so another server refuses.
        Ntfy() as refusing,
        Serve() as serve,
        shop() as store,
        window(browser, serve.link, tolerated=REFUSALS) as page,
    ):
        choose_password(page)
        read(page, f"{store.url}/products/table")
        press(page, "Track it")
        expect(page.locator("main")).to_contain_text("€249.00")
        site = page.url

        follow(page, "Settings")
        add_channel(page, "wrong", f"ntfy://{refusing.host}/hidden-topic")
        expect(page.get_by_role("alert")).to_contain_text('ntfy answers 403 Forbidden ("forbidden")')
        add_channel(page, "phone", ntfy.url("phone"))
        expect(page.get_by_role("status")).to_contain_text("A test was sent to ntfy")
        ntfy.expect("phone", "Sample")
        shown = page.content()

        visit(page, site)
        store.prices["table"] = "150.00"
        press(page, "Check now")
        message = ntfy.expect("phone", "€249 → €150, −40")
        assert HOSTILE in message["title"] and message["click"] == f"{store.url}/products/table", message
        assert "content_type" not in message, "ntfy would read Markdown"
        wait_for("the refusal", lambda: visit(page, f"{serve.url}/app/problems") or "forbidden" in page.content())
        shown += page.content() + page.request.get(f"{serve.url}/v1/channels").text()
        shown += (serve.folder / "serve.log").read_text()
        assert ntfy.token not in shown and "hidden-topic" not in shown


def test_rules_watches_and_problems_have_their_channels(browser):
    with Ntfy() as ntfy, Serve() as serve, shop() as store, window(browser, serve.link) as page:
        choose_password(page)
        follow(page, "Settings")
        page.get_by_label("Send it the alerts that name no recipient").uncheck()
        add_channel(page, "problems", ntfy.url("problems"))
        inspect(page, "channels")

        prices = "sku,name,price,currency\n" + "".join(f"A{it},Hinge {it},1000,EUR\n" for it in range(1000))
        follow(page, "Lists")
        upload(page, "Upload its file", "acme-1.csv", prices)
        press(page, "Show its first rows")
        press(page, "Save")
        follow(page, "Rules")
        page.get_by_role("link", name="New rule").click()
        fill(page, {"Name": "falls", "The price falls by at least": "5"})
        page.get_by_label("Channels").fill(ntfy.url("sale"))
        press(page, "Save")
        assert ntfy.token not in page.content() + page.request.get(f"{serve.url}/v1/rules").text()
        visit(page, f"{serve.url}/app/lists/acme")
        sale = prices.replace(",1000,", ",900,").replace("Hinge 777,900", "Hinge 777,600")
        upload(page, "Upload the next list", "acme-2.csv", sale)
        press(page, "Upload")
        assert ntfy.expect("sale", "Hinge 777")["message"].startswith("Hinge 777")

        def counted():
            return sum(int(it["title"].split()[0].replace(",", "")) for it in ntfy.messages("sale")) == 1000

        wait_for("all alerts", counted)
        assert len(ntfy.messages("sale")) <= 3

        visit(page, f"{serve.url}/app/add")
        read(page, f"{store.url}/products/table")
        page.get_by_label("the whole shop").check()
        press(page, "Track it")
        expect(page.locator(".title > a")).to_have_count(3)
        site = page.url
        page.locator(".title > a", has_text="Lamp").click()
        fill(page, {"Mail address or channel (optional)": ntfy.url("lamp")})
        page.get_by_label("Tell me when the price is below").fill("30")
        press(page, "Set alert")
        assert ntfy.token not in page.content()
        for price, news in [("29.00", "€29"), (None, "can no longer be read")]:
            store.prices["lamp"] = price
            visit(page, site)
            press(page, "Check now")
            ntfy.expect("lamp", news)

        store.prices.update(table=None, chair=None)
        visit(page, site)
        press(page, "Check now")
        ntfy.expect("problems", "127.0.0.1")
        assert len(ntfy.messages("problems")) == 2 and len(ntfy.messages("lamp")) == 2


def add_channel(page, name, url):
    fill(page, {"URL of a new channel": url, "Its name": name})
    press(page, "Add it and send a test")


class Services(Quiet):
    """A proxy that passes nothing on. It answers for every host, and notes the requests."""

    def do_CONNECT(self):
        self.send_response(200)
        self.end_headers()
        with self.server.tls.wrap_socket(self.connection.dup(), server_side=True) as inner:
            Services(inner, self.client_address, self.server)

    def do_POST(self):
        text = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        is_form = "form" in self.headers.get("Content-Type", "")
        url = urlsplit(self.path)
        self.server.requests.append(
            {
                "method": self.command,
                "host": self.headers["Host"].removesuffix(":443"),
                "path": unquote(url.path).split("m.room.message")[0].replace("/api/v10/", "/api/"),
                "query": {name: value for name, value in parse_qsl(url.query) if name != "wait"},
                "login": [self.headers.get(name) for name in ["Authorization", "X-Gotify-Key"]],
                "body": dict(parse_qsl(text)) if is_form else json.loads(text or "{}"),
            }
        )
        answer = {"ok": True, "access_token": "t", "user_id": "@me:a.test", "room_id": "!r:a.test", "channel": "C1"}
        answer = b"ok" if "hooks.slack" in self.headers["Host"] else json.dumps(answer).encode()
        self.answer(200, [("Content-Type", "application/json")], answer)

    do_GET = do_PUT = do_POST


# Each with the members of the body that say who gets the message.
URLS = {
    "ntfy://deals": ["topic"],
    "ntfys://me:p%40ss@a.test/deals": ["topic"],
    "ntfys://a.test/deals?token=tk_abc": ["topic"],
    "tgram://123456789:abcdefg_hijklmnop/-100123:7?silent=yes": [
        "chat_id",
        "message_thread_id",
        "disable_notification",
        "parse_mode",
    ],
    "discord://Prices@123/abc_def?thread=9": ["username"],
    "https://discord.com/api/webhooks/123/abc_def": [],
    "slack://T1JJ3T3L2/A1BRTD4JD/TIiajkdnlazkcOXrIdevi7FQ/#sales": ["channel"],
    "slack://xoxb-1234-1234-abcd/sales": ["channel"],
    "workflows://a.test/w1/s-1": ["type"],
    "https://a.powerplatform.test/powerautomate/automations/direct/workflows/w1/triggers/manual/paths/invoke"
    "?api-version=1&sp=%2Ftriggers%2Fmanual%2Frun&sv=1.0&sig=s-1": ["type"],
    "gotifys://a.test/push/AbC.1?priority=high": ["priority"],
    "pover://user1@token1/phone?priority=high&sound=bike": ["token", "user", "device", "priority", "sound"],
    "matrixs://me:hush@a.test/#sales?discovery=no&e2ee=no": ["msgtype"],
    "apprises://me:hush@a.test/prices?method=json&version=1": ["type"],
}
HOSTS = "a.test a.powerplatform.test ntfy.sh api.telegram.org discord.com slack.com hooks.slack.com api.pushover.net"


def test_requests_go_where_those_of_apprise_go(_browser):
    with tempfile.TemporaryDirectory() as folder, serving(Services, tls=certificates(Path(folder))) as proxy:
        environment = {"https_proxy": proxy.url, "HTTPS_PROXY": proxy.url, "REQUESTS_CA_BUNDLE": f"{folder}/ca.pem"}
        with patch.dict(os.environ, environment), Serve(**{"tls.ca": f"{folder}/ca.pem"}) as serve:
            headers = {"Authorization": f"Bearer {(serve.folder / 'symphony-data/api.token').read_text().strip()}"}
            for url, members in URLS.items():
                proxy.requests = []
                channel = {"url": url}
                http.put(f"{serve.url}/v1/channels/a", json=channel, headers=headers).raise_for_status()
                sample = post(f"{serve.url}/v1/samples", json={"channel": "a"}, headers=headers)
                assert sample.ok, (url, sample.text)
                ours = proxy.requests[-1]
                subprocess.run([sys.executable, "-c", APPRISE, url], env=environment, check=True)
                theirs = [it for it in proxy.requests if "logout" not in it["path"]][-1]
                for request in [ours, theirs]:
                    request["body"] = {member: str(request["body"][member]) for member in members}
                if url.startswith("pover"):
                    # Apprise repeats the token as an account, which Pushover does not document.
                    theirs["login"][0] = None
                assert ours is not theirs and ours == theirs, f"{url}\n{ours}\n{theirs}"


APPRISE = "import apprise, sys; sys.exit(not apprise.Apprise(sys.argv[1]).notify('Oak table', 'A fall'))"


def certificates(folder):
    """Writes an authority to ca.pem, and returns the context of a server with its certificate."""
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 99"
    names = ",".join(f"DNS:{host}" for host in HOSTS.split())
    extensions = f"-addext subjectAltName={names} -addext basicConstraints=CA:FALSE"
    for own in [
        "-subj /CN=authority -keyout ca.key -out ca.pem -addext keyUsage=keyCertSign",
        f"-subj /CN=server -keyout key.pem -out own.pem -CA ca.pem -CAkey ca.key {extensions}",
    ]:
        subprocess.run(f"{new} {own}".split(), cwd=folder, check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "own.pem", folder / "key.pem")
    return context


if __name__ == "__main__":
    pages.main(globals())
