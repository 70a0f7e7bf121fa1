"""Builds each Rust example of docs/library.md as a reader would: in a crate outside the checkout, from git.

The crate gets the latest commit, and its other dependencies in the versions of that commit's lock file.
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


def main() -> None:
    page = (ROOT / "docs/library.md").read_text()
    (dependencies,) = blocks(page, "toml")
    dependencies = dependencies.replace('"URL"', f'"{ROOT.as_uri()}", rev = "{git("rev-parse", "HEAD").strip()}"')
    examples = blocks(page, "rust")

    with tempfile.TemporaryDirectory() as folder:
        crate = Path(folder)
        (crate / "Cargo.toml").write_text(PACKAGE + dependencies)
        (crate / "src/bin").mkdir(parents=True)
        for number, example in enumerate(examples, start=1):
            (crate / f"src/bin/example-{number}.rs").write_text(example)

        lock(crate)
        subprocess.run(["cargo", "build", "--locked", f"--target-dir={ROOT}/target/library"], cwd=crate, check=True)
    print(f"ok: {len(examples)} examples")


def blocks(page: str, language: str) -> list[str]:
    return re.findall(f"```{language}\n(.*?)```", page, re.DOTALL)


def lock(crate: Path) -> None:
    """Derives the lock file of a crate from the committed one."""
    committed = git("show", "HEAD:Cargo.lock")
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
    main()
