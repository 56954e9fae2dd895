"""Installs the programs that suites need, from Debian and conda-forge."""

import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys

from suites import Suite


def is_installed(package: str) -> bool:
    status = subprocess.run(["dpkg-query", "--show", "--showformat=${db:Status-Status}", package], capture_output=True)
    return status.stdout.startswith(b"installed")


def missing_from_debian(suites: list[Suite]) -> list[str]:
    missing = set()
    for line in {suite.debian for suite in suites}:
        for word in subprocess.check_output(["bash", "-ec", f"words=({line}); echo ${{words[*]}}"], text=True).split():
            command, _, package = word.rpartition("=")
            if not (shutil.which(command) if command else is_installed(package)):
                missing.add(package)
    return sorted(missing)


def install_from_debian(packages: list[str]) -> None:
    subprocess.run(["apt-get", "update", "-qq"], check=True)
    subprocess.run(["apt-get", "install", "-y", "-qq", "--no-install-recommends", *packages], check=True,
                   env=os.environ | {"DEBIAN_FRONTEND": "noninteractive"})


class Conda:
    """Installs programs from conda-forge in the background, while Maven builds.

    Each list of packages gets a directory of its own, since suites need several versions of Redis.
    """

    def __init__(self, suites: list[Suite], scratch: pathlib.Path) -> None:
        lists = sorted({suite.conda for suite in suites if suite.conda})
        self.prefixes = {packages: scratch / f"conda-{number}" for number, packages in enumerate(lists)}
        self.log, self.process = scratch / "conda.log", None
        if not lists:
            return
        if not shutil.which("micromamba"):
            sys.exit(f"ci: micromamba is not on the PATH. Install it: it fetches {' '.join(lists)} from"
                     " conda-forge. 'mvn verify' needs none of them.")
        script = " && ".join(
            shlex.join(["micromamba", "create", "--yes", "--quiet", "--prefix", str(prefix), "--override-channels",
                        "--channel", "conda-forge", *packages.split()]) for packages, prefix in self.prefixes.items())
        with self.log.open("w") as log:
            self.process = subprocess.Popen(["nice", "sh", "-c", script], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, start_new_session=True)

    def wait(self) -> bool:
        """Returns whether the programs are installed."""
        return not self.process or self.process.wait() == 0

    def stop(self) -> None:
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGTERM)
            self.process.wait()
