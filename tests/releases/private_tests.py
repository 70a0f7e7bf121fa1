"""Leaves out the tests of a release that use its inner crates or hidden modules, because those promise nothing."""

import re
from pathlib import Path

from crates import INTERFACES, Target, targets

STRING = re.compile(r'"[^"\n]*"')
HIDDEN_MODULE = re.compile(r"#\[doc\(hidden\)\]\s*(?:#.*\s*)*pub mod (\w+)")


def leave_out(source: Path, tests: list[Target]) -> list[Target]:
    """Returns the tests that remain, and empties their private modules. `source` must be a copy of the release."""
    private = private_paths(source)

    def is_private_file(file: Path) -> bool:
        code = STRING.sub("", file.read_text())
        return private.search(code) is not None

    def is_private(module: Path) -> bool:
        return any(map(is_private_file, files_of(module)))

    # All tests of a package in tests/ build on its library.
    dropped = {test.package for test in tests if test.kind == "lib" and is_private(test.source)}
    remaining = [test for test in tests if test.package not in dropped]
    for test in remaining:
        is_folder = test.source.name == "main.rs" and not is_private_file(test.source)
        modules = set(test.source.parent.glob("*.rs")) - {test.source} if is_folder else {test.source}
        for module in sorted(filter(is_private, modules)):
            print(f"private, and left out: {module.relative_to(source)}")
            module.write_text("")
    for package in sorted(dropped):
        print(f"private, and left out: {package}")
    return remaining


def private_paths(source: Path) -> re.Pattern[str]:
    """Returns a pattern for paths such as `symphony_store::Store` and `symphony_raft::{Node, supervisor::ToldTime}`."""
    patterns = []
    for library in targets(source):
        if library.kind != "lib" or library.folder.is_relative_to(source / "tests"):
            continue
        if library.package in INTERFACES:
            hidden = HIDDEN_MODULE.findall(library.source.read_text())
            patterns += [rf"\b{library.name}::(\{{[^;]*\b)?{module}\b" for module in hidden]
        else:
            patterns.append(rf"\b{library.name}::")
    # An empty pattern would match everything.
    return re.compile("|".join(patterns) or "(?!)")


def files_of(module: Path) -> list[Path]:
    """Returns the files of a module and of its submodules."""
    folder = module.parent if module.name == "lib.rs" else module.with_suffix("")
    return [module, *folder.rglob("*.rs")]
