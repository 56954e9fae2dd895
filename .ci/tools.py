"""Installs the programs that suites need, from Debian and conda-forge."""

import os
import pathlib
import shutil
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
    """Installs programs from conda-forge in the background, while Maven builds."""

    def __init__(self, suites: list[Suite], scratch: pathlib.Path) -> None:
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

    def wait(self) -> bool:
        """Returns whether the programs are installed."""
        return not self.process or self.process.wait() == 0

    def stop(self) -> None:
        if self.process:
            self.process.terminate()
            self.process.wait()
