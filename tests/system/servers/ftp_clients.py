"""Uses most of what ftplib can do. Arguments: port, file to send, file to receive into, authority (for TLS)."""

import ftplib
import ssl
import sys

port, sent, received, *ca = sys.argv[1:]
if ca:
    client = ftplib.FTP_TLS(context=ssl.create_default_context(cafile=ca[0]), timeout=300)
else:
    client = ftplib.FTP(timeout=300)
client.connect("localhost", int(port))
client.login("symphony", "secret")
if ca:
    client.prot_p()

client.mkd("new")
client.cwd("new")
client.mkd("folder")
client.cwd("folder")
assert client.pwd() == "/new/folder"
with open(sent, "rb") as file:
    client.storbinary("STOR part", file)
client.rename("part", "file")
size = client.size("file")
with open(received, "wb") as file:
    client.retrbinary("RETR file", file.write)
rest = bytearray()
client.retrbinary("RETR file", rest.extend, rest=size - 5)
with open(sent, "rb") as file:
    assert file.read()[-5:] == rest

client.cwd("/")
facts = dict(client.mlsd())
assert facts["hello"]["size"] == "5" and facts["new"]["type"] == "dir", facts
assert sorted(client.nlst()) == ["hello", "new"]
lines = []
client.dir(lines.append)
assert len(lines) == 2, lines
client.delete("hello")
client.mkd("empty")
client.rmd("empty")

# Abort a download.
client.voidcmd("TYPE I")
data = client.transfercmd("RETR new/folder/file")
data.recv(1)
client.abort()
data.close()
try:
    client.voidresp()
except ftplib.error_temp:
    pass
client.close()
