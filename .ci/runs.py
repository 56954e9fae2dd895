"""Runs the suites of a plan, and keeps their verdicts and times."""

import collections
import concurrent.futures
import contextlib
import fcntl
import math
import os
import re
import shlex
import shutil
import time
from collections.abc import Collection, Iterator

import plan
import processes
import surefire
from processes import Times
from records import Records
from seeds import Seeds
from suites import ROOT, Suite, Suites
from tools import Conda

STARTED = time.monotonic()

# The suite `distribution` makes this program. The suites that need it find it in the variable VARVE.
PROGRAM = ROOT / "target/ci/varve/bin/varve"

PASSED, FAILED, NOT_RUN = "passed", "FAILED", "not run"


def minutes_so_far() -> float:
    return (time.monotonic() - STARTED) / 60


def say(text: str) -> None:
    seconds = int(minutes_so_far() * 60)
    print(f"ci: {seconds // 60}:{seconds % 60:02}  {text}", flush=True)


@contextlib.contextmanager
def result_lock(suite: Suite) -> Iterator[None]:
    """Waits while another run makes the result of a suite. All clones share the builds of the releases."""
    with contextlib.ExitStack() as stack:
        if suite.result:
            directory = suite.result_file().parent
            directory.parent.mkdir(parents=True, exist_ok=True)
            fcntl.flock(stack.enter_context(open(f"{directory}.lock", "w")), fcntl.LOCK_EX)
        yield


class Run:
    """No suite starts that would end after `limit` minutes, and no `optional` one after those of a usual run."""

    def __init__(self, suites: Suites, planned: list[Suite], records: Records, conda: Conda, seeds: Seeds,
                 keep_going: bool, limit: float = math.inf, optional: Collection[Suite] = ()) -> None:
        self.suites, self.planned, self.records, self.conda, self.seeds = suites, planned, records, conda, seeds
        self.keep_going, self.limit, self.optional = keep_going, limit, optional
        self.expected = {suite.name: plan.expected(suite, planned) for suite in planned}
        self.expected_in_all = plan.minutes(planned)
        self.verdicts = {suite.name: NOT_RUN for suite in planned}
        self.times: dict[str, Times] = collections.defaultdict(Times)
        self.phases: dict[str, dict[str, Times]] = {}
        self.interrupted = False

    def run_all(self) -> None:
        lanes = collections.defaultdict(list)
        for suite in self.planned:
            lanes[suite.lane].append(suite)
        with concurrent.futures.ThreadPoolExecutor(len(lanes) + 1) as threads:
            try:
                threads.submit(self.run_lane, lanes.pop("", [])).result()
                list(threads.map(self.run_lane, lanes.values()))
            except KeyboardInterrupt:
                self.interrupted = True
                processes.stop_all()

    def run_lane(self, waiting: list[Suite]) -> None:
        while waiting and not self.interrupted and (self.keep_going or FAILED not in self.verdicts.values()):
            suite = waiting.pop(0)
            if not self.is_ready(suite):
                continue
            if suite.needed():
                self.conda.wait()  # Unpacking would starve the clusters of the suite.
            with result_lock(suite):
                if suite.has_result():
                    self.verdicts[suite.name] = PASSED
                elif suite.minutes <= (left := self.minutes_left(suite, waiting)):
                    batch = plan.batch(suite, [other for other in waiting if self.may_join(suite, other)], left)
                    waiting = [other for other in waiting if other not in batch]
                    self.run_batch(batch)

    def minutes_left(self, suite: Suite, waiting: list[Suite]) -> float:
        """Returns the time that a suite may take. An optional one leaves the others theirs."""
        if suite not in self.optional:
            return self.limit - minutes_so_far()
        reserved = sum(self.expected[other.name] for other in waiting if other not in self.optional)
        return min(self.limit, plan.RUN_MINUTES) - minutes_so_far() - reserved

    def may_join(self, first: Suite, other: Suite) -> bool:
        return (self.is_ready(other) and self.seeds.of(other) == self.seeds.of(first)
                and (other in self.optional) == (first in self.optional))

    def is_ready(self, suite: Suite) -> bool:
        return all(self.verdicts[name] == PASSED for name in suite.needed())

    def with_contained(self, suite: Suite) -> list[Suite]:
        return [suite, *(self.suites[name] for name in suite.contains.split())]

    def run_batch(self, batch: list[Suite]) -> None:
        first = batch[0]
        say(f"starting {' '.join(suite.name for suite in batch)}")
        if first.conda and not self.conda.wait():
            for suite in batch:
                self.finish(suite, f"micromamba could not install its programs:\n{self.conda.log.read_text()}")
            return
        for each in self.with_contained(first):
            if each.result:
                shutil.rmtree(each.result_file().parent, ignore_errors=True)
                each.result_file().parent.mkdir(parents=True)
        outcome = processes.run(self.command(batch), self.environment(first))
        if self.interrupted:
            return
        reports = [] if first.command else surefire.reports(outcome.start())
        self.share_time(batch, outcome, reports)
        for suite in batch:
            objection = None if first.command else surefire.objection(suite, batch, reports)
            if not objection and not outcome.succeeded:
                objection = f"see the output of {first.command or 'mvn'}"
            self.finish(suite, objection)

    def command(self, batch: list[Suite]) -> list[str]:
        first = batch[0]
        if first.command:
            return ["bash", "-euo", "pipefail", "-c", first.command]
        command = shlex.split(os.path.expandvars(first.maven)) if first.maven else surefire.command(batch)
        command += ["-B", "-ntp", f"-Dvarve.sample={self.seeds.of(first)}"]
        command += shlex.split(os.path.expandvars(first.options))
        say(re.sub(r"(-Dtest=[^, ]*),\S*", r"\1,...", " ".join(command)))
        return command

    def environment(self, suite: Suite) -> dict[str, str]:
        environment = os.environ | {"SAMPLE": str(self.seeds.of(suite)),
                                    "LAST_PASSED": self.records.commit(suite) or ""}
        environment.pop("VARVE", None)  # A program from elsewhere says nothing about these sources.
        if "distribution" in suite.needed():
            environment["VARVE"] = str(PROGRAM)
        if suite.conda:  # These versions come first, even if the machine has others.
            environment["PATH"] = f"{self.conda.prefixes[suite.conda]}/bin:{environment['PATH']}"
        return environment

    def share_time(self, batch: list[Suite], outcome: processes.Outcome, reports: list[surefire.Report]) -> None:
        """Gives the time up to each report to the suite of its class, and the rest to the first suite."""
        owners = {name: suite for suite in batch for name in suite.classes()}
        ends = [(report.written, owners.get(report.name, batch[0])) for report in reports]
        start = outcome.start()
        for end, suite in [*ends, (outcome.end(), batch[0])]:
            times = outcome.between(start, end)
            self.times[suite.name].wall += times.wall
            self.times[suite.name].processor += times.processor
            start = end
        if batch[0].maven:
            self.phases[batch[0].name] = outcome.phases

    def finish(self, suite: Suite, objection: str | None) -> None:
        self.verdicts[suite.name] = FAILED if objection else PASSED
        say(f"{suite.name}: {self.verdicts[suite.name]}" + (f": {objection}" if objection else ""))
        for each in self.with_contained(suite):
            if each.result:
                if not objection:
                    each.result_file().touch()
            elif not self.seeds.count_for(each):
                say(f"the record of {each.name} changes only {'without' if each.is_in_gate() else 'with'} --hunt")
            elif objection:
                self.records.remove(each)
            elif file := self.records.write(each):
                say(f"the pass of {each.name} is not recorded, because {file} is uncommitted or was touched")

    def with_verdict(self, verdict: str) -> list[str]:
        return [name for name in self.verdicts if self.verdicts[name] == verdict]

    def print_table(self) -> None:
        def row(name: str, verdict: str, *minutes: float | None) -> None:
            figures = "".join(f"{'' if each is None else f'{each:.1f}':>11}" for each in minutes)
            print(f"{name:<32}{verdict:<7}{figures}".rstrip())

        print(f"\n{'suite':<32}{'verdict':<7}{'minutes':>11}{'processor':>11}{'expected':>11}")
        for name, verdict in self.verdicts.items():
            if not (times := self.times.get(name)):
                row(name, verdict, None, None, self.expected[name])
                continue
            row(name, verdict, times.wall / 60, times.processor / 60, self.expected[name])
            if phases := self.phases.get(name):
                for phase, part in phases.items():
                    row(f"  {phase}, in two threads", "", part.wall / 60, part.processor / 60)
                rest = times.processor - sum(part.processor for part in phases.values())
                row("  Maven, jars and format", "", None, rest / 60)
        row("the whole run", "", minutes_so_far(), sum(times.processor for times in self.times.values()) / 60,
            self.expected_in_all)
        print()
