"""Decides which suites a run has, and which of them share a start of Maven."""

import collections

from records import Records
from suites import Suite, Suites

# The time of an ordinary run.
RUN_MINUTES = 20

# The most time that all suites of the gate may take.
GATE_MINUTES = 120

# The most time that suites with one start of Maven take. An interruption loses all of them.
BATCH_MINUTES = 6


def with_needs(suites: Suites, wanted: list[Suite]) -> list[Suite]:
    """Returns these suites and those that they need, in the order of the file."""
    names = {suite.name for suite in wanted}
    for suite in reversed(suites.values()):
        if suite.name in names:
            names.update(suite.needed())
    return [suite for suite in suites.values() if suite.name in names]


def expected(suite: Suite, plan: list[Suite]) -> float:
    """Returns the minutes of a suite. A build takes none if its result exists, or if another suite makes it."""
    is_made = suite.has_result() or any(suite.name in other.contains.split() for other in plan)
    return 0 if suite.when == "needed" and is_made else suite.minutes


def minutes(plan: list[Suite]) -> float:
    """Returns how long the suites take. The lanes run at the same time, after the other suites."""
    lanes: dict[str, float] = collections.defaultdict(float)
    for suite in plan:
        lanes[suite.lane] += expected(suite, plan)
    return lanes.pop("", 0) + max(lanes.values(), default=0)


def fill(suites: Suites, plan: list[Suite], candidates: list[Suite], limit: float) -> list[Suite]:
    """Returns the plan with each of the candidates, in their order, that keeps it within so many minutes."""
    for suite in candidates:
        longer = with_needs(suites, [*plan, suite])
        if minutes(longer) <= limit:
            plan = longer
    return plan


def ordinary(suites: Suites, records: Records, limit: float = RUN_MINUTES) -> list[Suite]:
    """Returns the suites of every run, and as many others as fit."""
    def due(when: str) -> list[Suite]:
        return [suite for suite in suites.values()
                if suite.when == when and not (suite.only_paths and records.is_current(suite))]

    def rank(suite: Suite) -> tuple[bool, bool, int]:
        return not records.paths_changed(suite), records.is_current(suite), records.seconds(suite)

    return fill(suites, with_needs(suites, due("always")), sorted(due("chosen"), key=rank), limit)


def gate(suites: Suites, records: Records) -> list[Suite]:
    """Returns the suites of the gate that have not passed on this commit."""
    return [suite for suite in suites.values() if suite.is_in_gate() and not records.counts_for_release(suite)]


def hunt(suites: Suites, records: Records) -> list[Suite]:
    """Returns the long suites that have not passed since the last new feature, or the last change of their paths."""
    return [suite for suite in suites.values() if suite.when == "hunt" and records.paths_changed(suite)]


def batch(first: Suite, later: list[Suite], limit: float) -> list[Suite]:
    """Returns the first suite, and the later ones that can share its start of Maven within so many minutes."""
    def options(suite: Suite) -> tuple[object, ...]:
        return bool(suite.proofs), bool(suite.quick), suite.sizes, suite.options, suite.conda, suite.needs

    together = [first]
    for suite in later if first.tests else []:
        if (options(suite) == options(first) and not any(suite.classes() & other.classes() for other in together)
                and sum(other.minutes for other in together) + suite.minutes <= min(limit, BATCH_MINUTES)):
            together.append(suite)
    return together
