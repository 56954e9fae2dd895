"""Gives each suite its sample: the number that shifts the seeds and offsets of its tests (see the class Seeds)."""

import dataclasses
import pathlib
import random
from collections.abc import Collection

from suites import Suite

# The sample of every run and of the gate. With 0, the tests that kill processes would draw their own seeds.
FIXED = 1

# Has the sample of a hunt until all its suites have passed. Suites that divide their cases need the same sample.
HUNT_FILE = pathlib.Path("target/ci/hunt-sample")

SAMPLE_MAX = 2 ** 28


def draw() -> int:
    return random.randint(FIXED + 1, SAMPLE_MAX)


def of_open_hunt() -> int:
    """Returns the sample of the unfinished hunt, or begins a new one."""
    try:
        return int(HUNT_FILE.read_text())
    except (OSError, ValueError):
        HUNT_FILE.parent.mkdir(parents=True, exist_ok=True)
        HUNT_FILE.write_text(f"{(sample := draw())}\n")
        return sample


def end_hunt() -> None:
    HUNT_FILE.unlink(missing_ok=True)


@dataclasses.dataclass(frozen=True)
class Seeds:
    """The `hunted` suites get the `sample`, and all others the fixed one."""

    hunted: Collection[Suite] = ()
    sample: int = FIXED

    def of(self, suite: Suite) -> int:
        return self.sample if suite in self.hunted else FIXED

    def count_for(self, suite: Suite) -> bool:
        """Returns whether the verdict is recorded. So a finding of the hunt never changes the answer of the gate."""
        return (self.of(suite) == FIXED) == suite.is_in_gate()

    def repetition(self, suite: Suite) -> str:
        """Returns the command that repeats a suite with the same cases."""
        return f".ci/run {'' if self.of(suite) == FIXED else f'--hunt --sample {self.sample} '}{suite.name}"
