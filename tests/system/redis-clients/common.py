"""What the tests with Redis clients share. Each installer returns the command and the environment of a client."""

import os
import pathlib
import socket
import subprocess
import sys
import time
import urllib.request

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
VARVE = os.environ.get("VARVE") or ROOT / "varve"
PATIENCE_SECONDS = 120


class Missing(Exception):
    """A client that cannot be installed here."""


def install(*command, **options):
    try:
        subprocess.run(command, check=True, capture_output=True, text=True, **options)
    except FileNotFoundError:
        raise Missing(f"there is no {command[0]}") from None
    except subprocess.CalledProcessError as e:
        words = (e.stderr.strip() or e.stdout.strip() or "it failed").splitlines()
        raise Missing(f"{command[0]}: {words[-1]}") from None


def java_program(name, class_path, directory=HERE):
    """The command that runs a Java source file."""
    home = subprocess.run([ROOT / "varve", "--find-jdk"], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    return [f"{home}/bin/java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "--enable-native-access=ALL-UNNAMED",
            "--sun-misc-unsafe-memory-access=allow", "-cp", class_path, directory / f"{name}.java"]


def java(directory, client):
    jars = directory / "jars"
    if not jars.exists():
        install("mvn", "-B", "-q", "-f", HERE / "pom.xml", "dependency:copy-dependencies", f"-DoutputDirectory={jars}")
    return java_program(client, f"{jars}/*"), {}


def node(directory, client):
    modules = directory / "node_modules"
    if not modules.exists():
        install("npm", "install", "--no-audit", "--no-fund", "--prefix", directory, "ioredis@6.2.0", "redis@6.4.0")
    return ["node", HERE / f"{client}.cjs"], {"NODE_PATH": str(modules)}


def free_ports(count):
    """The first of some neighbouring ports that are free, below those that the system gives out."""
    for first in range(20_000 + os.getpid() % 1000 * 10, 32_000, 10):
        try:
            for port in range(first, first + count):
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
            return first
        except OSError:
            continue
    sys.exit("redis-clients: no free ports")


def until(what, condition, process=None):
    end = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > end or (process and process.poll() is not None):
            sys.exit(f"redis-clients: not in time: {what}")
        time.sleep(0.05)


class Node:
    """A single server or a node of a cluster, which can be started again. Up to three nodes use 9 ports, four 12."""

    def __init__(self, index, first_port, directory, count=3, memory="256MiB"):
        self.name, self.process = f"n{index + 1}", None
        first_raft_port, first_redis_port = first_port + max(3, count), first_port + 2 * max(3, count)
        self.url, self.redis = f"http://127.0.0.1:{first_port + index}", first_redis_port + index
        self.log = directory / f"{self.name}.log"
        peers = ",".join(f"n{i + 1}=127.0.0.1:{first_raft_port + i}" for i in range(count))
        self.command = [
            VARVE, "server", f"--data={directory / self.name}", f"--node-id={self.name}",
            f"--http=127.0.0.1:{first_port + index}", f"--resp=127.0.0.1:{self.redis}"]
        self.command += [f"--memory={memory}"] if memory else []
        if count > 1:
            self.command += [f"--raft=127.0.0.1:{first_raft_port + index}", f"--peers={peers}"]
            self.command += ["--bootstrap"] if index == 0 else []

    def start(self):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def is_ready(self):
        try:
            with urllib.request.urlopen(f"{self.url}/readyz", timeout=5):
                return True
        except OSError:
            time.sleep(0.2)
            return False

    def wait(self):
        until(f"{self.name} is ready", self.is_ready, self.process)

    def leads(self):
        try:
            with urllib.request.urlopen(f"{self.url}/livez", timeout=5) as answer:
                return answer.headers.get("Varve-Leader", "").startswith(f"{self.name}=")
        except OSError:
            return False

    def restart(self, how, pause=0):
        self.process.send_signal(how)
        self.process.wait(PATIENCE_SECONDS)
        time.sleep(pause)
        self.start()
        self.wait()

    def class_path(self):
        """That of the running server. It has the Java client of the same build."""
        words = pathlib.Path(f"/proc/{self.process.pid}/cmdline").read_text().split("\0")
        return words[words.index("-cp") + 1]
