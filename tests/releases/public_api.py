"""Compares the libraries and the C header with every release.

It needs `cargo test --workspace --no-run`.

A release is not compiled: COMMIT.api describes it, and `tests/releases/libraries COMMIT describe` writes that file.
Only the latest list is whole. An earlier one has the facts that the later ones lack, and is deleted if none are left.

The comparison takes every change of a signature for a break. If one is harmless, such as a parameter that accepts more
types, put the reported line into COMMIT.compatible, below a comment with the reason.

Rustdoc does not say whether a future or an `impl Trait` is `Send`. For that, `libraries` compiles old programs.
"""

import gc
import json
import re
import subprocess
import sys
from collections.abc import Iterator
from functools import reduce
from pathlib import Path

import signatures
from crates import HERE, INTERFACES, ROOT, Describer, describer, lines_of, released_commits, targets, workspace
from signatures import Facts

HEADER = "node-mcu/ffi/symphony.h"
INDENT = "    "


def main() -> None:
    # The descriptions are large trees without cycles, and a search for cycles would take most of the time.
    gc.disable()
    describe = describer(targets(ROOT), workspace(), ROOT / "target/releases/today")
    lists = read_lists()
    latest = released_commits()[-1]
    if latest not in lists:
        sys.exit(f"error: {latest}.api is missing: run tests/releases/libraries {latest} describe")

    problems = [problem for commit in lists for problem in compare(commit, lists, describe)]
    if problems:
        sys.exit("\n".join(problems))


def compare(commit: str, lists: dict[str, Facts], describe: Describer) -> list[str]:
    """Compares today's crates with one release, and returns the errors."""
    released, *later = list(lists.values())[list(lists).index(commit) :]
    # Today's facts differ by release, because they use the release's name for an item with several paths.
    today = facts(ROOT, describe, released, *later)

    found = list(signatures.breaks(released, today))
    if later:
        # Only a whole list shows that a trait requires more.
        found = [line for line in found if f" now {signatures.REQUIRES}" not in line]
    accepted = lines_of(HERE / f"{commit}.compatible")
    problems = [f"error: breaks release {commit}: {line}" for line in found if line not in accepted]
    problems += [f"error: is repaired, so remove it from {commit}.compatible: {line}" for line in accepted - set(found)]
    if not problems:
        print(f"ok: {sum(map(len, released.values()))} facts about {len(released)} names of release {commit}")
    return problems


def facts(source: Path, describe: Describer, *released: Facts) -> Facts:
    """Returns the facts about the libraries, their features and the C header in the folder `source`."""
    command = ["cargo", "metadata", "--no-deps", "--format-version=1", f"--manifest-path={source}/Cargo.toml"]
    packages = json.loads(subprocess.check_output(command))["packages"]
    features = {each["name"].replace("-", "_"): each["features"] for each in packages if each["name"] in INTERFACES}

    found = signatures.facts(sorted(features), describe, *released)
    for library, own in features.items():
        found[library].update(f"feature {name}" for name in own)
        found[library].update(f"default feature {name}" for name in own.get("default", []))
    # The first release has no C library.
    if (source / HEADER).exists():
        found[Path(HEADER).name] = set(declarations((source / HEADER).read_text()))
    return found


def declarations(header: str) -> Iterator[str]:
    """Yields the macros, constants, structs and functions of a header that cbindgen has written."""
    code = re.sub(r"//.*|/\*(?s:.*?)\*/", "", header)
    for name, value in re.findall(r"^#define (\w+)(.*)", code, re.MULTILINE):
        yield f"#define {name}" + ("" if name == "SY_VERSION_MINOR" else value.rstrip())

    code = " ".join(re.sub(r"(?m)^#.*", "", code).split())
    for constants, name in re.findall(r"typedef enum \{(.*?)\} (\w+);", code):
        yield from (f"enum {name}: {constant}" for constant in re.findall(r"\w+ = -?\d+", constants))
    yield from re.findall(r"typedef struct \{.*?\} \w+;", code)
    code = re.sub(r"return [^;]*", "", code)
    for start, parameters in re.findall(r"(\w[\w *]*\bsy_\w+)\(([^()]*)\);", code):
        types = re.sub(r"(?<=[ *])\w+(?=,|$)", "", parameters).replace(" ,", ",").strip()
        yield f"{start}({types})"


def shorten_earlier_lists() -> None:
    """Leaves each fact only in the list of the latest release that has it."""
    later: list[Facts] = []
    for commit, own in reversed(read_lists().items()):
        rest = reduce(signatures.without, later, own)
        later.append(own)
        if rest:
            write(HERE / f"{commit}.api", rest)
        else:
            (HERE / f"{commit}.api").unlink()


def read_lists() -> dict[str, Facts]:
    """Returns the list of each release that has one, the earliest first."""
    paths = [HERE / f"{commit}.api" for commit in released_commits()]
    return {path.stem: read(path) for path in paths if path.exists()}


def write(path: Path, found: Facts) -> None:
    lines = ["# What programs of this release can rely on. `libraries` has written it for public_api.py: do not edit."]
    for name, own in sorted(found.items()):
        lines += [name, *(INDENT + fact for fact in sorted(own))]
    path.write_text("\n".join(lines) + "\n")


def read(path: Path) -> Facts:
    found: Facts = {}
    own: set[str] = set()
    for line in path.read_text().splitlines()[1:]:
        if line.startswith(INDENT):
            own.add(line.removeprefix(INDENT))
        else:
            own = found.setdefault(line, set())
    return found


if __name__ == "__main__":
    main()
