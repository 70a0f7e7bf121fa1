#!/usr/bin/env python3
"""Checks which features of embassy a firmware gets through symphony-node-mcu."""

import os
import re
import subprocess

from emulators import REPOSITORY

EXTRAS = {"auto-icmp-echo-reply", "defmt-timestamp-uptime"}


def extras(rustflags: str, *options: str) -> set[str]:
    command = "cargo tree --locked -p symphony-node-mcu --target thumbv7em-none-eabi --edges normal --format {f}"
    environment = os.environ | {"RUSTFLAGS": rustflags}
    arguments = [*command.split(), *options]
    tree = subprocess.check_output(arguments, cwd=REPOSITORY / "node-mcu", env=environment, text=True)
    return EXTRAS.intersection(re.findall(r"[\w-]+", tree))


def main() -> None:
    assert extras("", "--no-default-features") == EXTRAS
    print("ok: a firmware without default features answers pings and logs its uptime")

    assert extras("--cfg symphony_no_extras") == set()
    print("ok: a firmware can do without both")

    assert extras("--cfg symphony_log") == {"auto-icmp-echo-reply"}
    print("ok: a firmware with `log` still answers pings")


if __name__ == "__main__":
    main()
