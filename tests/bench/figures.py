#!/usr/bin/env -S python3 -B
"""Measures this checkout beside the peers that are installed, and prints the tables of docs/performance.md.

It builds what it needs, and then takes about 40 minutes on two cores. Run nothing else meanwhile.
"""

import argparse
import re
import sys
import time
from pathlib import Path

from processes import REPOSITORY
from sections import SECTIONS, NotMeasured, Setup

PAGE = REPOSITORY / "docs/performance.md"


def with_section(page: str, name: str, content: str) -> str:
    """Returns the page with new content between the marks of a section."""
    marks = re.compile(f"(<!-- from {name} -->\n).*?(<!-- end -->)", re.DOTALL)
    page, count = marks.subn(lambda found: f"{found[1]}{content}\n{found[2]}", page)
    if count != 1:
        sys.exit(f"{PAGE} must have one section that begins with <!-- from {name} -->")
    return page


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sections", nargs="*", metavar="SECTION", help=f"only these of: {', '.join(SECTIONS)}")
    parser.add_argument("--pages", type=Path, metavar="FOLDER", help="saved pages of shops, as *.html or *.html.gz")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--write", action="store_true", help="also put the tables into docs/performance.md")
    mode.add_argument("--quick", action="store_true", help="only try the benchmarks: small, and not optimised")
    parser.add_argument("--program", type=Path, help="measure another build of symphony, such as an earlier release")
    options = parser.parse_args()

    for name in set(options.sections) - set(SECTIONS):
        parser.error(f"there is no section {name}: choose from {', '.join(SECTIONS)}")
    if options.pages and not options.pages.is_dir():
        parser.error(f"{options.pages} is not a folder")
    if options.program and not options.program.is_file():
        parser.error(f"{options.program} is not a program")
    return options


def main() -> None:
    options = parse_options()
    names = options.sections or list(SECTIONS)
    # A missing mark must not show only after an hour.
    for name in names:
        with_section(PAGE.read_text(), name, "")
    setup = Setup(options.quick, options.program, options.pages)

    failed = []
    for name in names:
        began = time.monotonic()
        try:
            content = SECTIONS[name](setup)
        except NotMeasured as reason:
            print(f"{name}: {reason}", file=sys.stderr)
            failed += [name] if reason.is_failure else []
            continue

        print(f"## {name}\n\n{content}\n", flush=True)
        print(f"{name}: measured in {time.monotonic() - began:.0f} s", file=sys.stderr)
        if options.write:
            PAGE.write_text(with_section(PAGE.read_text(), name, content))
    if failed:
        sys.exit(f"failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
