"""The inputs of benchmarks: sensors' readings and tables. The same arguments give the same values."""

import csv
import io
import json
import random
import time
import uuid
from collections.abc import Sequence
from datetime import UTC, datetime
from functools import cache
from typing import Any

Record = dict[str, Any]

MINUTE_MS = 60_000
YEAR_AGO_MS = int(time.time() * 1000) - 365 * 24 * 60 * MINUTE_MS

ROOMS = ["boiler room", "roof", "hall", "office", "lab", "store", "dock", "garage", "kitchen", "archive"]

QUANTITIES = [
    "pressure", "battery", "co2", "voc", "pm25", "pm10", "noise", "lux", "voltage", "current", "power", "energy",
    "frequency", "flow", "level", "vibration_x", "vibration_y", "vibration_z", "dew_point", "wind", "uptime", "snr",
]

# The numbers of fields that sensors have, in turns.
WIDTHS = [5, 9, 14, 20, 30]


@cache
def words() -> list[str]:
    """Returns 20,000 made-up words."""
    chance = random.Random(7)

    def syllable() -> str:
        return chance.choice("bdfgklmnprstvz") + chance.choice("aeiou")

    return ["".join(syllable() for _ in range(chance.randint(2, 4))) for _ in range(20_000)]


def title(sensor: int) -> str:
    return f"Sensor {sensor} {ROOMS[sensor % len(ROOMS)]}"


def fields(sensor: int, minute: int, width: int) -> Record:
    """Returns what a sensor measures in a minute. The numbers and the time change, and the words stay."""
    chance = random.Random(f"{sensor} {minute}")
    common = {
        "temperature": round(chance.uniform(-10, 35), 2),
        "humidity": round(chance.uniform(20, 90), 1),
        "rssi": chance.randint(-110, -40),
        "status": "ok" if sensor % 200 else "fault",
        "firmware": f"v2.{sensor % 7}.{sensor % 3}-stable",
        "model": f"Aerolog TH{sensor % 12}00",
        "measured_at": f"{datetime.fromtimestamp(1.7e9 + minute * 60 + sensor % 3600, UTC):%FT%TZ}",
        "location": f"building {sensor % 40} floor {sensor % 6}",
    }
    further = {name: round(chance.uniform(0, 10 ** (1 + place % 3)), 2) for place, name in enumerate(QUANTITIES)}
    return dict([*common.items(), *further.items()][:width])


def item(name: str, heading: str, values: Record, minute: int) -> Record:
    at_ms = YEAR_AGO_MS + minute * MINUTE_MS
    return {"id": name, "site": "plant", "url": "", "title": heading, "fields": values, "scraped_at_ms": at_ms}


@cache
def reading(sensor: int, minute: int) -> Record:
    # Real ids do not arrive in their order.
    name = f"plant-{sensor * 2_654_435_761 % 2**32:08x}"
    return item(name, title(sensor), fields(sensor, minute, WIDTHS[sensor % len(WIDTHS)]), minute)


def reading_with_word(sensor: int, minute: int) -> Record:
    """Returns a reading whose status is another word in each minute."""
    plain = reading(sensor, minute)
    return plain | {"fields": plain["fields"] | {"status": words()[(sensor + minute * 7919) % len(words())]}}


def long_text(size: int, minute: int) -> Record:
    """Returns an item with one text of `size` bytes."""
    text = " ".join(random.Random(minute).choices(words(), k=size // 5))[:size]
    return item("plant-manual", "Manual", {"text": text}, minute)


def bodies(items: Sequence[Record], batch: int) -> list[str]:
    """Returns the bodies of `POST /v1/items`, each with up to `batch` items."""
    messages = [{"message_id": uuid.uuid4().hex, "item": item} for item in items]
    return [json.dumps({"items": messages[first : first + batch]}) for first in range(0, len(messages), batch)]


@cache
def sensor_row(sensor: int, version: int) -> Record:
    """Returns a row of a table with 14 columns and no price."""
    return {"id": f"S{sensor:06}", "name": title(sensor)} | fields(sensor, version, 12)


@cache
def article_row(article: int, version: int) -> Record:
    """Returns a row of a price list. In each version, the price rises or falls by 5 %."""
    chance = random.Random(article)
    digits = f"952{article * 7919 % 10**9:09}"
    check_digit = -sum(int(digit) * weight for digit, weight in zip(digits, [1, 3] * 6, strict=True)) % 10
    brand = chance.choice(words()[:300]).title()
    price = 10 ** chance.uniform(0.3, 3) * (0.95 if article % 2 else 1.05) ** version
    return {
        "id": f"S-{article:07}",
        "gtin": f"{digits}{check_digit}",
        "name": " ".join([brand, *chance.sample(words()[:4000], 3), f"{chance.randint(2, 400)} mm"]),
        "brand": brand,
        "category": chance.choice(words()[:80]),
        "price": f"{price:.2f}",
        "stock": chance.randint(0, 200),
    }


def as_csv(rows: Sequence[Record]) -> str:
    text = io.StringIO()
    csv.writer(text, lineterminator="\n").writerows([list(rows[0]), *(row.values() for row in rows)])
    return text.getvalue()
