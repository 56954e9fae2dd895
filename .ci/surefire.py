"""Runs Java tests on the existing build, and reads their reports."""

import dataclasses
import re
import shlex

import suites
from suites import Suite


@dataclasses.dataclass(frozen=True)
class Report:
    """What Maven says of one test class, named without `dev.varve.`."""

    name: str
    written: float
    has_run: bool
    has_failed: bool


def command(batch: list[Suite]) -> list[str]:
    """Returns the command for suites with equal options. The first goals only find the jars.

    Maven goes on after a failed test, so that each suite gets its own verdict from the reports."""
    tests = {name: module for suite in batch for name, module in suite.tests.items()}
    return ["mvn", "org.apache.maven.plugins:maven-jar-plugin:jar",
            "org.apache.maven.plugins:maven-jar-plugin:test-jar@fixtures",
            "org.apache.maven.plugins:maven-surefire-plugin:test", "-Dsurefire.failIfNoSpecifiedTests=false",
            "-Dmaven.test.failure.ignore=true", "-T1", "-Pproofs", "-pl", ",".join(sorted(set(tests.values()))), "-am",
            "-Dgroups=proof" if batch[0].proofs else "-DexcludedGroups=proof",
            "-Dtest=" + ",".join(f"dev.varve.{name}" for name in tests), *shlex.split(batch[0].sizes)]


def reports(since: float) -> list[Report]:
    """Returns the reports in the order of their times. Only their starts are read: the rest may be invalid XML."""
    found = []
    for file in [file for module in suites.modules().values()
                 for file in suites.ROOT.glob(f"{module}/target/surefire-reports/TEST-*.xml")]:
        if (written := file.stat().st_mtime) >= since:
            start = re.search(r"<testsuite [^>]*", file.read_text(errors="replace"))
            counts = {name: int(count) for name, count in re.findall(r' (\w+)="(\d+)"', start[0] if start else "")}
            found.append(Report(file.stem.removeprefix("TEST-dev.varve.").partition("$")[0], written,
                                has_run=bool(counts) and counts["tests"] > counts["skipped"],
                                has_failed=not counts or counts["failures"] + counts["errors"] > 0))
    return sorted(found, key=lambda report: report.written)


def objection(suite: Suite, batch: list[Suite], found: list[Report]) -> str | None:
    """Returns why a suite has not passed. It answers for every report that is not of another suite in its batch."""
    foreign = {name for other in batch if other is not suite for name in other.classes()}
    own = [report for report in found if report.name not in foreign]
    if failed := sorted({report.name for report in own if report.has_failed}):
        return f"tests have failed: {' '.join(failed)}"
    return None if any(report.has_run for report in own) else "Maven has run no test"
