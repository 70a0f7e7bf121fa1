#!/usr/bin/env python3
"""Builds the Rust of docs/own-firmware.md as a user does: in a crate outside the checkout, from a git URL."""

import os
import re
import shutil
import subprocess
import tempfile
import textwrap
import tomllib
from pathlib import Path

from emulators import REPOSITORY

NODE_MCU = REPOSITORY / "node-mcu"
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", NODE_MCU / "target")).resolve()
IMAGE = TARGET / "outside/my-firmware"


def blocks(language: str) -> list[str]:
    return re.findall(f"```{language}\n(.*?)```", (REPOSITORY / "docs/own-firmware.md").read_text(), re.DOTALL)


def publish() -> str:
    """Commits the working tree to another repository, and returns its URL."""
    folder = TARGET / "outside/symphony.git"
    subprocess.run(["git", "init", "--quiet", "--bare", folder], check=True)
    git = ["git", f"--git-dir={folder}", "--work-tree=.", "-c", "user.name=Test", "-c", "user.email=test@example.com"]
    subprocess.run([*git, "add", "--all"], cwd=REPOSITORY, check=True)
    subprocess.run([*git, "commit", "--quiet", "--allow-empty", "--message=Snapshot"], cwd=REPOSITORY, check=True)
    return folder.as_uri()


def copy_programs(crate: Path) -> None:
    """Copies the two programs from which the page quotes."""
    shutil.copytree(NODE_MCU / "own-stack", crate)
    shutil.copytree(NODE_MCU / "stm32f429/src", crate / "src/bin/my-board")
    source = "".join(path.read_text() for path in crate.rglob("*.rs"))
    # tests/firmware/superloop builds this one.
    source += (NODE_MCU / "superloop/src/lib.rs").read_text()
    for block in blocks("rust"):
        assert block in source or textwrap.indent(block, "    ") in source, f"no program has this code:\n{block}"


def write_manifest(crate: Path, url: str) -> None:
    [dependencies] = blocks("toml")
    # With this package and the workspace's profile, the crate reuses the dependencies that the boards have compiled.
    dependencies += 'symphony-macro-features = { git = "URL" }\n'

    manifest = (crate / "Cargo.toml").read_text().replace("symphony-own-stack", IMAGE.name)
    manifest = re.sub(r".*\{ path = .*\n", "", manifest)
    manifest = manifest.replace("[dependencies]\n", dependencies.replace("URL", url))
    (crate / "Cargo.toml").write_text(manifest + release_profile())


def release_profile() -> str:
    [profile] = re.findall(r"\n\[profile\.release\]\n.*?\n\n", (NODE_MCU / "Cargo.toml").read_text(), re.DOTALL)
    return profile


def lock(crate: Path) -> None:
    """Adds the git URL to a copy of the workspace's lock file. No other version may change."""
    shutil.copy(NODE_MCU / "Cargo.lock", crate)
    subprocess.run(["cargo", "update", "--quiet", "--workspace"], cwd=crate, check=True)
    unlocked = registry_packages(crate) - registry_packages(NODE_MCU)
    assert not unlocked, unlocked


def registry_packages(folder: Path) -> set[tuple[str, str]]:
    packages = tomllib.loads((folder / "Cargo.lock").read_text())["package"]
    return {(package["name"], package["version"]) for package in packages if "checksum" in package}


def build(crate: Path) -> None:
    """Uses a copy of the script that finds a compiler for the target."""
    command = [shutil.copy(NODE_MCU / "build", crate), IMAGE.name, "thumbv7em-none-eabi"]
    image = subprocess.check_output(command, env=os.environ | {"CARGO_TARGET_DIR": str(TARGET)}, text=True)
    shutil.copy(image.strip(), IMAGE)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        crate = Path(folder) / IMAGE.name
        copy_programs(crate)
        write_manifest(crate, publish())
        lock(crate)
        build(crate)
    print(IMAGE)


if __name__ == "__main__":
    main()
