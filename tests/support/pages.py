"""The commands on pages of the manual."""

import re

from node import ROOT

END_OF_STEP = "-- end of step --"


def steps_of(page):
    """Pairs of commands and their output, which is empty if the page shows none."""
    return re.findall(r"^```sh\n(.*?)^```\n(?:```text\n(.*?)^```)?", (ROOT / page).read_text(), re.M | re.S)


def with_ports(script, ports):
    """The script with `ports` in place of 4001 and the following."""
    return re.sub(r"\b400(\d)\b", lambda port: str(ports[int(port[1]) - 1]), script)
