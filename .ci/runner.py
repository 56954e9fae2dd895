"""Checks this commit: runs the suites of every run, and then as many others as fit into a few minutes. Suites whose
paths have changed since the commit in .ci/verified come first. The commit's hash orders the suites, and gives the
tests their seeds. .ci/suites describes the suites. Installing their packages needs root."""

import argparse
import concurrent.futures
import hashlib
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import plan

VERIFIED = plan.ROOT / ".ci/verified"
BUILT = plan.ROOT / "target/ci/built"
HASH_DIGITS = 7
STARTED = time.monotonic()

PASSED, FAILED, NOT_RUN = "passed", "FAILED", "not run"


def say(text):
    seconds = int(time.monotonic() - STARTED)
    print(f"ci: {seconds // 60}:{seconds % 60:02}  {text}", flush=True)


def output(*command):
    """Returns what a command prints. Raises CalledProcessError if it fails."""
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def git_files(command, *arguments):
    return [file for file in output("git", command, "-z", *arguments).split("\0") if file]


def changed_files():
    """Returns the files that differ from the verified commit, or None if this clone lacks the commit."""
    try:
        return (git_files("diff", "--name-only", "--no-renames", VERIFIED.read_text().strip(), "--")
                + git_files("ls-files", "--others", "--exclude-standard"))
    except subprocess.CalledProcessError:
        say("the commit in .ci/verified is unknown here, so all paths count as changed")
        return None


def source_state():
    """Returns a checksum of the names and times of the files from which Maven builds."""
    files = git_files("ls-files", "--cached", "--others", "--exclude-standard", "--", ":!.ci", ":!*.md")
    times = [(file, os.stat(file).st_mtime_ns) for file in sorted(files) if os.path.exists(file)]
    return hashlib.sha256(repr(times).encode()).hexdigest()


def is_installed(package):
    status = subprocess.run(["dpkg-query", "--show", "--showformat=${db:Status-Status}", package], capture_output=True)
    return status.stdout.startswith(b"installed")


def install_from_debian(suites):
    missing = set()
    for line in {suite.debian for suite in suites}:
        for word in output("bash", "-ec", f"words=({line}); echo ${{words[*]}}").split():
            command, _, package = word.rpartition("=")
            if not (shutil.which(command) if command else is_installed(package)):
                missing.add(package)
    if missing:
        say(f"installing {' '.join(sorted(missing))}")
        subprocess.run(["apt-get", "update", "-qq"], check=True)
        subprocess.run(["apt-get", "install", "-y", "-qq", "--no-install-recommends", *sorted(missing)], check=True,
                       env=os.environ | {"DEBIAN_FRONTEND": "noninteractive"})


class Conda:
    """Installs programs from conda-forge in the background, while Maven builds."""

    def __init__(self, suites, scratch):
        self.packages = sorted({package for suite in suites for package in suite.conda.split()})
        self.prefix, self.log, self.process = scratch / "conda", scratch / "conda.log", None
        if not self.packages:
            return
        if not shutil.which("micromamba"):
            sys.exit(f"ci: micromamba is not on the PATH. Install it: it fetches {' '.join(self.packages)} from"
                     " conda-forge. 'mvn verify' needs none of them.")
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                ["nice", "micromamba", "create", "--yes", "--quiet", "--prefix", self.prefix, "--override-channels",
                 "--channel", "conda-forge", *self.packages], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def wait(self):
        """Returns whether the programs are installed."""
        return not self.process or self.process.wait() == 0

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.wait()


def test_counts(report):
    """Returns the counts of a report of Maven's. Only its start is read: the output of a test may be invalid XML."""
    start = re.search(r"<testsuite [^>]*", report.read_text(errors="replace"))[0]
    return {name: int(count) for name, count in re.findall(r' (\w+)="(\d+)"', start)}


def tests_passed(since):
    """Returns whether Maven has run a test since that time, and none has failed."""
    reports = {report: test_counts(report) for report in plan.ROOT.glob("*/target/surefire-reports/TEST-*.xml")
               if report.stat().st_mtime >= since}
    if failed := [report.stem for report, counts in reports.items() if counts["failures"] + counts["errors"]]:
        say(f"tests have failed: {' '.join(failed)}")
        return False
    if not any(counts["tests"] > counts["skipped"] for counts in reports.values()):
        say("Maven has run no test")
        return False
    return True


def test_command(suite):
    """Returns the command that runs Java tests on the existing build. The first goal only finds the jars."""
    return ["mvn", "org.apache.maven.plugins:maven-jar-plugin:jar", "-Dmaven.jar.forceCreation=false",
            "org.apache.maven.plugins:maven-surefire-plugin:test", "-Dsurefire.failIfNoSpecifiedTests=false",
            "-T1", "-Pproofs", "-pl", ",".join(sorted(set(suite.tests.values()))), "-am",
            "-Dgroups=proof" if suite.proofs else "-DexcludedGroups=proof",
            "-Dtest=" + ",".join(f"dev.varve.{name}" for name in suite.tests)]


class Run:
    """Runs the suites of a plan, and keeps their verdicts and times."""

    def __init__(self, suites, commit, keep_going, conda):
        self.suites, self.commit, self.keep_going, self.conda = suites, commit, keep_going, conda
        self.verdicts = {suite.name: NOT_RUN for suite in suites}
        self.minutes = {}
        self.sources = source_state()

    def run_all(self):
        lanes = {}
        for suite in self.suites:
            lanes.setdefault(suite.lane, []).append(suite)
        self.run_lane(lanes.pop("", []))
        with concurrent.futures.ThreadPoolExecutor(max(1, len(lanes))) as threads:
            list(threads.map(self.run_lane, lanes.values()))

    def run_lane(self, suites):
        for suite in suites:
            if FAILED in self.verdicts.values() and not self.keep_going:
                return
            if all(self.verdicts[name] == PASSED for name in suite.needed()):
                if suite.needed():
                    self.conda.wait()  # Unpacking would starve the clusters of the suite.
                say(f"{suite.name} starts")
                start = time.monotonic()
                self.verdicts[suite.name] = PASSED if self.passes(suite) else FAILED
                self.minutes[suite.name] = (time.monotonic() - start) / 60
                say(f"{suite.name}: {self.verdicts[suite.name]}")

    def passes(self, suite):
        if suite.command:
            return self.run_script(suite)
        if not suite.maven:
            return self.run_maven(suite, test_command(suite))
        if suite.when == "needed" and BUILT.exists() and BUILT.read_text() == self.sources:
            return True
        BUILT.parent.mkdir(parents=True, exist_ok=True)
        BUILT.unlink(missing_ok=True)
        return self.run_maven(suite, shlex.split(os.path.expandvars(suite.maven)))

    def run_script(self, suite):
        environment = dict(os.environ)
        if suite.conda:
            if not self.conda.wait():
                say(f"micromamba could not install {' '.join(self.conda.packages)}:\n{self.conda.log.read_text()}")
                return False
            # These versions come first, even if the machine has others.
            environment["PATH"] = f"{self.conda.prefix}/bin:{environment['PATH']}"
        return subprocess.run(["bash", "-euo", "pipefail", "-c", suite.command], env=environment).returncode == 0

    def run_maven(self, suite, command):
        command += ["-B", "-ntp", f"-Dvarve.sample={plan.sample(self.commit)}",
                    *shlex.split(suite.sizes), *shlex.split(suite.options)]
        if self.keep_going:
            command.append("-Dmaven.test.failure.ignore=true")  # Later modules run, too. The reports give the verdict.
        say(re.sub(r"(-Dtest=[^, ]*),\S*", r"\1,...", " ".join(command)))
        start = time.time()
        if subprocess.run(command).returncode != 0:
            return False
        if suite.maven:
            BUILT.write_text(self.sources)
        return tests_passed(start)

    def count(self, verdict):
        return list(self.verdicts.values()).count(verdict)

    def print_table(self):
        print(f"\n{'suite':<24}{'verdict':<9}{'minutes':>8}{'expected':>10}")
        for suite in self.suites:
            measured = f"{self.minutes[suite.name]:.1f}" if suite.name in self.minutes else ""
            print(f"{suite.name:<24}{self.verdicts[suite.name]:<9}{measured:>8}{suite.minutes:>10.1f}")
        print(f"{'the whole run':<33}{(time.monotonic() - STARTED) / 60:>8.1f}{plan.minutes(self.suites):>10.1f}\n")
        if failed := [name for name, verdict in self.verdicts.items() if verdict == FAILED]:
            say(f"repeat the failed suites with: .ci/run --hash {self.commit} {' '.join(failed)}")


def arguments(suites):
    parser = argparse.ArgumentParser(prog=".ci/run", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="SUITE", help=f"run only these, of: {', '.join(suites)}")
    parser.add_argument("--all", action="store_true", help="run every suite; if all pass, update .ci/verified")
    parser.add_argument("--plan", action="store_true", help="only print what would run")
    parser.add_argument("--hash", help="take the seeds and the order from this hash. Default: that of HEAD")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in suites]:
        parser.error(f"there is no suite {unknown[0]}. The suites are {', '.join(suites)}")
    if options.names and options.all:
        parser.error("give either names or --all")
    if options.hash and not re.fullmatch(f"[0-9a-f]{{{HASH_DIGITS},}}", options.hash):
        parser.error(f"--hash needs at least {HASH_DIGITS} hexadecimal digits")
    return options


def run_plan(suites, commit, keep_going):
    install_from_debian(suites)
    # The format is checked only where Maven itself runs under a JDK 25. With CI=true, a missing tool fails a test.
    os.environ.update(JAVA_HOME=output("./varve", "--find-jdk"), CI="true")
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as scratch:
        os.environ["SCRATCH"] = scratch
        conda = Conda(suites, pathlib.Path(scratch))
        try:
            run = Run(suites, commit, keep_going, conda)
            run.run_all()
            return run
        finally:
            conda.stop()


def main():
    os.chdir(plan.ROOT)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    suites = plan.read()
    options = arguments(suites)
    head = output("git", "rev-parse", "HEAD")
    commit = (options.hash or head)[:HASH_DIGITS]
    if options.all:
        chosen = list(suites.values())
    elif options.names:
        chosen = plan.with_needs(suites, [suites[name] for name in options.names])
    else:
        chosen = plan.choose(suites, commit, changed_files())
    left_out = [suite.name for suite in suites.values() if suite not in chosen and suite.when != "needed"]
    left_out_line = f"left out: {' '.join(left_out) or 'nothing'}"

    say(f"suites, for about {plan.minutes(chosen):.0f} minutes: {' '.join(suite.name for suite in chosen)}")
    say(left_out_line)
    say(f"seeds and offsets: -Dvarve.sample={plan.sample(commit)}. Repeat a suite with: .ci/run --hash {commit} SUITE")
    if options.plan:
        return 0

    run = run_plan(chosen, commit, keep_going=options.all or bool(options.names))
    run.print_table()
    say(left_out_line)
    passed = run.count(PASSED) == len(chosen)
    if passed and options.all:
        VERIFIED.write_text(head + "\n")
        say(f".ci/verified now names {head}. Commit it.")
    print(f"suites: {run.count(PASSED)} passed, {run.count(FAILED)} failed, {run.count(NOT_RUN)} skipped")
    return 0 if passed else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except subprocess.CalledProcessError as e:
        sys.exit(f"ci: this command failed: {shlex.join(e.cmd)}")
