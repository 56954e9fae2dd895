"""Checks this commit: runs the suites of every run, and as many others as fit into 20 minutes. .ci/suites describes the
suites. A suite that passes on committed sources writes its line of .ci/verified; commit that file. Installing the
packages of the suites needs root.

The exit code is 0 if all suites have passed, 1 if one has failed, and 3 if some are left for another run."""

import argparse
import fcntl
import hashlib
import math
import os
import pathlib
import shlex
import signal
import subprocess
import sys
import tempfile
import textwrap

import git
import plan
import records
import seeds
import suites
import tools
from runs import FAILED, NOT_RUN, PASSED, Run, say
from suites import Suite, Suites

INCOMPLETE = 3


def source_state() -> str:
    """Returns a checksum of the names and times of the files from which Maven builds."""
    times = sorted(git.times("*pom.xml", "*/src/*", ".mvn", "packaging", "LICENSE", "NOTICE"))
    return hashlib.sha256(repr(times).encode()).hexdigest()[:16]


def arguments(known: Suites) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=".ci/run", description=__doc__, epilog=textwrap.fill(
        f"suites: {', '.join(known)}", 120, break_on_hyphens=False), formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="SUITE", help="run only these")
    parser.add_argument("--release", action="store_true",
                        help="run the suites of the gate that have not passed on this commit, with fixed seeds")
    parser.add_argument("--hunt", action="store_true",
                        help="run the long suites that are due, or the named suites, with fresh seeds")
    parser.add_argument("--all", action="store_true", help="the same as --release --hunt")
    parser.add_argument("--minutes", type=float, default=math.inf, metavar="N",
                        help="start no suite that is expected to end after N minutes")
    parser.add_argument("--plan", action="store_true", help="only print what would run")
    parser.add_argument("--sample", type=int, metavar="N", help="repeat the seeds of the hunt that has printed N")
    options = parser.parse_args()
    options.release, options.hunt = options.release or options.all, options.hunt or options.all
    if unknown := [name for name in options.names if name not in known]:
        parser.error(f"there is no suite {unknown[0]}. The suites are {', '.join(known)}")
    if options.names and options.release:
        parser.error("--release and --all take no names. Give the names alone, or with --hunt")
    if not options.minutes > 0:
        parser.error("--minutes needs a number above 0")
    if options.sample is not None and not (options.hunt and seeds.FIXED < options.sample <= seeds.SAMPLE_MAX):
        parser.error(f"--sample needs --hunt, and a number from {seeds.FIXED + 1} to {seeds.SAMPLE_MAX}")
    return options


def names(some: list[Suite]) -> str:
    return " ".join(suite.name for suite in some) or "none"


def choose(known: Suites, passes: records.Records, options: argparse.Namespace) -> tuple[list[Suite], seeds.Seeds]:
    """Returns the suites that the options ask for, and their seeds."""
    named = [known[name] for name in options.names]
    if not (options.release or options.hunt):
        return named or plan.ordinary(known, passes, min(options.minutes, plan.RUN_MINUTES)), seeds.Seeds()
    gate = plan.gate(known, passes) if options.release else []
    if not (hunted := options.hunt and (named or plan.hunt(known, passes))):
        return gate, seeds.Seeds()
    continues = any(suite in plan.hunt(known, passes) for suite in hunted)
    return gate + hunted, seeds.Seeds(hunted, options.sample or (seeds.of_open_hunt() if continues else seeds.draw()))


def say_left_out(known: Suites, planned: list[Suite], passes: records.Records) -> None:
    others = [suite for suite in known.values() if suite not in planned and suite.is_in_gate()]
    stale = [suite for suite in others if not passes.is_current(suite)]
    say(f"passed, and not concerned by later changes: {names(list(filter(passes.is_current, others)))}")
    say(f"left out, with changed paths or without a record: {names(list(filter(passes.paths_changed, stale)))}")
    say(f"also left out: {names([suite for suite in stale if not passes.paths_changed(suite)])}")
    if git.ask("rev-parse", "--is-shallow-repository") == "true":
        say("this clone lacks older commits, so records may not count. Run 'git fetch --unshallow'")


def prepare(planned: list[Suite]) -> None:
    if missing := tools.missing_from_debian(planned):
        say(f"installing {' '.join(missing)}")
        tools.install_from_debian(missing)
    # The format is checked only where Maven itself runs under a JDK 25. With CI=true, a missing tool fails a test.
    os.environ.update(JAVA_HOME=subprocess.check_output(["./varve", "--find-jdk"], text=True).strip(), CI="true")


def conclude(run: Run, wanted: list[Suite], known: Suites) -> int:
    """Prints what has come of a run, and returns the exit code."""
    passed, failed = run.with_verdict(PASSED), run.with_verdict(FAILED)
    left = [suite for suite in wanted if run.verdicts.get(suite.name, NOT_RUN) == NOT_RUN and suite.when != "needed"]
    run.print_table()
    if failed:
        for name in failed:
            say(f"repeat {name} with: {run.seeds.repetition(known[name])}")
    elif left:
        say(f"{'interrupted' if run.interrupted else 'the time is up'}. Suites that are left, for about"
            f" {plan.minutes(plan.with_needs(known, left)):.1f} minutes: {names(left)}")
        needs = {suite.name: math.ceil(plan.minutes(plan.with_needs(known, [suite]))) for suite in left}
        if too_long := [f"{name} ({minutes})" for name, minutes in needs.items() if minutes >= run.limit]:
            say(f"these suites need more --minutes: {', '.join(too_long)}")
    if git.files("diff", "--name-only", "HEAD", "--", records.FILE):
        say(f"{records.FILE} has changed. Commit it.")
    print(f"suites: {len(passed)} passed, {len(failed)} failed, {len(left)} skipped")
    return 1 if failed else INCOMPLETE if left or run.interrupted else 0


def main() -> int:
    os.chdir(suites.ROOT)
    for stop in [signal.SIGTERM, signal.SIGHUP]:
        if signal.getsignal(stop) != signal.SIG_IGN:
            signal.signal(stop, signal.default_int_handler)
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
    os.environ.update(SOURCES=source_state(), RELEASES=str(cache / "varve/releases"))
    known = suites.read()
    options = arguments(known)
    passes = records.Records()
    wanted, chosen_seeds = choose(known, passes, options)
    planned = plan.fill(known, [], [suite for suite in wanted if suite.when != "needed" or suite.name in options.names],
                        options.minutes)
    optional: list[Suite] = []
    if is_ordinary := not (options.names or options.release or options.hunt):
        # On a slower machine, the run leaves out chosen suites instead of taking longer.
        wanted = plan.with_needs(known, [suite for suite in wanted if suite.when == "always"])
        optional = [suite for suite in planned if suite not in wanted]

    say(f"suites, for about {plan.minutes(planned):.0f} minutes: {names(planned)}")
    if is_ordinary:
        say_left_out(known, planned, passes)
    for sample in sorted({chosen_seeds.of(suite) for suite in planned if suite.when != "needed"}):
        say(f"{'fixed' if sample == seeds.FIXED else 'fresh'} seeds and offsets: -Dvarve.sample={sample}")
    if options.plan:
        return 0
    if options.release and (files := passes.uncommitted()):
        say(f"the gate checks a commit, but {files[0]} is not committed. Commit or remove the change.")
        return INCOMPLETE

    os.makedirs("target/ci", exist_ok=True)
    with open("target/ci/lock", "w") as lock, tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as scratch:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say("another run uses this clone. Wait for its end, or use another clone.")
            return INCOMPLETE
        prepare(planned)
        os.environ["SCRATCH"] = scratch
        conda = tools.Conda(planned, pathlib.Path(scratch))
        try:
            run = Run(known, planned, passes, conda, chosen_seeds, not is_ordinary, options.minutes, optional)
            run.run_all()
        finally:
            conda.stop()
    now = records.Records()
    if options.hunt and not plan.hunt(known, now):
        seeds.end_hunt()
    due = (plan.gate(known, now) if options.release else []) + (plan.hunt(known, now) if options.hunt else [])
    exit_code = conclude(run, wanted, known)
    if exit_code == 0 and due and not options.names:
        say(f"files were uncommitted or have changed, so these suites must run again: {names(due)}")
        return INCOMPLETE
    return exit_code


if __name__ == "__main__":
    try:
        sys.exit(main())
    except subprocess.CalledProcessError as e:
        sys.exit(f"ci: this command failed: {shlex.join(e.cmd)}")
    except BrokenPipeError:  # As with `--plan | head`.
        os._exit(1)
    except KeyboardInterrupt:
        say("interrupted")
        sys.exit(INCOMPLETE)
