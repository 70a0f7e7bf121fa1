"""Checks that each item of each sample list keeps its id, its fields and their values.

Usage: lists.py RELEASED_PROGRAM NEW_PROGRAM
"""

import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
SAMPLES = [
    "tests/releases/samples/*/*.csv",
    "tests/releases/samples/json/*",
    "node-linux/readers/feed/tests/files/*.*",
    "node-linux/shop/*.csv",
]
SETTINGS = {"sizes.csv": 'key = ["Article", "Size"]', "makes.csv": 'key = ["Make", "Kind"]'}
Fields = dict[str, Any]


def read(program: Path, sample: Path, folder: Path) -> dict[str, Fields]:
    """Returns the fields of each item by its id. A list that is refused has none."""
    (folder / "symphony.toml").write_text(f'[[feeds]]\nname = "list"\npath = "*"\n{SETTINGS.get(sample.name, "")}\n')
    command = [program, "preview", sample, "--json"]
    ended = subprocess.run(command, cwd=folder, capture_output=True, timeout=60, check=False)
    assert ended.returncode in (0, 1), f"{sample.name}: {ended.stderr.decode()}"
    items = map(json.loads, ended.stdout.splitlines())
    # A release may take HTML for a product's page.
    return {item["id"]: item["fields"] for item in items if item.get("site") == "list"}


def differences(before: dict[str, Fields], after: dict[str, Fields]) -> Iterator[str]:
    for item_id, fields in before.items():
        if item_id not in after:
            yield f"no item has the id of {fields}"
            continue
        for name, value in fields.items():
            now = after[item_id].get(name)
            if now != value:
                yield f"{name}: {value!r} became {now!r}"


def lists_keep_their_ids_and_fields(old: Path, new: Path, folder: Path) -> None:
    found = []
    for pattern in SAMPLES:
        items = 0
        for sample in sorted(ROOT.glob(pattern)):
            before = read(old, sample, folder)
            after = read(new, sample, folder)
            items += len(before)
            found += [f"{sample.name}: {it}" for it in differences(before, after)]
        assert items, f"the release reads nothing of {pattern}"
        print(f"  {items} items of {pattern}", flush=True)
    assert not found, "lists are read differently:\n" + "\n".join(found)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        lists_keep_their_ids_and_fields(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), Path(scratch))
