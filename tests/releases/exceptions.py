"""Applies exceptions.toml to a copy of a release's tests."""

import sys
import tomllib
from dataclasses import dataclass, field
from pathlib import Path

from crates import HERE, released_commits

FILE = HERE / "exceptions.toml"


@dataclass
class Expectation:
    """What the tests of some releases expect, and today's core need not do."""

    until: str
    skip: list[str] = field(default_factory=list)
    edit: list[dict[str, str]] = field(default_factory=list)


def apply(commit: str, source: Path) -> list[str]:
    """Edits the tests in `source`, which must be a copy of the release. Returns the names of the tests to skip."""
    releases = released_commits()
    tests = {path: path.read_text() for path in source.glob("core/tests/**/*.rs")}
    skipped = []

    for table in tomllib.loads(FILE.read_text())["exception"]:
        expectation = Expectation(**table)
        if releases.index(commit) > releases.index(expectation.until):
            continue

        # Earlier releases may lack the test, but the last one must have it.
        needed = [f"fn {name}(" for name in expectation.skip] + [edit["old"] for edit in expectation.edit]
        missing = [code for code in needed if all(code not in text for text in tests.values())]
        if missing and commit == expectation.until:
            sys.exit(f"{FILE.name} names code that the tests of {commit} do not have: {missing}")

        skipped += expectation.skip
        for edit in expectation.edit:
            tests = {path: text.replace(edit["old"], edit["new"]) for path, text in tests.items()}

    for path, text in tests.items():
        path.write_text(text)
    return skipped
