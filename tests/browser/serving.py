"""What the tests of steering.py start: `symphony serve`, a private cluster, a shop, and a reverse proxy."""

import json
import re
import struct
import subprocess
import threading
import zlib
from contextlib import contextmanager
from html import escape
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from processes import PROGRAM, Processes, Roles, get, wait_for
from waiting import free_port

HOSTILE = '<img src=x onerror="document.title=1"> & Sons'


class Serve(Processes):
    """`symphony serve`. It may read shops on this machine."""

    def __init__(self, **settings):
        super().__init__()
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        own = {"web.listen": f"127.0.0.1:{self.port}", "manager.listen": "127.0.0.1:0", "api.private_network": "true"}
        self.settings = own | settings

    def launch(self):
        log = self.folder / "serve.log"
        log.unlink(missing_ok=True)
        self.spawn("serve", "serve", self.settings)
        wait_for("the address", lambda: "Ctrl-C" in log.read_text())
        self.link = next(iter(re.findall(r"\S+code=\w+", log.read_text())), None)

    def leader(self):
        assert get(f"{self.url}/leader").ok


class PrivateCluster(Roles):
    """Three private web nodes and a manager."""

    def spawn(self, name, role, settings):
        super().spawn(name, role, settings | {"api.private": "true", "api.private_network": "true"})

    def leader(self):
        return wait_for("a leader", lambda: next((url for url in self.nodes.values() if get(f"{url}/leader").ok), None))


def command(server, *arguments):
    return subprocess.run([PROGRAM, *arguments], cwd=server.folder, check=True, capture_output=True, text=True).stdout


def picture():
    def chunk(kind, content):
        return struct.pack(">I", len(content)) + kind + content + struct.pack(">I", zlib.crc32(kind + content))

    head = struct.pack(">IIBBBBB", 64, 64, 8, 2, 0, 0, 0)
    rows = zlib.compress((b"\0" + b"\xb0\x80\x40" * 64) * 64)
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", head) + chunk(b"IDAT", rows) + chunk(b"IEND", b"")


class Quiet(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self, status, headers, body):
        self.send_response(status)
        for name, value in [*headers, ("Content-Length", len(body))]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


class Shop(Quiet):
    """Has the products in `server.prices`, a page that hides its price among other amounts, and a price list.

    The page of a product whose price is None fails.
    """

    def do_GET(self):
        name, kind = self.path.removeprefix("/products/"), "text/html; charset=utf-8"
        if self.server.prices.get(name, "") is None:
            return self.answer(403, [], b"")
        elif name in self.server.prices:
            body = self.product(name).encode()
        elif self.path == "/":
            body = "".join(f'<a href="/products/{name}">{name}</a>' for name in self.server.prices).encode()
        elif self.path == "/bench":
            body = b"""<title>Bench</title><h1>Bench</h1><p>Delivery: <span class="carriage">4,90 &euro;</span></p>
                <p>Ours: <span class="ours">89,00 &euro;</span></p><p>Others: <i class="theirs">120,00 &euro;</i></p>"""
        elif self.path == "/picture.png":
            kind, body = "image/png", picture()
        elif self.path == "/list.csv":
            kind, body = "text/csv", b"sku,name,price,currency\nA1,Hinge,2.50,EUR\nA2,Handle,7.00,EUR\n"
        else:
            return self.answer(404, [], b"")
        self.answer(200, [("Content-Type", kind)], body)

    def product(self, name):
        title, price = f"{name.capitalize()} by {HOSTILE}", self.server.prices[name]
        offer = {"@type": "Offer", "price": price, "priceCurrency": "EUR", "availability": "https://schema.org/InStock"}
        data = {"@context": "https://schema.org", "@type": "Product", "name": title, "offers": offer}
        data = json.dumps(data | {"image": f"{self.server.url}/picture.png"}).replace("<", "\\u003c")
        return f'<script type="application/ld+json">{data}</script><h1>{escape(title)}</h1><p class=price>€{price}</p>'


class Proxy(Quiet):
    """Passes on what is below /prices, without that path if `server.strips`. Counts the other requests."""

    def do_GET(self):
        if not self.path.startswith("/prices/"):
            self.server.strays += [self.path] * (self.path != "/favicon.ico")
            return self.answer(404, [], b"")
        connection = HTTPConnection("127.0.0.1", self.server.target)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = self.path.removeprefix("/prices") if self.server.strips else self.path
        connection.request(self.command, path, body, dict(self.headers) | {"Host": "symphony.internal"})
        with connection.getresponse() as response:
            headers = [it for it in response.getheaders() if it[0] not in ("content-length", "transfer-encoding")]
            self.answer(response.status, headers, response.read())

    do_POST = do_GET


@contextmanager
def serving(handler, host="127.0.0.1", **attributes):
    with ThreadingHTTPServer((host, 0), handler) as server:
        vars(server).update(attributes, url=f"http://{host}:{server.server_port}")
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def shop():
    return serving(Shop, prices={"table": "249.00", "chair": "59.00", "lamp": "35.00"})
