"""Formats figures as the tables of docs/performance.md."""

import math
from collections.abc import Sequence

Row = Sequence[str]

# The cell for a peer that is not installed, or for a figure that it does not have.
MISSING = "–"


def markdown(rows: Sequence[Row]) -> str:
    """Returns a table whose first row has the headings."""
    lines = [f"| {' | '.join(row)} |".replace("|  |", "| |") for row in rows]
    return "\n".join([lines[0], "|" + "---|" * len(rows[0]), *lines[1:]])


def figure(value: float | None, unit: str = "", digits: int = 2) -> str:
    """Rounds to `digits` significant digits, but keeps those before the point: `1,234 ms`, `7.5 ms`, `0.062 ms`."""
    if value is None:
        return MISSING
    magnitude = math.floor(math.log10(abs(value))) if value else digits
    decimals = min(max(digits - 1 - magnitude, 0), 3)
    return f"{value:,.{decimals}f} {unit}".rstrip()
