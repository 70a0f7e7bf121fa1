"""Builds the manual's Rust programs for a PC as a reader would: in a crate outside the checkout, from git.

Usage: library.py [COMMIT]

The programs are those of docs/library.md, of the core's front page, of the folders `examples`, and the list of promised
names. They come from COMMIT, which is the latest commit by default. The libraries always come from the latest commit,
and their dependencies from its lock file. tests/firmware/outside.py does the same for firmware.
"""

import re
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PACKAGE = """
[package]
name = "reader"
edition = "2024"

[lints.rust]
warnings = "deny"
"""
NAMES = "adapters/tests/promised_names.rs"


def main(commit: str = "HEAD") -> None:
    page = show(commit, "docs/library.md")
    (dependencies,) = blocks(page, "toml")
    dependencies += 'symphony-raft = { git = "URL" }\n'
    dependencies = dependencies.replace('"URL"', f'"{ROOT.as_uri()}", rev = "{git("rev-parse", "HEAD").strip()}"')

    sources = {f"src/bin/page-{number}.rs": code for number, code in enumerate(blocks(page, "rust"), start=1)}
    for path in files(commit, "core/examples/", "adapters/examples/"):
        sources[f"src/bin/{Path(path).name}"] = show(commit, path)
    for path in files(commit, NAMES):
        sources[f"tests/{Path(path).name}"] = show(commit, path)
    front_page = re.findall(r"^//!.*\n", show(commit, "core/src/lib.rs"), re.MULTILINE)
    sources["src/lib.rs"] = "".join(front_page)

    with tempfile.TemporaryDirectory() as folder:
        crate = Path(folder)
        for name, text in {"Cargo.toml": PACKAGE + dependencies, **sources}.items():
            (crate / name).parent.mkdir(parents=True, exist_ok=True)
            (crate / name).write_text(text)

        lock(crate)
        options = ["--locked", f"--target-dir={ROOT}/target/library"]
        subprocess.run(["cargo", "build", "--all-targets", *options], cwd=crate, check=True)
        subprocess.run(["cargo", "test", "--doc", *options], cwd=crate, check=True)
    print(f"ok: {len(sources)} programs of {commit}")


def files(commit: str, *paths: str) -> list[str]:
    return git("ls-tree", "--name-only", commit, *paths).split()


def show(commit: str, path: str) -> str:
    return git("show", f"{commit}:{path}")


def blocks(page: str, language: str) -> list[str]:
    return re.findall(f"```{language}\n(.*?)```", page, re.DOTALL)


def lock(crate: Path) -> None:
    """Derives the lock file of a crate from the committed one."""
    committed = show("HEAD", "Cargo.lock")
    file = crate / "Cargo.lock"
    file.write_text(committed)
    subprocess.run(["cargo", "update", "--workspace", "--quiet"], cwd=crate, check=True)
    if unlocked := registry_packages(file.read_text()) - registry_packages(committed):
        sys.exit(f"not in Cargo.lock: {sorted(unlocked)}")


def registry_packages(lock_file: str) -> set[str]:
    packages = tomllib.loads(lock_file)["package"]
    return {f"{package['name']} {package['version']}" for package in packages if "checksum" in package}


def git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
