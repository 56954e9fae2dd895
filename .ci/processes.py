"""Runs a command, and measures its wall time and the processor time of all its processes. Needs Linux."""

import collections
import contextlib
import dataclasses
import os
import pathlib
import signal
import subprocess
import time

POLL_SECONDS = 0.3
TICKS = os.sysconf("SC_CLK_TCK")

# The programs that Maven starts, by a word of their command lines.
PHASES = {b"javac": "compilers", b"surefire": "tests"}


@dataclasses.dataclass
class Times:
    """Seconds."""

    wall: float = 0
    processor: float = 0


@dataclasses.dataclass
class Outcome:
    """`progress` has the processor time up to each look at the processes, by the time of day. It has start and end."""

    succeeded: bool
    progress: list[tuple[float, float]]
    phases: dict[str, Times]

    def between(self, start: float, end: float) -> Times:
        def used(moment: float) -> float:
            return max((seconds for at, seconds in self.progress if at <= moment), default=0)
        return Times(end - start, used(end) - used(start))

    def start(self) -> float:
        return self.progress[0][0]

    def end(self) -> float:
        return self.progress[-1][0]


class Table:
    """The processes of this machine at one moment."""

    def __init__(self) -> None:
        self.children: dict[int, list[int]] = collections.defaultdict(list)
        self.ticks: dict[int, int] = {}
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", "rb") as file:
                fields = file.read().rpartition(b")")[2].split()
                self.children[int(fields[1])].append(pid)
                self.ticks[pid] = sum(map(int, fields[11:15]))  # Its own, and those of its children that have ended.

    def tree(self, pid: int) -> list[int]:
        return [pid] + [each for child in self.children[pid] for each in self.tree(child)]

    def seconds(self, pid: int) -> float:
        return sum(self.ticks.get(each, 0) for each in self.tree(pid)) / TICKS


def phase_of(pid: int) -> str | None:
    with contextlib.suppress(OSError):
        line = pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
        return next((phase for word, phase in PHASES.items() if word in line), None)
    return None


def run(command: list[str], environment: dict[str, str]) -> Outcome:
    progress = [(time.time(), 0.0)]
    children: dict[tuple[str, int], Times] = collections.defaultdict(Times)
    process = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL)
    while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:
        time.sleep(POLL_SECONDS)
        table, now = Table(), time.time()
        for child in table.children[process.pid]:
            if phase := phase_of(child):
                children[phase, child].wall += now - progress[-1][0]
                children[phase, child].processor = max(children[phase, child].processor, table.seconds(child))
        progress.append((now, table.seconds(process.pid)))
    process.returncode = os.waitstatus_to_exitcode(ended[1])
    progress.append((time.time(), ended[2].ru_utime + ended[2].ru_stime))
    phases: dict[str, Times] = collections.defaultdict(Times)
    for (phase, _), times in children.items():
        phases[phase].wall += times.wall
        phases[phase].processor += times.processor
    return Outcome(process.returncode == 0, progress, dict(phases))


def stop_all() -> None:
    """Asks all processes to end that this one has started, also through others."""
    for pid in Table().tree(os.getpid())[1:]:
        with contextlib.suppress(OSError):
            os.kill(pid, signal.SIGTERM)
