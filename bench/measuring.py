"""What the benchmarks in Python share."""

import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time

import redis

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "tests/system/redis-clients"))

from common import VARVE, Node, free_ports, until  # noqa: E402, F401
from shards import Shards  # noqa: E402, F401


@contextlib.contextmanager
def servers(count=1, memory="1GiB", index=0):
    """Yields the nodes, the leader first. Clusters that run at the same time need different indexes."""
    with tempfile.TemporaryDirectory() as directory:
        ports = 3 * max(3, count)
        port = int(os.environ["PORT"]) + index * ports if os.environ.get("PORT") else free_ports(ports)
        nodes = [Node(number, port, pathlib.Path(directory), count, memory) for number in range(count)]
        try:
            for node in nodes:
                node.start()
            for node in nodes:
                node.wait()
            until("a node leads", lambda: any(node.leads() for node in nodes))
            yield sorted(nodes, key=lambda node: not node.leads())
        finally:
            for node in nodes:
                node.process.kill()
                node.process.wait()


def client(node):
    return redis.Redis("127.0.0.1", node.redis)


def load(node, requests, *command, clients=16, pipeline=64, numbers=3):
    """Sends a command many times, and returns the seconds and p99 in ms. "#" stands for one of so many numbers."""
    words = ["redis-benchmark", "--csv", "-p", node.redis, "-c", clients, "-P", pipeline, "-r", numbers, "-n", requests]
    words += [word.replace("#", "__rand_int__") for word in command]
    lines = subprocess.run(map(str, words), check=True, capture_output=True, text=True).stdout.splitlines()
    fields = [field.strip('"') for field in lines[-1].split('","')]
    return requests / float(fields[1]), float(fields[6])


def millis(call):
    begin = time.perf_counter()
    call()
    return 1000 * (time.perf_counter() - begin)


def progress(text):
    print(text, file=sys.stderr, flush=True)


def print_table(rows, as_json):
    """Prints each row when it is known. A row is what was measured, its value, and a sign and a limit or two Nones."""
    if not as_json:
        print("| what | measured | target | |\n| --- | --- | --- | --- |", flush=True)
    for what, value, sign, limit in rows:
        reached = None if sign is None else value >= limit if sign == "≥" else value <= limit
        verdict = "|" if sign is None else f"{sign} {limit} | {'reached' if reached else '**missed**'}"
        print(json.dumps({"what": what, "measured": value, "target": limit, "reached": reached}) if as_json
              else f"| {what} | {value:,.2f} | {verdict} |", flush=True)
