"""What the commands 'run' and 'pools' share. Each installer returns the command and the environment of a client."""

import os
import pathlib
import socket
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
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


def java_program(name, class_path):
    """The command that runs a Java source file of this directory."""
    home = subprocess.run([ROOT / "varve", "--find-jdk"], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    return [f"{home}/bin/java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "--enable-native-access=ALL-UNNAMED",
            "--sun-misc-unsafe-memory-access=allow", "-cp", class_path, HERE / f"{name}.java"]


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
