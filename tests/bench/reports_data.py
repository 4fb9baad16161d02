"""The readings of the benchmark `reports`: the same for each run, apart from their times."""
import random
from collections.abc import Iterator
from typing import NamedTuple

DEVICES = 2000


class Reading(NamedTuple):
    at: int
    device: str
    time: int
    id: int
    celsius: float | None
    bad_clock: int


def readings(count: int, start: int, end: int) -> Iterator[Reading]:
    """Evenly spread over that time. The devices take turns in an order that is not that of their names."""
    chance = random.Random(start - end)
    for number in range(count):
        at = start + (end - start) * number // count
        device = number * 7919 % DEVICES
        # One probe in a hundred has failed for the last half day, and one clock in a thousand is far ahead.
        has_failed, is_ahead = device % 100 == 99 and at > end - 43200, device % 1000 == 500
        yield Reading(at, f"sensor-{device}", at + 10**9 * is_ahead, chance.getrandbits(53),
                      None if has_failed else chance.randrange(150, 250) / 10, int(is_ahead))
