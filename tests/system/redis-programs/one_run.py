"""What the scripts share that run each program once, from its start to its end."""

import os
import subprocess

from common import Node, until

SECONDS_MAX = 1800


class Varve:
    """One server or a cluster. The last of its `ports` is that of the leader."""

    def __init__(self, port, directory, count, memory, options=()):
        self.nodes, self.ports = [Node(index, port, directory, count, memory) for index in range(count)], []
        for node in self.nodes:
            node.command += options
            node.start()

    def wait(self):
        for node in self.nodes:
            node.wait()
        if len(self.nodes) > 1:
            until("a node leads", lambda: any(node.leads() for node in self.nodes))
        self.nodes.sort(key=Node.leads)
        self.ports = [node.redis for node in self.nodes]

    def stop(self):
        for node in self.nodes:
            node.process.kill()
            node.process.wait()


def passes(program, ports, title, *arguments):
    """Runs a program. It prints "took SECONDS STEP", "wrong TEXT" for a wrong result, and at last "end"."""
    environment = {**os.environ, **program.environment, "PORTS": ",".join(map(str, ports)), "SECRET": "", "KILLS": "0"}
    try:
        ended = subprocess.run(["nice", *program.command, *arguments], env=environment, stdin=subprocess.DEVNULL,
                               capture_output=True, text=True, errors="replace", timeout=SECONDS_MAX)
    except subprocess.TimeoutExpired:
        print(f"{title}FAILED: it has not ended in {SECONDS_MAX} s", flush=True)
        return False
    lines = [line.partition(" ") for line in ended.stdout.splitlines()]
    for seconds, _, step in (rest.partition(" ") for word, _, rest in lines if word == "took"):
        print(f"{title}{float(seconds):>7.2f} s  {step}", flush=True)
    faults = [rest for word, _, rest in lines if word == "wrong"]
    if ("end", "", "") not in lines:
        faults.append("it has not come to its end")
    if faults:
        print(f"{title}FAILED", *faults[:5], *ended.stderr.splitlines()[:8], sep="\n    ", flush=True)
    return not faults
