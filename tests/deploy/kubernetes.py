#!/usr/bin/env python3
"""Checks that the manifests of deploy/kubernetes match the API schemas, and that each role accepts its configuration.

Usage: kubernetes.py SYMPHONY MANIFESTS, with the program and the output of `kubectl kustomize`; it needs
kubernetes-validate, which brings the schemas. On failure, it prints the problem and exits with 1."""

import copy
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import tomllib

import kubernetes_validate
import yaml

# The oldest version in which all features used are stable (start ordinals), and the newest with available schemas.
VERSIONS = ["1.31.0", "1.37.0"]
ROOT = pathlib.Path(__file__).resolve().parents[2]
SECRETS = {
    "api.token": "0123456789abcdef0123456789abcdef",
    "database.url": "postgres://symphony:secret@postgres.example/symphony?sslmode=verify-full",
    "broker.url": "amqps://symphony:secret@rabbitmq.example/symphony",
    "ftp.password": "secret",
    "mail.url": "smtp://symphony:secret@mail.example:587?tls=required",
}


def problem_of(manifest, version):
    """Returns the manifest's validation error, or None."""
    try:
        kubernetes_validate.validate(manifest, version, strict=True)
    except kubernetes_validate.ValidationError as error:
        return error.message
    return None


def check_schemas(manifests):
    for manifest in manifests:
        name = f"{manifest['kind']} {manifest['metadata']['name']}"
        for version in VERSIONS:
            if problem := problem_of(manifest, version):
                sys.exit(f"{name}: Kubernetes {version}: {problem}")
    # Prove that the validation works: it must refuse a misspelled field.
    wrong = copy.deepcopy(next(manifest for manifest in manifests if manifest["kind"] == "StatefulSet"))
    wrong["spec"]["template"]["spec"]["containers"][0]["securityContext"]["readOnlyRootFileSystem"] = True
    for version in VERSIONS:
        if not problem_of(wrong, version):
            sys.exit(f"Kubernetes {version}: an unknown field passed the validation")
    print(f"{len(manifests)} manifests are valid for Kubernetes {' and '.join(VERSIONS)}")


def check_security(name, pod):
    """Checks the pod against the security profile `restricted` and some stricter rules."""
    context = pod["securityContext"]
    container = pod["containers"][0]
    inner = container["securityContext"]
    secrets = [volume["projected"] for volume in pod["volumes"] if "projected" in volume]
    holds = {
        "not root": context["runAsNonRoot"] and context["runAsUser"] > 0,
        "seccomp": context["seccompProfile"]["type"] == "RuntimeDefault",
        "no more privileges": inner["allowPrivilegeEscalation"] is False,
        "a read-only image": inner["readOnlyRootFilesystem"],
        "no capabilities": inner["capabilities"]["drop"] == ["ALL"],
        "no token of the API": pod["automountServiceAccountToken"] is False,
        "secrets for its group alone": secrets and all(secret["defaultMode"] == 0o440 for secret in secrets),
        "a limit": "memory" in container["resources"]["limits"],
    }
    for what, true in holds.items():
        if not true:
            sys.exit(f"{name}: requirement not met: {what}")


def lack_of_voters(manifests, state):
    """Returns the first requirement of voters that the manifests miss, or None. `state` is the state file's path."""
    named = {(item["kind"], item["metadata"]["name"]): item["spec"] for item in manifests if "spec" in item}
    web = named.get(("StatefulSet", "web"))
    if not web:
        return "a StatefulSet"
    labels = web["template"]["metadata"]["labels"]
    chosen = lambda selector: selector and selector.items() <= labels.items()
    pod = web["template"]["spec"]
    claims = {claim["metadata"]["name"] for claim in web.get("volumeClaimTemplates", [])}
    mounts = {mount["mountPath"]: mount["name"] for mount in pod["containers"][0]["volumeMounts"]}
    apart = pod.get("affinity", {}).get("podAntiAffinity", {}).get("requiredDuringSchedulingIgnoredDuringExecution", [])
    service = named.get(("Service", web["serviceName"]), {})
    budget = named.get(("PodDisruptionBudget", "web"), {})
    reached = {
        port["port"]
        for (kind, _), policy in named.items()
        if kind == "NetworkPolicy" and chosen(policy["podSelector"].get("matchLabels"))
        for rule in policy["ingress"]
        if any(chosen(peer.get("podSelector", {}).get("matchLabels")) for peer in rule.get("from", []))
        for port in rule["ports"]
    }
    has = {
        "a volume of its own for its state file": mounts.get(str(pathlib.PurePath(state).parent)) in claims,
        "a machine of its own": any(
            term["topologyKey"] == "kubernetes.io/hostname" and chosen(term["labelSelector"].get("matchLabels"))
            for term in apart
        ),
        "a name before it is ready": service.get("clusterIP") == "None"
        and service.get("publishNotReadyAddresses") is True
        and chosen(service.get("selector")),
        "a disruption budget": budget.get("maxUnavailable") == 1
        and chosen(budget.get("selector", {}).get("matchLabels")),
        "a closed namespace": named.get(("NetworkPolicy", "closed"), {}).get("podSelector") == {},
        "network access to the other voters": {7400, 8080} <= reached,
    }
    return next((what for what, true in has.items() if not true), None)


def check_voters(manifests, state):
    if lack := lack_of_voters(manifests, state):
        sys.exit(f"web: voters lack {lack}")
    # Each of these mistakes must be found.
    mistakes = {
        "no StatefulSet": lambda kind, spec: kind == "StatefulSet" and spec.clear(),
        "no claim": lambda kind, spec: spec.pop("volumeClaimTemplates", None),
        "no anti-affinity": lambda kind, spec: kind == "StatefulSet" and spec["template"]["spec"].pop("affinity"),
        "one address for all": lambda kind, spec: kind == "Service" and spec.pop("clusterIP", None),
        "no name before it is ready": lambda kind, spec: kind == "Service" and spec.pop("publishNotReadyAddresses", None),
        "no budget": lambda kind, spec: kind == "PodDisruptionBudget" and spec.clear(),
        "a budget of other pods": lambda kind, spec: kind == "PodDisruptionBudget"
        and spec["selector"]["matchLabels"].update(app="ftp"),
        "no policy": lambda kind, spec: kind == "NetworkPolicy" and spec.update(podSelector={"matchLabels": {"app": "x"}}),
    }
    for name, make in mistakes.items():
        wrong = copy.deepcopy(manifests)
        for item in wrong:
            if item["metadata"]["name"] in ("web", "closed", "election") and "spec" in item:
                make(item["kind"], item["spec"])
        if not lack_of_voters([item for item in wrong if item.get("spec")], state):
            sys.exit(f"web: this mistake was not detected: {name}")
    print(f"voters have volume, machine, name, budget and network of their own; {len(mistakes)} mistakes are found")


# Replaces kubectl, because there is no cluster. Runs the commands that work offline, and records the others.
KUBECTL = r"""
kubectl() {
    case "$*" in
        *"create secret"*) command kubectl "$@" --dry-run=client --output=yaml | tee -a "$OUT/applied"; echo --- >> "$OUT/applied" ;;
        "apply -k "*) command kubectl kustomize "$3" > /dev/null ;;
        "apply -f -") cat > /dev/null ;;
        "apply -f "*) cat "$3" >> "$OUT/applied"; echo --- >> "$OUT/applied" ;;
        *" scale "* | *" delete "*) echo "${*:3}" >> "$OUT/changes" ;;
        *" exec "*) echo "$4" >> "$OUT/pods" ;;
        *) echo "kubectl $*: this test does not know how to check that" >&2; return 1 ;;
    esac
}
"""


def commands(page, section):
    """Returns the commands of the shell blocks below a heading."""
    found, fence, heading = [], None, None
    for line in page.splitlines():
        if line.startswith("```"):
            fence = None if fence else line
        elif fence == "```sh" and heading == section:
            found.append(line + "\n")
        elif not fence and line.startswith("#"):
            heading = line.strip("# ")
    return "".join(found)


def run_commands(program):
    """Runs the commands of docs/operations.md. Returns the objects created, the pods entered, and other changes."""
    page = (ROOT / "docs/operations.md").read_text()
    sections = ["Install", "Kubernetes", "Members in Kubernetes", "New keys in Kubernetes"]
    script = "".join(commands(page, section) for section in sections)
    with tempfile.TemporaryDirectory() as folder:
        work, out = pathlib.Path(folder, "work"), pathlib.Path(folder, "out")
        work.mkdir()
        out.mkdir()
        (work / "deploy").symlink_to(ROOT / "deploy")
        environment = os.environ | {"OUT": str(out), "PATH": f"{pathlib.Path(program).resolve().parent}:{os.environ['PATH']}"}
        done = subprocess.run(["bash", "-euo", "pipefail", "-c", KUBECTL + script], cwd=work, env=environment,
                              capture_output=True, text=True)
        if done.returncode != 0:
            sys.exit(f"the commands of docs/operations.md fail:\n{done.stderr}")
        objects = [made for made in yaml.safe_load_all((out / "applied").read_text()) if made]
        return objects, (out / "pods").read_text().split(), (out / "changes").read_text().splitlines()


def check_secrets(objects, pods, workloads):
    """Checks that docs/operations.md creates each secret that a pod names, with each file that its role reads."""
    made = {item["metadata"]["name"]: item["data"] for item in objects if item["kind"] == "Secret"}
    web = next(workload for workload in workloads if workload["metadata"]["name"] == "web")
    if len(set(pods)) != web["spec"]["replicas"] or not all(pod.startswith("web-") for pod in pods):
        sys.exit(f"docs/operations.md tells the pods {pods} of a new key")
    for workload in workloads:
        role, pod = workload["metadata"]["name"], workload["spec"]["template"]["spec"]
        files = set()
        for volume in pod["volumes"]:
            for source in volume.get("projected", {}).get("sources", []):
                name = source["secret"]["name"]
                if name not in made:
                    sys.exit(f"{role}: docs/operations.md creates no secret {name}")
                files |= made[name].keys()
        for variable in pod["containers"][0]["env"]:
            path = pathlib.PurePath(variable.get("value", ""))
            if path.parent == pathlib.PurePath("/run/symphony") and path.name not in files:
                sys.exit(f"{role}: docs/operations.md puts no {path.name} into its secrets")
    print(f"the commands of docs/operations.md create every secret of {len(workloads)} roles")


def run(program, arguments, environment):
    return subprocess.run([program, *arguments], env=environment, capture_output=True, text=True)


def check_role(program, workload, config_maps, pod_name):
    """Runs `config check` with the pod's files and environment. Returns the output of `config show`."""
    pod = workload["spec"]["template"]["spec"]
    container = pod["containers"][0]
    volumes = {volume["name"]: volume for volume in pod["volumes"]}
    with tempfile.TemporaryDirectory() as root:
        for mount in container["volumeMounts"]:
            folder = pathlib.Path(root + mount["mountPath"])
            folder.mkdir(parents=True)
            volume = volumes.get(mount["name"], {})
            files = SECRETS if "projected" in volume else {}
            if "configMap" in volume:
                files = config_maps[volume["configMap"]["name"]]
            for name, content in files.items():
                (folder / name).write_text(content)
        environment = {}
        for variable in container["env"]:
            value = variable.get("value") or pod_name
            value = re.sub(r"\$\((\w+)\)", lambda name: environment[name[1]], value)
            environment[variable["name"]] = root + value if value.startswith("/") else value
        role = container["args"][0]
        for arguments in (["config", "check", role], ["config", "show", role]):
            done = run(program, arguments, environment)
            if done.returncode != 0:
                sys.exit(f"{pod_name}: symphony {' '.join(arguments)}:\n{done.stderr}{done.stdout}")
        return done.stdout


def ports(role, text):
    """Returns the port of a role's health checks, and its parsed configuration."""
    shown = tomllib.loads(text)
    address = {
        "web": lambda: shown["web"]["listen"],
        "manager": lambda: shown["manager"]["listen"],
        "scraper": lambda: shown["scraper"]["operations"],
        "ftp": lambda: shown["ftp_server"]["operations"],
    }[role]()
    return int(address.rsplit(":", 1)[1]), shown


def check_changes(program, changes, workloads, config_maps):
    """Checks that the commands for changing members name existing objects, and that new pods need no new manifest."""
    web = next(workload for workload in workloads if workload["metadata"]["name"] == "web")
    claim = web["spec"]["volumeClaimTemplates"][0]["metadata"]["name"]
    if changes != ["scale statefulset web --replicas=5", f"delete pvc/{claim}-web-2 pod/web-2"]:
        sys.exit(f"docs/operations.md changes members with {changes}")
    for pod in ("web-4", "web-5"):
        address = tomllib.loads(check_role(program, web, config_maps, pod))["node"]["address"]
        if address != f"{pod}.{web['spec']['serviceName']}:7400":
            sys.exit(f"{pod} would add itself as {address}")


def check_browser(browser, manifests):
    """Checks that the browser has no secret, that only scrapers reach it, and that it reaches nothing."""
    pod = browser["spec"]["template"]
    policies = [item["spec"] for item in manifests if item["kind"] == "NetworkPolicy"]
    labels = pod["metadata"]["labels"].items()
    own = [policy for policy in policies if policy["podSelector"].get("matchLabels", {}).items() <= labels]
    callers = [rule.get("from") for policy in own for rule in policy.get("ingress", [])]
    assert callers == [[{"podSelector": {"matchLabels": {"app": "scraper"}}}]], callers
    assert any("Egress" in policy["policyTypes"] for policy in own) and not any("egress" in policy for policy in own)
    assert all("emptyDir" in volume for volume in pod["spec"]["volumes"])
    assert pod["spec"]["automountServiceAccountToken"] is False


def main():
    program, path = sys.argv[1:]
    manifests = list(yaml.safe_load_all(pathlib.Path(path).read_text()))
    objects, pods, changes = run_commands(program)
    check_schemas(manifests + objects)
    config_maps = {item["metadata"]["name"]: item["data"] for item in manifests if item["kind"] == "ConfigMap"}
    workloads = [item for item in manifests if item["kind"] in ("StatefulSet", "Deployment")]
    browser = next(item for item in workloads if item["metadata"]["name"] == "browser")
    workloads.remove(browser)
    check_browser(browser, manifests)
    check_secrets(objects, pods, workloads)
    addresses = set()
    for workload in workloads:
        name, spec = workload["metadata"]["name"], workload["spec"]
        pod = spec["template"]["spec"]
        check_security(name, pod)
        first = spec.get("ordinals", {}).get("start", 0)
        for ordinal in range(first, first + spec["replicas"]):
            port, shown = ports(name, check_role(program, workload, config_maps, f"{name}-{ordinal}"))
            container = pod["containers"][0]
            known = {named["name"]: named["containerPort"] for named in container["ports"]}
            for probe in ("livenessProbe", "readinessProbe"):
                ask = container[probe]["httpGet"]
                if (known[ask["port"]], ask["scheme"]) != (port, "HTTPS"):
                    sys.exit(f"{name}: {probe} does not ask https at port {port}")
            if name == "web":
                addresses.add(shown["node"]["address"])
                state = shown["node"]["state"]
                members = {member["address"] for member in shown["node"]["members"]}
    if addresses != members:
        sys.exit(f"the members are {members}, the pods are {addresses}")
    check_voters(manifests, state)
    check_changes(program, changes, workloads, config_maps)
    print(f"{len(workloads)} roles accept their configuration; the members are {', '.join(sorted(members))}")


if __name__ == "__main__":
    main()
