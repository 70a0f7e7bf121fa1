"""Checks that the adapters compile without a warning with each feature alone, and with none.

The compiler gets only the dependencies that the feature enables, but as `cargo clippy --workspace` has compiled them.
Cargo would compile them again for each feature, which takes minutes. So this check does not notice code that needs a
feature of a dependency which Cargo.toml does not name. `cargo check --no-default-features --features NAME` does.
"""

import json
import os
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
ADAPTERS = ROOT / "adapters"
# As in .ci/steps/lint, so that nothing is compiled again.
CLIPPY = ["clippy", "--workspace", "--all-targets", "--features=symphony-tests/full", "--locked"]
CLIPPY += ["--message-format=json", "--", "-D", "warnings"]

# The file of each library, by its name and version.
Libraries = dict[tuple[str, str], Path]


def main() -> None:
    features = tomllib.loads((ADAPTERS / "Cargo.toml").read_text())["features"].keys() - {"default"}
    libraries = compiled_libraries()
    if failed := [name or "no feature" for name in ["", *features] if not compiles(name, libraries)]:
        sys.exit(f"the adapters do not compile with only: {', '.join(failed)}")


def compiled_libraries() -> Libraries:
    """Returns the libraries and procedural macros that clippy has used."""
    libraries = {}
    for message in map(json.loads, cargo(*CLIPPY)):
        if message["reason"] != "compiler-artifact" or message["profile"]["test"]:
            continue
        file = Path(message["filenames"][0])
        # A library with code is for build scripts and macros.
        if file.suffix == ".rmeta" or message["target"]["kind"] == ["proc-macro"]:
            version = message["package_id"].replace("#", "@").rpartition("@")[2]
            libraries[message["target"]["name"], version] = file
    return libraries


def compiles(feature: str, libraries: Libraries) -> bool:
    """Returns whether the adapters compile with one feature. The compiler prints its errors."""
    selection = ["--package=symphony-adapters", "--no-default-features", f"--features={feature}", "--locked"]
    tree = cargo("tree", *selection, "--edges=normal", "--depth=1", "--prefix=none", "--format={lib}|{p}|{f}")
    (_, _, enabled), *dependencies = (line.split("|") for line in tree)
    options = [f'--cfg=feature="{name}"' for name in enabled.split(",") if name]
    for name, package, _ in dependencies:
        options.append(f"--extern={name}={libraries[name, package.split()[1].removeprefix('v')]}")
    options += {f"-Ldependency={file.parent}" for file in libraries.values()}
    package = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]
    options += [f"--edition={package['edition']}", "--crate-type=lib", "--emit=metadata", "--deny=warnings"]
    environment = os.environ | {"CARGO_MANIFEST_DIR": str(ADAPTERS), "CARGO_PKG_VERSION": package["version"]}
    with tempfile.TemporaryDirectory() as folder:
        command = ["rustc", str(ADAPTERS / "src/lib.rs"), "--crate-name=checked", f"--out-dir={folder}", *options]
        return subprocess.run(command, cwd=ROOT, env=environment, check=False).returncode == 0


def cargo(*arguments: str) -> list[str]:
    return subprocess.check_output(["cargo", "--quiet", *arguments], cwd=ROOT, text=True).splitlines()


if __name__ == "__main__":
    main()
