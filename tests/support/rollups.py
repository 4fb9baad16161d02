"""What the rollups of examples/fleet must hold, computed without SQL."""

from collections import defaultdict
from datetime import datetime

DAY = 86400


def sums(values):
    return [len(values), sum(values), min(values), max(values)]


class Ledger:
    """Remembers each stored reading, also after it has expired. The sums of its values must be exact."""

    def __init__(self, zone):
        self.zone = zone
        self.imported = set()  # the devices whose rows the owner has stored
        self.readings = []  # those with a value: when it was measured, the device, and the value
        self._last_seq = 0

    def note_new_rows(self, rows_of):
        """`rows_of` runs a query."""
        new = f"SELECT seq, at, device, time, celsius FROM readings WHERE seq > {self._last_seq} ORDER BY seq"
        for self._last_seq, at, device, time, celsius in rows_of(new):
            is_credible = time is not None and time <= at
            if device not in self.imported:
                is_credible = is_credible and time >= at - 30 * DAY
            if celsius is not None:
                self.readings.append((time if is_credible else at, device, celsius))

    def local(self, second, form="%F %T"):
        return datetime.fromtimestamp(second, self.zone).strftime(form)

    def grouped(self, key_of):
        """For each key in order, the key and the sums. A reading whose key is false is left out."""
        groups = defaultdict(list)
        for measured, device, celsius in self.readings:
            if key := key_of(measured, device):
                groups[key].append(celsius)
        return [[*key, *sums(values)] for key, values in sorted(groups.items())]

    def latest(self):
        """Of two readings in one second, it is the one that was stored later."""
        in_order = sorted(self.readings, key=lambda each: each[0])
        return sorted({device: [device, second, celsius] for second, device, celsius in in_order}.values())

    def check(self, rows_of):
        assert self.readings
        assert rows_of("SELECT * FROM hours ORDER BY 1, 2") == self.grouped(
            lambda second, device: (second - second % 3600, device))
        assert rows_of("SELECT day, device, n, total, low, high FROM days ORDER BY 1, 2") == self.grouped(
            lambda second, device: (self.local(second, "%F"), device))
        assert rows_of("SELECT * FROM latest ORDER BY 1") == self.latest()
