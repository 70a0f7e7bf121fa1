#!/usr/bin/env python3
"""Installs deploy/kubernetes with the commands of docs/operations.md. Kills, replaces and adds pods under load.

Usage: node IMAGE scenario.py, with `symphony` on the path. Needs pika."""

import json
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import urllib.request

import pika

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
PAGE = "docs/operations.md"
DEADLINE = 400
# One node has to hold all voters.
ONE_NODE = """
patches:
  - target: { kind: StatefulSet, name: web }
    patch: '[{ "op": "remove", "path": "/spec/template/spec/affinity" }]'
"""


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=DEADLINE).stdout.strip()


def kubectl(*arguments):
    return run("kubectl", "--namespace", "symphony", *arguments)


def sql(query):
    return run("psql", "--no-align", "--tuples-only", "postgres://symphony@127.0.0.1/postgres", "--command", query)


def until(what, condition):
    """Returns the first true result of `condition`, and the seconds that it took."""
    began, error = time.monotonic(), None
    while time.monotonic() < began + DEADLINE:
        try:
            if result := condition():
                return result, time.monotonic() - began
        except (OSError, subprocess.CalledProcessError) as failure:
            error = getattr(failure, "stderr", failure)
        time.sleep(0.5)
    print(kubectl("get", "pods", "--output", "wide"), kubectl("get", "events", "--field-selector", "type=Warning"),
          kubectl("logs", "--selector", "symphony=role", "--prefix", "--tail", "8", "--ignore-errors"), sep="\n")
    sys.exit(f"timed out waiting for {what}: {error}")


def obey(section, word="", page=PAGE):
    return run("bash", "-euo", "pipefail", "-c", commands(section, word, page))


def commands(section, word, page=PAGE):
    """Returns the commands below a heading of a page; with `word`, only the lines that contain it."""
    text = (ROOT / page).read_text().split(f"# {section}\n")[1]
    lines = text.split("```sh\n")[1].split("```")[0].splitlines()
    return "\n".join(line for line in lines if word in line)


def pods():
    return {pod["metadata"]["name"]: pod for pod in json.loads(kubectl("get", "pods", "--output", "json"))["items"]}


def are_ready(count):
    statuses = [status for pod in pods().values() if "deletionTimestamp" not in pod["metadata"]
                for status in pod["status"].get("containerStatuses", [])]
    return sum(status["ready"] for status in statuses) == count


def fence():
    """Returns the term, and the pod of the leader."""
    term, pod = sql("SELECT term, substring(url FROM 'web-[0-9]') FROM fence").split("|")
    return int(term), pod


def command(*arguments):
    """Runs a command of Symphony in the leader's pod."""
    return kubectl("exec", fence()[1], "--", "symphony", *arguments)


def is_healthy(voters):
    """Returns whether the cluster has this size, and the leader hears every member."""
    members = json.loads(command("status", "--json"))["members"]
    heard = [member for member in members if member["state"] in ("leader", "follower")
             and member["last_contact_ms"] is not None and member["last_contact_ms"] < 4000]
    return len(members) == len(heard) == voters


class Repeating(threading.Thread):
    """Calls `step` twenty times a second."""

    def __init__(self):
        super().__init__(daemon=True)
        self.stop = threading.Event()
        self.start()

    def run(self):
        while not self.stop.wait(0.05):
            self.step()


class Load(Repeating):
    """Publishes items, and counts those that RabbitMQ has confirmed."""

    def __init__(self):
        self.channel = pika.BlockingConnection(pika.URLParameters("amqp://symphony:symphony@127.0.0.1/%2f")).channel()
        self.channel.confirm_delivery()
        self.confirmed = 0
        super().__init__()

    def step(self):
        name = f"load-{self.confirmed}"
        item = {"id": name, "site": "load", "url": "http://load/", "title": name, "fields": {}, "scraped_at_ms": 1}
        properties = pika.BasicProperties("application/vnd.symphony.item+json", message_id=name, delivery_mode=2)
        self.channel.basic_publish("", "symphony.items", json.dumps(item), properties, mandatory=True)
        self.confirmed += 1


class User(Repeating):
    """Asks the Service `manager` for a page, and notes the longest time without one."""

    def __init__(self):
        address = kubectl("get", "service", "manager", "--output", "jsonpath={.spec.clusterIP}")
        with open("/etc/hosts", "a") as hosts:
            hosts.write(f"{address} manager\n")
        self.tls = ssl.create_default_context(cafile="secrets/ca.pem")
        token = pathlib.Path("secrets/api.token").read_text().strip()
        headers = {"Authorization": f"Bearer {token}"}
        self.page = urllib.request.Request("https://manager:8000/app/cluster", headers=headers)
        self.served, self.longest = time.monotonic(), 0.0
        super().__init__()

    def step(self):
        try:
            urllib.request.urlopen(self.page, timeout=2, context=self.tls).read()
        except OSError:
            return
        now = time.monotonic()
        self.served, self.longest = now, max(self.longest, now - self.served)
        self.stop.wait(0.15)

    def outage(self):
        """Waits for a page, and returns the longest time without one since the last call."""
        asked = time.monotonic()
        until("a page", lambda: self.served > asked)
        longest, self.longest = self.longest, 0.0
        return f"users waited at most {longest:.1f} s"


def install():
    shutil.copytree(ROOT / "deploy/kubernetes", "deploy/kubernetes")
    with open("deploy/kubernetes/kustomization.yaml", "a") as kustomization:
        kustomization.write(ONE_NODE)
    # Longer timeouts, so that a busy machine causes no election.
    settings = pathlib.Path("deploy/kubernetes/symphony.toml")
    settings.write_text(settings.read_text().replace('"600ms"', '"3s"').replace('"1200ms"', '"4s"'))
    # The shop runs beside the cluster.
    with_host = settings.read_text().replace("private_hosts = []", 'private_hosts = ["shop"]')
    settings.write_text(with_host + (ROOT / "tests/deploy/shop.toml").read_text())
    obey("Install")
    subprocess.run([HERE / "servers"], check=True)
    until("RabbitMQ", lambda: socket.create_connection(("servers", 5671)).close() or True)
    obey("Kubernetes")
    _, seconds = until("seven ready pods", lambda: are_ready(7))
    until("the shop's items", lambda: sql("SELECT count(*) FROM items WHERE site = 'shop'") == "240")
    print(f"kubernetes: seven pods are ready after {seconds:.0f} s, and the shop's 240 items are stored")


def first_steps(tls):
    """Tries the link for the password, the backup, a preview with the browser, and an upload."""
    section = "First steps in Kubernetes"
    link = obey(section, "symphony password").split()[-1]
    with urllib.request.urlopen(link.replace("127.0.0.1", "manager"), timeout=DEADLINE, context=tls) as page:
        assert b"Choose a password" in page.read()

    obey("Backup in Kubernetes", page="docs/data.md")
    run("symphony", "restore", "--data", "restored", "symphony.backup")

    obey(section, "scale")
    token = pathlib.Path("secrets/api.token").read_text().strip()
    preview = urllib.request.Request(
        "https://manager:8000/v1/previews/site",
        json.dumps({"start": ["http://shop:8093/"], "browser": True}).encode(),
        {"Authorization": f"Bearer {token}", "Content-Type": "application/json"},
    )
    until("a preview", lambda: json.load(urllib.request.urlopen(preview, timeout=DEADLINE, context=tls))["items"])

    account = "symphony:" + pathlib.Path("secrets/ftp.password").read_text().strip()
    upload = ["curl", "--ssl-reqd", "--cacert", "secrets/ca.pem", "--user", account, "ftp://127.0.0.1:2121/"]
    with subprocess.Popen(["bash", "-c", "exec " + commands(section, "port-forward")], stdout=subprocess.DEVNULL) as it:
        try:
            until("an upload", lambda: run(*upload, "--upload-file", ROOT / "node-linux/shop/demo-supplier.csv") == "")
        finally:
            it.terminate()
    until("the uploaded file", lambda: sql("SELECT 1 FROM files WHERE path LIKE '%demo-supplier.csv'"))
    kubectl("scale", "deployment", "browser", "--replicas=0")
    print("kubernetes: password, backup, a preview with the browser and an upload work")


def after(what, voters, user):
    """Waits until the cluster has recovered, and reports it."""
    _, seconds = until(f"recovery after: {what}", lambda: is_healthy(voters))
    print(f"kubernetes: {what}: {voters} healthy voters after {seconds:.0f} s, term {fence()[0]}; {user.outage()}")


def kill_leader():
    """Kills the leader's process, and deletes its pod, which comes back with another address."""
    term, name = fence()
    container = pods()[name]["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://")
    tasks = (line.split() for line in run("ctr", "--namespace", "k8s.io", "tasks", "list").splitlines())
    os.kill(next(int(task[1]) for task in tasks if task[0] == container), signal.SIGKILL)
    kubectl("delete", "pod", name, "--now")
    until("another leader", lambda: fence()[0] > term)


def main():
    os.chdir(os.environ["WORK"])
    install()
    load, user = Load(), User()
    first_steps(user.tls)
    after("start", 3, user)

    kill_leader()
    until("the new pod", lambda: are_ready(7))
    # An update or a drain would stop the next voter now.
    assert is_healthy(3), f"the new pod is ready, but the leader misses it:\n{command('status')}"
    after("leader killed", 3, user)

    kubectl("rollout", "restart", "deployment/manager")
    kubectl("rollout", "status", "deployment/manager")
    after("managers updated", 3, user)

    obey("Members in Kubernetes", "scale")
    after("grown", 5, user)
    obey("Members in Kubernetes", "delete")
    after("volume of web-2 lost", 5, user)
    until("nine ready pods", lambda: are_ready(9))
    obey("New keys in Kubernetes")

    assert load.is_alive(), "the load has failed"
    load.stop.set()
    load.join()
    until("all items", lambda: sql("SELECT count(*) FROM items WHERE site = 'load'") == str(load.confirmed))
    assert sql("SELECT max(revision) FROM items WHERE site = 'load'") == "1", "an item was stored twice"
    until("a file", lambda: sql("SELECT count(*) FROM files") != "0")
    until("a mail", lambda: any(pathlib.Path("mails/box/new").iterdir()))
    restarted = [name for name, pod in pods().items() if pod["status"]["containerStatuses"][0]["restartCount"]]
    assert not restarted, f"{restarted} crashed"
    print(f"kubernetes: each of {load.confirmed} confirmed items is stored once; files and mails arrive")


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as failure:
        sys.exit(f"{failure}\n{failure.stdout}{failure.stderr}")
