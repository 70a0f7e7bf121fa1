#!/usr/bin/env python3
"""Measures `cargo test -p symphony-raft fuzz` with a seeded sample of mutants of the code that packets reach.

cargo-mutants lists the mutants. Each is tried in a copy of the repository, until the first test fails. One that does
not compile is replaced by the next. Whether a survivor breaks a safety rule is left to the reader.
"""

import argparse
import hashlib
import json
import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
WORK = ROOT / "target/fuzz-sample"
COPY = WORK / "source"

# Files in core/src. LEFT_OUT are those among them that only serve recordings and tests.
REACHED = ["secure.rs", "secure/*", "node.rs", "node/*", "election.rs", "election/*", "capacity.rs", "document.rs",
           "keys.rs", "message.rs", "persistence.rs", "promise.rs", "quorum.rs"]
LEFT_OUT = ["election/recorded.rs", "election/snapshot.rs", "election/typed.rs"]

# A test that takes longer hangs.
SECONDS_MAX = 180

Mutant = dict[str, Any]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seed", type=int)
    parser.add_argument("--size", type=int, default=40)
    parser.add_argument("--only", default="", metavar="REGEX", help="draw only among the mutants with such a name")
    arguments = parser.parse_args()

    copy_repository()
    program = build()
    if program is None or first_failure(program):
        raise SystemExit("the tests fail without a mutant")
    mutants = [mutant for mutant in shuffled_mutants(arguments.seed) if re.search(arguments.only, mutant["name"])]

    caught = tried = 0
    for mutant in mutants:
        if tried == arguments.size:
            break
        program = build_with(mutant)
        if program is not None:
            failure = first_failure(program)
            tried += 1
            caught += failure is not None
            print(f"{failure or 'SURVIVED':<9} {mutant['name']}", flush=True)
    print(f"seed {arguments.seed}: {caught} of {tried} caught, drawn from {len(mutants)}")


def copy_repository() -> None:
    shutil.rmtree(COPY, ignore_errors=True)
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    for name in subprocess.check_output(listing, cwd=ROOT, text=True).split("\0"):
        if (ROOT / name).is_file():
            (COPY / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, COPY / name)


def shuffled_mutants(seed: int) -> list[Mutant]:
    command = ["cargo", "mutants", "--package", "symphony-raft", "--list", "--json"]
    command += [f"--file=core/src/{name}" for name in REACHED] + [f"--exclude=core/src/{name}" for name in LEFT_OUT]
    mutants = json.loads(subprocess.check_output(command, cwd=COPY))
    return sorted(mutants, key=lambda mutant: hashlib.sha256(f"{seed} {mutant['name']}".encode()).digest())


def build_with(mutant: Mutant) -> str | None:
    path = COPY / mutant["file"]
    original = path.read_bytes()
    subprocess.run(["patch", "--quiet", path], input=mutant["diff"], text=True, check=True)
    program = build()
    path.write_bytes(original)
    return program


def build() -> str | None:
    """Returns the test program; none if it does not compile."""
    command = ["cargo", "test", "--locked", "-p", "symphony-raft", "--test=core", "--no-run", "--message-format=json"]
    variables = os.environ | {"CARGO_INCREMENTAL": "1", "CARGO_TARGET_DIR": str(WORK / "target")}
    result = subprocess.run(command, cwd=COPY, env=variables, capture_output=True, text=True, check=False)
    programs = [json.loads(line).get("executable") for line in result.stdout.splitlines()]
    return next(filter(None, programs), None)


def first_failure(program: str) -> str | None:
    """Returns the rule that the first failing test names, or else that test."""
    listing = subprocess.check_output([program, "fuzz", "--list"], text=True)
    for test in re.findall(r"(.*): test", listing):
        try:
            command = [program, "--exact", test]
            result = subprocess.run(command, capture_output=True, text=True, timeout=SECONDS_MAX, check=False)
        except subprocess.TimeoutExpired:
            return "hangs"
        if result.returncode != 0:
            rule = re.search(r"Broken: (rule \d+)", result.stdout)
            return rule[1] if rule else test
    return None


if __name__ == "__main__":
    main()
