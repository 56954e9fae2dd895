"""Runs containers as processes: addresses are on loopback, names are in a hosts file, and volumes are directories."""

import os
import re
import socket
from dataclasses import dataclass
from pathlib import Path

from .tools import PATIENCE_SECONDS, Bench

ABSOLUTE_PATH = re.compile(r"(?<![\w:/.])/[a-z]+")


class Network:
    """A range of loopback addresses that no other test uses, so containers keep their ports. No address is reused."""

    # Each range is reserved by a socket, for as long as this process runs.
    reservations: list[socket.socket] = []

    def __init__(self, bench: Bench) -> None:
        self.prefix = self.reserve()
        self.hosts = bench.work / f"hosts-{self.prefix}"
        self.used = 1
        self.publish([])

    @classmethod
    def reserve(cls) -> str:
        reservation = socket.socket()
        cls.reservations.append(reservation)
        for number in range(256):
            prefix = f"127.84.{(os.getpid() + number) % 256}"
            try:
                reservation.bind((f"{prefix}.1", 17079))
                return prefix
            except OSError:
                continue
        raise AssertionError("no range of addresses is free")

    def new_address(self) -> str:
        self.used += 1
        return f"{self.prefix}.{self.used}"

    def publish(self, records: list[tuple[str, str]]) -> None:
        """Replaces all pairs of address and name. The JVMs resolve no other names."""
        own = [("127.0.0.1", "localhost"), ("127.0.0.1", socket.gethostname())]
        new = self.hosts.with_name("new-hosts")
        new.write_text("".join(f"{address} {name}\n" for address, name in own + records))
        new.replace(self.hosts)


@dataclass(frozen=True)
class Mount:
    directory: Path
    read_only: bool


class Container:
    """A started container. Its command may name no path outside its mounts, since its root is read-only."""

    def __init__(self, bench: Bench, network: Network, name: str, address: str, command: list[str],
                 variables: dict[str, str], mounts: dict[str, Mount]) -> None:
        def local(text: str) -> str:
            return ABSOLUTE_PATH.sub(lambda path: str(mounts[path[0]].directory), text).replace("0.0.0.0", address)

        self.bench = bench
        self.read_only = [mount.directory for mount in mounts.values() if mount.read_only]
        self.before = self.read_only_files()
        environment = {key: local(value) for key, value in variables.items()}
        # The processes are short-lived, so the warm-up and the optimizing compiler would only take processor time.
        environment["VARVE_JAVA_OPTS"] = (f"-Djdk.net.hosts.file={network.hosts} -Djava.io.tmpdir={local('/tmp')}"
                                          " -Dvarve.warm-up=false -XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
        self.process, self.log = bench.start(name, [local(word) for word in command], environment)

    def read_only_files(self) -> dict[Path, int]:
        return {path: path.stat().st_mtime_ns for top in self.read_only for path in [top, *top.rglob("*")]}

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def wait(self, exit_code: int = 0) -> str:
        """Waits for the end, and returns the output."""
        del self.bench.servers[self.process]
        assert self.process.wait(PATIENCE_SECONDS) == exit_code, f"{self.log.name} exited: {self.process.returncode}"
        assert self.read_only_files() == self.before, f"{self.log.name} changed a read-only volume"
        return self.output()

    def stop(self) -> None:
        self.process.terminate()
        self.wait()

    def kill(self) -> None:
        del self.bench.servers[self.process]
        self.process.kill()
        self.process.wait()
