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
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import textwrap

import git
import plan
import records
import suites
import tools
from runs import FAILED, NOT_RUN, PASSED, Run, say
from suites import Suite, Suites

HASH_DIGITS = 7
INCOMPLETE = 3


def product_hash() -> str:
    """Returns a hash of the committed sources of the program.

    Some suites divide their cases by the hash. So all parts of a release check need the same one, also after commits
    of documents or records."""
    sources = [f"{module}/src/main" for module in suites.with_dependencies("cli") - {"testkit"}]
    return hashlib.sha256(git.ask("ls-tree", "HEAD", "--", *sources).encode()).hexdigest()[:HASH_DIGITS]


def source_state() -> str:
    """Returns a checksum of the names and times of the files from which Maven builds."""
    times = sorted(git.times("*pom.xml", "*/src/*", ".mvn", "packaging", "LICENSE", "NOTICE"))
    return hashlib.sha256(repr(times).encode()).hexdigest()[:16]


def arguments(known: Suites) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=".ci/run", description=__doc__, epilog=textwrap.fill(
        f"suites: {', '.join(known)}", 120, break_on_hyphens=False), formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="SUITE", help="run only these")
    parser.add_argument("--all", action="store_true", help="run each suite that has not passed on the present sources")
    parser.add_argument("--minutes", type=float, default=math.inf, metavar="N",
                        help="start no suite that is expected to end after N minutes")
    parser.add_argument("--plan", action="store_true", help="only print what would run")
    parser.add_argument("--hash", help="take the seeds and the order from this hash, and record no pass.\n"
                                       "Default: a hash of the program's committed sources")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in known]:
        parser.error(f"there is no suite {unknown[0]}. The suites are {', '.join(known)}")
    if options.names and options.all:
        parser.error("give either names or --all")
    if not options.minutes > 0:
        parser.error("--minutes needs a number above 0")
    if options.hash and not re.fullmatch(f"[0-9a-f]{{{HASH_DIGITS},}}", options.hash):
        parser.error(f"--hash needs at least {HASH_DIGITS} hexadecimal digits")
    return options


def names(some: list[Suite]) -> str:
    return " ".join(suite.name for suite in some) or "none"


def say_left_out(known: Suites, planned: list[Suite], passes: records.Records) -> None:
    covered = {name for suite in planned for name in [suite.name, *suite.contains.split()]}
    others = [suite for suite in known.values() if suite.name not in covered and suite.when != "needed"]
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


def conclude(run: Run, wanted: list[Suite], known: Suites, commit: str) -> int:
    """Prints what has come of a run, and returns the exit code."""
    passed, failed = run.with_verdict(PASSED), run.with_verdict(FAILED)
    left = [suite for suite in wanted if run.verdicts.get(suite.name, NOT_RUN) == NOT_RUN and suite.when != "needed"]
    run.print_table()
    if failed:
        say(f"repeat the failed suites with: .ci/run --hash {commit} {' '.join(failed)}")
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
    commit = (options.hash or product_hash())[:HASH_DIGITS]
    sample = int(commit, 16)  # See the class Seeds.
    passes = records.Records()
    records_passes = commit == product_hash()
    if options.all:
        wanted = plan.release_check(known, passes)
    elif options.names:
        wanted = plan.with_needs(known, [known[name] for name in options.names])
    else:
        wanted = plan.ordinary(known, passes, commit, min(options.minutes, plan.RUN_MINUTES))
    planned = plan.fill(known, [], [suite for suite in wanted if suite.when != "needed" or suite.name in options.names],
                        options.minutes)

    say(f"suites, for about {plan.minutes(planned):.0f} minutes: {names(planned)}")
    if not options.names:
        say_left_out(known, planned, passes)
    say(f"seeds and offsets: -Dvarve.sample={sample}. Repeat a suite with: .ci/run --hash {commit} SUITE")
    if options.plan:
        return 0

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
            run = Run(known, planned, passes, conda, sample, keep_going=options.all or bool(options.names),
                      records_passes=records_passes, limit=options.minutes)
            run.run_all()
        finally:
            conda.stop()
    return conclude(run, wanted, known, commit)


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
