"""A mail provider that takes only tokens, for the Settings page."""

import json
import ssl
import threading
from base64 import b64decode
from contextlib import contextmanager
from http.server import ThreadingHTTPServer
from urllib.parse import parse_qs

from aiosmtpd.smtp import AuthResult
from pages import mail_server
from serving import Quiet
from waiting import free_port

MAILBOX = "alerts@example.org"
SECRET = "first+hush/~=&"
EXPIRED_SECRET = "former-hush"
TOKEN = "hush." + "T" * 2000


class Tokens(Quiet):
    """The token endpoint."""

    def do_POST(self):
        secret = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())["client_secret"][0]
        if secret == SECRET:
            status, body = 200, {"token_type": "Bearer", "expires_in": 3599, "access_token": TOKEN}
        else:
            status, body = 401, {"error": "invalid_client", "error_description": f"AADSTS7000222: {secret} is too old."}
        self.answer(status, [("Content-Type", "application/json")], json.dumps(body).encode())


class TokenMailbox:
    received = b""

    async def auth_XOAUTH2(self, server, _arguments):
        await server.push("334 ")
        # The server's own `challenge_auth` takes no line as long as a token.
        line = b""
        while not line.endswith(b"\n"):
            line += await server._reader.readexactly(1)
        return AuthResult(success=b64decode(line).decode() == f"user={MAILBOX}\1auth=Bearer {TOKEN}\1\1", handled=False)

    async def auth_PLAIN(self, _server, _arguments):
        refusal = "535 5.7.139 Authentication unsuccessful, basic authentication is disabled"
        return AuthResult(success=False, handled=False, message=refusal)

    async def handle_DATA(self, _server, _session, envelope):
        self.received += envelope.content
        return "250 OK"


@contextmanager
def tenant(host, certificate, key):
    """Yields the mailbox, with the `host` and `port` of its server and the `token_url`."""
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificate, key)
    mailbox = TokenMailbox()
    mailbox.host, mailbox.port = host, free_port()

    with (
        ThreadingHTTPServer((host, 0), Tokens) as tokens,
        mail_server(f"{host}:{mailbox.port}", mailbox, tls_context=tls, require_starttls=True, auth_required=True),
    ):
        tokens.socket = tls.wrap_socket(tokens.socket, server_side=True)
        mailbox.token_url = f"https://{host}:{tokens.server_port}/token"
        threading.Thread(target=tokens.serve_forever, daemon=True).start()
        try:
            yield mailbox
        finally:
            tokens.shutdown()
