"""Runs the pods of the StatefulSet `web` in Docker, with the names, variables and files that Kubernetes gives them.

Under load, it grows them from three to five, and deletes one together with its volume. Kubernetes itself does not run."""

import base64
import concurrent.futures
import json
import os
import pathlib
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time

DEADLINE = 180
NETWORK = f"symphony-pods-{os.getpid()}"
OVERRIDES = {
    # Long timeouts, so that a busy machine causes no election.
    "SYMPHONY_NODE__ELECTION_TIMEOUT_MIN": "5s",
    "SYMPHONY_NODE__ELECTION_TIMEOUT_MAX": "7s",
}


def run(*command, check=True):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=check, timeout=DEADLINE).stdout.strip()


class Pods:
    def __init__(self, image, web, files, folder):
        self.image, self.folder, self.addresses = image, folder, {}
        self.service, self.pod = web["spec"]["serviceName"], web["spec"]["template"]["spec"]
        self.user = self.pod["securityContext"]["runAsUser"]
        self.mounts = ["--volume", f"{folder}/database:/database"]
        (folder / "database").mkdir()
        os.chown(folder / "database", self.user, self.user)
        for mount in self.pod["containers"][0]["volumeMounts"]:
            if mount["name"] not in files:
                # An anonymous volume replaces the claim, and is deleted with its container.
                self.mounts += ["--volume", mount["mountPath"]]
                continue
            source = folder / mount["name"]
            source.mkdir()
            source.chmod(0o755)
            for name, content in files[mount["name"]].items():
                (source / name).write_text(content)
                (source / name).chmod(0o440)
                os.chown(source / name, 0, self.pod["securityContext"]["fsGroup"])
            self.mounts += ["--volume", f"{source}:{mount['mountPath']}:ro"]
        self.token = files["secrets"]["api.token"].strip()

    def start(self, number):
        name, container = f"web-{number}", self.pod["containers"][0]
        variables = {item["name"]: item.get("value", name).replace("$(POD)", name) for item in container["env"]}
        self.addresses[number] = None
        run("docker", "run", "--detach", "--name", f"{NETWORK}-{number}", "--network", NETWORK, "--read-only",
            "--network-alias", f"{name}.{self.service}", "--user", f"{self.user}:{self.user}", "--no-healthcheck", *self.mounts,
            *(f"--env={key}={value}" for key, value in (variables | OVERRIDES).items()), self.image, *container["args"])
        address = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"
        self.addresses[number] = run("docker", "inspect", "--format", address, f"{NETWORK}-{number}")

    def delete(self, number):
        run("docker", "rm", "--force", "--volumes", f"{NETWORK}-{number}", check=False)

    def ask(self, number, path, *options):
        """Returns a successful answer, or none."""
        host = f"web-{number}.{self.service}:8080"
        answer = run("curl", "-sf", "--max-time", "60", "--cacert", f"{self.folder}/secrets/ca.crt",
                     "--resolve", f"{host}:{self.addresses[number]}", *options, f"https://{host}{path}", check=False)
        return json.loads(answer) if answer else None

    def until(self, what, condition):
        end = time.monotonic() + DEADLINE
        while not (found := condition()):
            if time.monotonic() > end:
                for number in self.addresses:
                    print(run("docker", "logs", "--tail", "8", f"{NETWORK}-{number}", check=False))
                sys.exit(f"pods: {what}: not within {DEADLINE} s")
            time.sleep(0.5)
        return found

    def write(self, leader, stop):
        """Stores items until `stop`, and returns their number. Every write must succeed, in the same term."""
        count = 0
        while not stop.wait(0.2):
            item = {"id": str(count), "site": "load", "url": "http://load/", "title": "load", "fields": {}, "scraped_at_ms": 1}
            body = json.dumps({"items": [{"message_id": str(count), "item": item}]})
            headers = ["-H", f"Authorization: Bearer {self.token}", "-H", f"Symphony-Term: {leader['term']}"]
            assert self.ask(leader["node"], "/v1/items", *headers, "--json", body), "a write failed"
            count += 1
        return count


def change_members(pods):
    for number in (1, 2, 3):
        pods.start(number)
    leader = pods.until("a leader", lambda: next(filter(None, (pods.ask(number, "/leader") for number in (1, 2, 3))), None))
    members = lambda: (pods.ask(leader["node"], "/v1/members") or {"members": []})["members"]
    voters = lambda: {member["id"] for member in members() if member["met"] and not member["joining"]}
    dead, stop = leader["node"] % 3 + 1, threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as threads:
        load = threads.submit(pods.write, leader, stop)
        try:
            pods.start(4)
            pods.start(5)
            pods.until("five voters", lambda: len(voters()) == 5)
            pods.delete(dead)
            pods.start(dead)
            pods.until(f"a new id for web-{dead}", lambda: len(voters() - {dead}) == len(members()) == 5)
        finally:
            stop.set()
    errors = lambda: [member.get("error") for member in (pods.ask(5, "/v1/cluster") or {"members": []})["members"]]
    pods.until("an answer from every member's URL", lambda: errors() == [None] * 5)
    (stored,) = sqlite3.connect(pods.folder / "database/items.db").execute("SELECT count(*) FROM items").fetchone()
    assert stored == load.result() > 0 and pods.ask(leader["node"], "/leader") == leader
    print(f"pods in Docker: five voters and web-{dead} replaced, still term {leader['term']}; all {stored} writes are stored")


def check(image, web, config_maps, objects):
    secrets = {item["metadata"]["name"]: item["data"] for item in objects if item["kind"] == "Secret"}
    volumes = {volume["name"]: volume for volume in web["spec"]["template"]["spec"]["volumes"]}
    sources = [secrets[source["secret"]["name"]] for source in volumes["secrets"]["projected"]["sources"]]
    files = {
        "config": config_maps[volumes["config"]["configMap"]["name"]],
        "secrets": {name: base64.b64decode(data).decode() for source in sources for name, data in source.items()},
    }
    files["secrets"]["database.url"] = "sqlite:/database/items.db"
    with tempfile.TemporaryDirectory() as folder:
        pods = Pods(image, web, files, pathlib.Path(folder))
        run("docker", "network", "create", "--internal", NETWORK)
        try:
            change_members(pods)
        finally:
            for number in pods.addresses:
                pods.delete(number)
            run("docker", "network", "rm", NETWORK)
