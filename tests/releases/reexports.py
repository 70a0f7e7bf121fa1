"""Copies the items that a library re-exports from other crates of the workspace into its rustdoc JSON.

Rustdoc describes such an item only by its path, so cargo-semver-checks takes an item that has moved to another crate
for a missing one. After the copy, it compares fields, methods and traits as if the item had never moved.
The format is described at https://docs.rs/rustdoc-types.
"""

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

Json = dict[str, Any]

# The number by which a description refers to its own crate.
LOCAL = 0
# The members whose numbers are ids of items.
ID_MEMBERS = {"id", "fields", "implementations", "impls", "items", "tuple", "variants"}


def inline(description: Path, describe: Callable[[str], Path | None]) -> Path:
    """Writes a description with the re-exported items, and returns its file.

    `describe` returns the description of a crate, or None if the crate is not of this workspace.
    """
    library = json.loads(description.read_text())
    seen = {library["index"][str(library["root"])]["name"]}
    # A crate may re-export what it has from a third one.
    while names := set(reexported_crates(library)) - seen:
        seen |= names
        for path in filter(None, map(describe, sorted(names))):
            append(library, json.loads(path.read_text()))
    resolve(library)
    result = description.with_suffix(".inlined.json")
    result.write_text(json.dumps(library))
    return result


def reexported_crates(library: Json) -> Iterator[str]:
    """Yields the crate of each item that a `pub use` names."""
    for item in library["index"].values():
        target = library["paths"].get(str(item["inner"].get("use", {}).get("id")))
        if target and item["visibility"] == "public":
            yield target["path"][0]


def append(library: Json, other: Json) -> None:
    """Adds all items of another crate as local ones, with unused ids. No module of `library` contains them."""
    first_id = 1 + max(map(int, [*library["index"], *library["paths"]]))
    first_crate = max(map(int, library["external_crates"]))
    other["index"][str(other["root"])]["inner"]["module"]["is_crate"] = False
    for table in ("index", "paths"):
        for key, entry in other[table].items():
            if entry["crate_id"] != LOCAL:
                entry["crate_id"] += first_crate
            library[table][str(first_id + int(key))] = renumbered(entry, lambda number: first_id + number)
    for key, crate in other["external_crates"].items():
        library["external_crates"][str(first_crate + int(key))] = crate


def resolve(library: Json) -> None:
    """Points each reference to an item of an appended crate at that item."""
    names = {int(key): (entry["kind"], *entry["path"]) for key, entry in library["paths"].items()}
    local = {name: number for number, name in names.items() if library["paths"][str(number)]["crate_id"] == LOCAL}
    moved = {
        number: local[name]
        for number, name in names.items()
        if name in local and library["paths"][str(number)]["crate_id"] != LOCAL
    }
    library["index"] = {
        key: renumbered(item, lambda number: moved.get(number, number))
        for key, item in library["index"].items()
        if int(key) not in moved
    }


def renumbered(value: Any, change: Callable[[int], int], member: str = "") -> Any:
    """Returns a part of a description with all its ids changed. `member` is the name under which it stands."""
    if isinstance(value, list):
        return [renumbered(element, change, member) for element in value]
    if isinstance(value, dict):
        # The members of `links` are named after the text of each link.
        return {name: renumbered(part, change, "id" if member == "links" else name) for name, part in value.items()}
    return change(value) if isinstance(value, int) and member in ID_MEMBERS else value
