"""Lists what a build offers to other programs, as a set of facts. A later build must offer them too."""

import json
import re

from cluster import request, run

# These are asked too, because the OpenAPI document need not describe all of an answer.
ROUTES = {
    "web": ["/leader", "/v1/election", "/v1/files", "/v1/items", "/v1/status", "/app/", "/healthz"],
    "manager": ["/v1/dead-files", "/v1/dead-letters", "/v1/dead-mails", "/v1/leader", "/healthz"],
}
RETRIES = ["dead-files/retry", "dead-letters/retry", "dead-mails/retry"]
JSON_COMMANDS = ["dlq ls", "files ls", "mail ls", "dlq retry --all", "files retry --all", "mail retry --all"]


def command_line(program, folder, command=()):
    """Yields every command with each of its flags."""
    text = run(program, folder, *command, "-h")
    name = " ".join(["symphony", *command])
    yield name
    yield from (f"{name} {flag}" for flag in re.findall(r"^ +(?:-\w, )?(--[a-z-]+)", text, re.MULTILINE))
    # The heading is "Commands:", or that of a group, such as "Commands to track prices:".
    listed = "".join(re.findall(r"^Commands\b.*:\n((?:.+\n)+)", text, re.MULTILINE))
    for word in set(re.findall(r"^  ([a-z-]+)", listed, re.MULTILINE)) - {"help"}:
        yield from command_line(program, folder, (*command, word))


def fields(value, path):
    """Yields the path of every field in JSON."""
    if isinstance(value, list):
        for element in value:
            yield from fields(element, f"{path}[]")
    elif isinstance(value, dict):
        for name, inner in value.items():
            yield f"{path}.{name}"
            yield from fields(inner, f"{path}.{name}")


def openapi(document, role):
    """Yields the operations with their parameters, and the fields of all schemas."""
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            yield f"{role}: {method} {path}"
            yield from (f"{role}: {method} {path} {given['name']}" for given in operation.get("parameters", []))
    for name, schema in document["components"]["schemas"].items():
        yield from (f"{role}: schema {name}.{field}" for field in schema.get("properties", {}))


def answers(program, cluster):
    """Yields routes, statuses and JSON fields of a running cluster."""
    ports = {"web": cluster.port[cluster.leader()[0]], "manager": cluster.port["manager"]}
    asked = [(role, "GET", path) for role, paths in ROUTES.items() for path in paths]
    for role, method, path in asked + [("manager", "POST", f"/v1/{path}?all=true") for path in RETRIES]:
        status, body = request(ports[role], path, method)
        if status in (200, 202):
            yield f"{role}: {method} {path} gives {status}"
            yield from fields(body, f"{role}: {method} {path} ")
    for role, port in ports.items():
        status, document = request(port, "/openapi.json")
        assert status == 200, f"{role} has no OpenAPI document"
        yield from openapi(document, role)
    for command in JSON_COMMANDS:
        yield from fields(json.loads(run(program, cluster.folder, *command.split(), "--json")), f"{command} --json ")


def metrics(cluster):
    """Returns the names of the metrics of all running roles."""
    pages = "".join(request(cluster.port[name], "/metrics")[1] for name in cluster.running)
    return set(re.findall(r"^# TYPE (symphony_\w+)", pages, re.MULTILINE))
