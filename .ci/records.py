"""Reads and writes .ci/verified, which says at which commit each suite last passed."""

import hashlib
import os
import pathlib
import threading
from collections.abc import Callable

import git
from suites import Suite

FILE = ".ci/verified"
HEADING = """\
# Each line has a suite, the commit at which it last passed, and a checksum of that commit and the suite's definition.
# Only .ci/run writes this file. It ignores a line whose checksum does not fit, and runs that suite again.
"""


def checksum(suite: Suite, commit: str) -> str:
    return hashlib.sha256(f"{commit} {suite.definition()}".encode()).hexdigest()[:8]


def changed_since(commit: str) -> list[str] | None:
    files = git.changed_since(commit)
    return None if files is None else [file for file in files if not file.startswith(FILE)]


def matters_for_release(suite: Suite, file: str) -> bool:
    return suite.concerns(file) or not (file.endswith(".md") or file.startswith("docs/"))


def read() -> dict[str, list[str]]:
    """Returns the commit and the checksum of each suite. The marks of a merge conflict are passed over."""
    text = pathlib.Path(FILE).read_text(errors="replace") if os.path.exists(FILE) else ""
    lines = [line.split() for line in text.lstrip("\ufeff").splitlines()]
    return {words[0]: words[1:] for words in lines if len(words) == 3 and words[0][0].isalpha()}


class Records:
    """The records of the clone in the working directory, as they are at the start of a run."""

    def __init__(self) -> None:
        # Commits of records do not count, so all parts of a long check name the same commit.
        self.head = git.ask("log", "-1", "--format=%H", "--", ".", f":!{FILE}")
        self.lines = read()
        self.changes = {self.head: changed_since(self.head)}
        self.times = git.times()
        self.lock = threading.Lock()

    def commit(self, suite: Suite) -> str | None:
        """Returns the commit at which the suite last passed, if the clone has it and the suite is still the same."""
        commit, written = self.lines.get(suite.name, ["", ""])
        if written != checksum(suite, commit):
            return None
        if commit not in self.changes:
            self.changes[commit] = changed_since(commit)
        return None if self.changes[commit] is None else commit

    def has_passed(self, suite: Suite, matters: Callable[[str], bool]) -> bool:
        """Returns whether the suite has passed, and no file that matters has changed since."""
        commit = self.commit(suite)
        return commit is not None and not any(map(matters, self.changes[commit] or []))

    def paths_changed(self, suite: Suite) -> bool:
        return not self.has_passed(suite, suite.concerns)

    def is_current(self, suite: Suite) -> bool:
        """Returns whether the suite has passed since the last change of a file on which it depends."""
        return self.has_passed(suite, suite.depends_on)

    def counts_for_release(self, suite: Suite) -> bool:
        """Returns whether the suite has passed on this commit, apart from documents that it does not read."""
        return self.has_passed(suite, lambda file: matters_for_release(suite, file))

    def seconds(self, suite: Suite) -> int:
        """Returns the time of the commit at which the suite last passed, or 0."""
        commit = self.commit(suite)
        return git.seconds_of(commit) if commit else 0

    def uncommitted(self) -> list[str]:
        return self.changes[self.head] or []

    def write(self, suite: Suite) -> str | None:
        """Notes that a suite has passed. If it may have run on an uncommitted file, returns that file instead."""
        touched = {file for file, _ in self.times ^ git.times() if not file.startswith(FILE)}
        for file in [*self.uncommitted(), *sorted(touched)]:
            if suite.depends_on(file) or (suite.is_in_gate() and matters_for_release(suite, file)):
                return file
        self.replace(suite, [self.head, checksum(suite, self.head)])
        return None

    def remove(self, suite: Suite) -> None:
        """Notes that a suite has failed: an earlier pass must not keep it from running again."""
        if suite.when == "hunt" or self.is_current(suite):
            self.replace(suite, [])

    def replace(self, suite: Suite, words: list[str]) -> None:
        with self.lock:
            lines = sorted((read() | {suite.name: words}).items())
            written = pathlib.Path(FILE + ".new")
            written.write_text(HEADING + "".join(f"{name:<32}{' '.join(rest)}\n" for name, rest in lines if rest))
            written.replace(FILE)
