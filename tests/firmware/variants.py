#!/usr/bin/env python3
"""Links two variants of node-mcu/own-stack: one without the driver, to measure it, and one with `log` for defmt."""

import os
import re
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from emulators import REPOSITORY
from outside import NODE_MCU, TARGET, release_profile

CRATE = TARGET / "variant"
TOLERANCE = 0.05

WORK_WITHOUT_ELECTION = """
    use embedded_storage_async::nor_flash::NorFlash;
    unwrap!(flash.bank2_region1.erase(0, 16 * 1024).await);
    unwrap!(flash.bank2_region1.write(0, &secret).await);
    let (mut incoming, mut outgoing) = ([0; 64], [0; 64]);
    let mut socket = embassy_net::tcp::TcpSocket::new(stack, &mut incoming, &mut outgoing);
    unwrap!(tcp::send_tokens(&mut socket, symphony_raft::Term(generator.next_u64())).await);
"""


def main() -> None:
    with_driver = sizes(build(lambda: None))
    without_driver = sizes(build(remove_driver))
    for memory, size in with_driver.items():
        check_manual(memory, (size - without_driver[memory]) / 1024)

    image = build(use_log, {"RUSTFLAGS": "--cfg symphony_log"})
    assert b"the leader's work has failed" in image.read_bytes()
    assert "_defmt" not in subprocess.check_output(["arm-none-eabi-nm", image], text=True)
    print("ok: a firmware with embassy's feature `log` links without defmt, and has the driver's log lines")


def remove_driver() -> None:
    edit("src/main.rs", r"\nmod election;", "#![allow(unused)]")
    edit("src/main.rs", r"driver::Device<'static, (.*)>;", r"\1;")
    edit("src/main.rs", r"let \(device, link\) = .*", "let device = ethernet;")
    edit("src/main.rs", r"election::run.*", WORK_WITHOUT_ELECTION)
    edit("src/tcp.rs", "async fn send_tokens", "pub async fn send_tokens")


def use_log() -> None:
    edit("Cargo.toml", r"defmt = .*\ndefmt-rtt = .*", 'log = "0.4"')
    edit("Cargo.toml", r'"defmt-timestamp-uptime"|"print-defmt"', "")
    edit("Cargo.toml", '"defmt"', '"log"')
    edit("build.rs", r".*defmt\.x.*", "")
    edit("src/main.rs", r"use defmt.*", "")
    edit("src/main.rs", "unwrap!", "Result::unwrap")
    # Without a level and a logger, the compiler would remove all log lines.
    logger = "log::set_max_level(log::LevelFilter::Info); log::set_logger(core::hint::black_box(log::logger())).ok();"
    edit("src/main.rs", "let mut config =", logger + r"\g<0>")
    edit("src/election.rs", "<Error: defmt::Format>", "")
    edit("src/election.rs", "defmt::unwrap!", "Result::unwrap")
    edit("src/election.rs", "defmt::", "log::")


def edit(name: str, pattern: str, replacement: str) -> None:
    text, count = re.subn(pattern, replacement, (CRATE / name).read_text())
    assert count > 0, f"{name} has no {pattern}"
    (CRATE / name).write_text(text)


def build(change: Callable[[], None], variables: dict[str, str] | None = None) -> Path:
    """Builds a changed copy of the example, and returns its image."""
    shutil.rmtree(CRATE, ignore_errors=True)
    shutil.copytree(NODE_MCU / "own-stack", CRATE, copy_function=shutil.copy)
    with (CRATE / "Cargo.toml").open("a") as manifest:
        manifest.write('symphony-macro-features = { path = "../macro-features" }\n[workspace]' + release_profile())
    edit("Cargo.toml", "symphony-own-stack", CRATE.name)
    edit("Cargo.toml", 'path = "', f'path = "{NODE_MCU}/own-stack/')
    change()

    shutil.copy(NODE_MCU / "Cargo.lock", CRATE)
    subprocess.run(["cargo", "update", "--quiet", "--workspace"], cwd=CRATE, check=True)
    command = [shutil.copy(NODE_MCU / "build", CRATE), CRATE.name, "thumbv7em-none-eabi"]
    environment = os.environ | {"CARGO_TARGET_DIR": str(TARGET)} | (variables or {})
    return Path(subprocess.check_output(command, env=environment, text=True).strip())


def sizes(image: Path) -> dict[str, int]:
    _, row = subprocess.check_output(["arm-none-eabi-size", image], text=True).splitlines()
    text, data, bss = map(int, row.split()[:3])
    return {"flash": text + data, "RAM": data + bss}


def check_manual(memory: str, measured: float) -> None:
    print(f"the driver adds {measured:.1f} KiB of {memory}", flush=True)
    paragraph = (REPOSITORY / "docs/performance.md").read_text().split("[embassy driver]")[1].split("\n\n")[0]
    [stated] = re.findall(rf"(\d+) KiB of {memory}", paragraph)
    assert abs(int(stated) - measured) <= TOLERANCE * measured, f"docs/performance.md says {stated} KiB"
    if memory == "flash":
        assert f"The driver adds {stated} KiB" in (REPOSITORY / "README.md").read_text(), "README.md has another size"


if __name__ == "__main__":
    main()
