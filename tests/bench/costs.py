"""What a piece of work costs the servers and the client that take part in it."""
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

# Returns the CPU seconds that a server has used so far.
type CpuClock = Callable[[], float]


@dataclass(frozen=True)
class Client:
    """What a program has used until its end."""

    cpu: float
    peak_mb: float


@dataclass(frozen=True)
class Cost:
    wall: float
    server_cpu: float
    client: Client | None  # None if this process was the client

    def __str__(self) -> str:
        client = f"{self.client.cpu:11.3f}" if self.client else " " * 11
        return f"{self.wall:9.3f}{self.server_cpu:11.3f}{client}"


HEADING = f"{'wall':>9}{'server CPU':>11}{'client CPU':>11}"


def process_cpu(pid: int) -> float:
    """Unlike the ticks in /proc, this clock is exact enough for a query of a millisecond."""
    return time.clock_gettime(~pid << 3 | 2)  # what clock_getcpuclockid() returns on Linux


def family_cpu(pid: int) -> float:
    """Of a process and its children, also those that have ended. Those count in ticks of 10 ms."""
    def ended() -> float:
        user, system = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[13:15]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    while True:
        before = ended()
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        try:
            living = sum(map(process_cpu, [pid, *map(int, children)]))
        except OSError:  # a child has just ended
            continue
        if ended() == before:
            return living + before


def memory_mb(pid: int, field: str) -> float:
    """0 for a process that has ended."""
    found = re.search(rf"{field}:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())
    return int(found[1]) / 1024 if found else 0


def watch_memory(pid: int) -> Callable[[], float]:
    """Returns a function that tells by how many MB the process has grown at most since this call."""
    Path(f"/proc/{pid}/clear_refs").write_text("5")  # resets the peak
    before = memory_mb(pid, "VmRSS")
    return lambda: memory_mb(pid, "VmHWM") - before


def peak_until_end(pid: int) -> float:
    """Polls a child's memory, because the peak that wait4() reports includes that of this process."""
    ended = threading.Event()

    def poll() -> float:
        peak = 0.0
        while not ended.wait(0.01):
            peak = max(peak, memory_mb(pid, "VmHWM"))
        return peak

    with ThreadPoolExecutor(1) as pool:
        polling = pool.submit(poll)
        try:
            os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
        finally:
            ended.set()
        return polling.result()


def run_client(command: Sequence[str], output: Path | None = None) -> Client:
    with open(output or os.devnull, "wb") as stdout, tempfile.TemporaryFile() as stderr:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr)
        peak = peak_until_end(process.pid)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode != 0:
            stderr.seek(0)
            sys.exit(f"{' '.join(command)} has failed: {stderr.read(1000).decode(errors='replace')}")
    return Client(usage.ru_utime + usage.ru_stime, peak)


def measure(work: Callable[[], object], *servers: CpuClock) -> Cost:
    """If `work` runs a program, it returns the result of run_client()."""
    before = sum(each() for each in servers)
    began = time.perf_counter()
    result = work()
    wall = time.perf_counter() - began
    used = sum(each() for each in servers) - before
    return Cost(wall, used, result if isinstance(result, Client) else None)
