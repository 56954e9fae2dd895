"""Asks Git about the clone in the working directory."""

import os
import subprocess


def ask(*arguments: str) -> str:
    """Returns what Git prints. Raises CalledProcessError if it fails."""
    return subprocess.run(["git", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def files(command: str, *arguments: str) -> list[str]:
    return [file for file in ask(command, "-z", *arguments).split("\0") if file]


def all_files(*patterns: str) -> list[str]:
    """Returns the files that are committed or could be. Some may have been deleted."""
    return sorted(files("ls-files", "--cached", "--others", "--exclude-standard", "--", *patterns))


def times(*patterns: str) -> set[tuple[str, int]]:
    """Returns the files that exist, each with the time of its last change."""
    return {(file, os.stat(file).st_mtime_ns) for file in all_files(*patterns) if os.path.exists(file)}


def seconds_of(commit: str) -> int:
    return int(ask("show", "--no-patch", "--format=%ct", commit))


def changed_since(commit: str) -> list[str] | None:
    """Returns the files that differ from a commit, also uncommitted ones. Returns None if the clone lacks it."""
    if subprocess.run(["git", "cat-file", "-e", f"{commit}^{{commit}}"], capture_output=True).returncode != 0:
        return None
    return files("diff", "--name-only", "--no-renames", commit, "--") + files(
        "ls-files", "--others", "--exclude-standard")
