"""Runs rustc and rustdoc on a crate's sources, with the libraries that `cargo test --workspace` has built."""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import cache
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
# The packages that other programs may use. The others promise only what these re-export.
INTERFACES = {"symphony", "symphony-adapters", "symphony-core", "symphony-model", "symphony-raft"}

# Returns the description of a library by its name; None if it is not of the workspace.
Describer = Callable[[str], Path | None]


@dataclass
class Target:
    """A library, program, example or test of a package."""

    package: str
    version: str
    folder: Path
    kind: str
    name: str
    source: Path
    edition: str


@dataclass
class Build:
    """What cargo passes to the compiler for a workspace."""

    externs: dict[str, str]
    search_paths: set[str]
    features: dict[str, list[str]]

    def options(self, target: Target, externs: dict[str, str] | None = None) -> list[str]:
        """Returns the options that compile `target` with these libraries. `externs` replaces some of them."""
        options = [str(target.source), f"--crate-name={target.name.replace('-', '_')}", f"--edition={target.edition}"]
        options += [f"--extern={name}={path}" for name, path in (self.externs | (externs or {})).items()]
        options += [f"-L{path}" for path in sorted(self.search_paths)]
        return (
            options + [f"--cfg={feature}" for feature in self.features.get(target.package, [])] + ["--cap-lints=allow"]
        )


def released_commits() -> list[str]:
    """Returns the commits of all releases, the latest last."""
    return [line.split()[0] for line in (HERE / "list").read_text().splitlines()]


def targets(folder: Path) -> list[Target]:
    """Returns the targets of the workspace in `folder`."""
    command = ["cargo", "metadata", "--no-deps", "--format-version=1", f"--manifest-path={folder}/Cargo.toml"]
    return [
        Target(
            package=package["name"],
            version=package["version"],
            folder=Path(package["manifest_path"]).parent,
            kind=target["kind"][0],
            name=target["name"],
            source=Path(target["src_path"]),
            edition=target["edition"],
        )
        for package in json.loads(subprocess.check_output(command))["packages"]
        for target in package["targets"]
    ]


def environment(target: Target) -> dict[str, str]:
    """Returns the variables that cargo and the build script of `symphony` would set."""
    return {
        "CARGO_CRATE_NAME": target.name,
        "CARGO_MANIFEST_DIR": str(target.folder),
        "CARGO_PKG_NAME": target.package,
        "CARGO_PKG_VERSION": target.version,
        "CARGO_PKG_VERSION_PATCH": target.version.split(".")[2],
        "CARGO_TARGET_TMPDIR": str(ROOT / "target/tmp"),
        "SYMPHONY_VERSION": target.version,
    }


@cache
def workspace() -> Build:
    return record(ROOT, ["test", "--doc", "--workspace"], {})


def record(folder: Path, command: list[str], variables: dict[str, str]) -> Build:
    """Runs a cargo command that calls rustdoc, and returns what it passes."""
    arguments = ROOT / f"target/releases/arguments-{os.getpid()}"
    arguments.mkdir(parents=True)
    variables = variables | {"RUSTDOC": str(HERE / "record-arguments"), "ARGUMENTS_FOLDER": str(arguments)}
    run("cargo", *command, "--quiet", "--locked", cwd=folder, env=variables)
    build = Build({}, set(), {})
    for path in sorted(arguments.iterdir()):
        text = path.read_text()
        build.externs |= re.findall(r"^--extern\n(\w+)=(.+)", text, re.MULTILINE)
        build.search_paths.update(re.findall(r"^-L\n(.+)", text, re.MULTILINE))
        build.features[path.name] = re.findall(r"^--cfg\n(feature=.+)", text, re.MULTILINE)
    shutil.rmtree(arguments)
    return build


def describer(crates: Iterable[Target], build: Build, folder: Path) -> Describer:
    """Returns a function that describes each library among `crates` once."""
    libraries = {crate.name: crate for crate in crates if crate.kind == "lib"}
    return cache(lambda name: describe(libraries[name], build, folder) if name in libraries else None)


def describe(library: Target, build: Build, folder: Path) -> Path:
    """Writes the public items of a library as rustdoc's JSON, and returns the file."""
    options = ["-Zunstable-options", "--output-format=json", "--document-hidden-items", f"--out-dir={folder}"]
    # Without the private items, cargo-semver-checks would take sealed traits for open ones.
    options += ["--document-private-items", "--crate-type=lib"]
    run("rustdoc", *build.options(library), *options, env=environment(library) | {"RUSTC_BOOTSTRAP": "1"})
    return folder / f"{library.name}.json"


def run(*command: str | Path, cwd: Path = ROOT, env: dict[str, str] | None = None) -> None:
    if subprocess.run(command, cwd=cwd, env=os.environ | (env or {}), check=False).returncode != 0:
        sys.exit(f"failed: {' '.join(map(str, command[:3]))} ...")


def lines_of(path: Path) -> set[str]:
    """Returns the lines of a file, if it exists, without comments."""
    lines = path.read_text().splitlines() if path.exists() else []
    return {line for line in lines if line and not line.startswith("#")}
