"""Compiles the libraries with the least version of each dependency that their manifests allow.

It works in a copy without tests and boards, whose dependencies would ask for later versions.
"""

import os
import re
import shutil
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
FOLDER = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve() / "least-versions"
COPY = FOLDER / "source"


def main() -> None:
    copy_libraries()

    lock_least_versions(COPY)
    check(COPY, "--package=symphony-raft", "--all-features")
    check(COPY, "--package=symphony-adapters", "--no-default-features", "--features=udp")
    check(COPY, "--workspace")

    firmware = COPY / "node-mcu"
    lock_least_versions(firmware)
    check(firmware, "--all-features")
    check(firmware, "--all-features", "--target=host-tuple", rustflags="--cfg symphony_log")
    print("ok: the libraries compile with their least versions")

    # A new firmware gets the latest versions, and a patch release of embassy can change how types are inferred.
    subprocess.run(["cargo", "generate-lockfile", "--quiet"], cwd=firmware, check=True)
    check(firmware, "--all-features")
    print("ok: the embassy driver compiles with the latest versions")


def copy_libraries() -> None:
    shutil.rmtree(COPY, ignore_errors=True)
    listing = ["git", "ls-files", "--cached", "--others", "--exclude-standard"]
    for name in subprocess.check_output(listing, cwd=ROOT, text=True).splitlines():
        (COPY / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(ROOT / name, COPY / name, follow_symlinks=False)

    for manifest in COPY.rglob("Cargo.toml"):
        delete(manifest, r"^\[.*dev-dependencies\]\n(.+\n)*")
        delete(manifest, r"^symphony-same-build\b.*\n")
    delete(COPY / "Cargo.toml", r'^.* path = "tests/.*\n')
    delete(COPY / "Cargo.toml", r'"tests[\w/-]*",?')
    delete(COPY / "node-mcu/Cargo.toml", r"^members = .*\n")


def delete(file: Path, pattern: str) -> None:
    file.write_text(re.sub(pattern, "", file.read_text(), flags=re.MULTILINE))


def lock_least_versions(workspace: Path) -> None:
    """Fails if a manifest allows a version that another dependency rules out."""
    command = ["cargo", "generate-lockfile", "--quiet", "-Zdirect-minimal-versions"]
    subprocess.run(command, cwd=workspace, env=os.environ | {"RUSTC_BOOTSTRAP": "1"}, check=True)


def check(workspace: Path, *options: str, rustflags: str = "") -> None:
    command = ["cargo", "check", "--locked", "--keep-going", f"--target-dir={FOLDER}", *options]
    subprocess.run(command, cwd=workspace, env=os.environ | {"RUSTFLAGS": rustflags}, check=True)


if __name__ == "__main__":
    main()
