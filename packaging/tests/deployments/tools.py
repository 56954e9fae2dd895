"""What all stages share: processes, waiting, and the page whose examples are tested."""

import contextlib
import json
import os
import re
import socket
import subprocess
import sys
import textwrap
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parents[3]
CHART = ROOT / "packaging/helm/varve"
PATIENCE_SECONDS = 300

Json = dict[str, Any]
Command = Sequence[str | Path]


@contextlib.contextmanager
def step(name: str) -> Iterator[None]:
    """Prints how long a step took. No test asserts a time."""
    begin = time.monotonic()
    yield
    print(f"chart: {time.monotonic() - begin:5.1f} s  {name}", flush=True)


def merged(*layers: Json) -> Json:
    """Merges values as Helm does: later ones win, and maps are merged."""
    result: Json = {}
    for layer in layers:
        for key, value in layer.items():
            result[key] = merged(result.get(key, {}), value) if isinstance(value, dict) else value
    return result


def examples() -> list[tuple[str, str]]:
    """Returns the language and the text of each code block of the manual's section on Kubernetes."""
    page = (ROOT / "docs/manual/install.md").read_text()
    (section,) = [text for text in page.split("\n## ") if text.startswith("Kubernetes\n")]
    blocks = re.findall(r"^ *```(\w+)\n(.*?)^ *```$", section, re.MULTILINE | re.DOTALL)
    return [(language, textwrap.dedent(text).replace("\\\n", "")) for language, text in blocks]


class Bench:
    """The directory and the processes of one stage. No process sees the user's configuration or environment."""

    def __init__(self, work: Path, program: Path) -> None:
        self.work = work
        self.bin = self.directory("bin")
        (self.bin / "varve").symlink_to(program)
        (work / "kubeconfig").touch(0o600)
        self.environment = {
            "PATH": f"{self.bin}:{os.environ['PATH']}",
            "HOME": str(self.directory("home")),
            "KUBECONFIG": str(work / "kubeconfig"),
            "DOCKER_HOST": f"unix://{work}/no-engine",
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        # A port of our own on which nothing listens, for Helm commands that need no server.
        self.no_server = socket.socket()
        self.no_server.bind(("127.0.0.1", 0))
        self.started: list[tuple[subprocess.Popen[bytes], Path]] = []
        # The processes that must keep running, with their logs.
        self.servers: dict[subprocess.Popen[bytes], Path] = {}

    def __enter__(self) -> "Bench":
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        self.no_server.close()
        for process, _log in self.started:
            process.kill()
            process.wait()
        if failure:
            for _process, log in self.started[-8:]:
                lines = log.read_text(errors="replace").splitlines()[-25:]
                print(f"--- {log.name}", *lines, sep="\n", file=sys.stderr)

    def directory(self, name: str) -> Path:
        path = self.work / name
        path.mkdir(parents=True, exist_ok=True)
        return path

    def run(self, *command: str | Path, text: str = "", refusal: str = "", **variables: str) -> str:
        """Runs a command with this input, and returns its output. With `refusal` it must fail, and print that text."""
        done = subprocess.run(command, input=text, capture_output=True, text=True, cwd=self.work,
                              env=self.environment | variables, timeout=PATIENCE_SECONDS)
        said = done.stdout + done.stderr
        if refusal:
            assert done.returncode != 0 and refusal in said, f"{command} must fail with '{refusal}':\n{said}"
        else:
            assert done.returncode == 0, f"{command} failed:\n{said}"
        return done.stdout

    def start(self, name: str, command: Command, variables: dict[str, str]) -> tuple[subprocess.Popen[bytes], Path]:
        """Starts a process. Returns it and its log."""
        log = self.directory("logs") / f"{len(self.started)}-{name}"
        with log.open("wb") as output:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, cwd=self.work,
                                       env=self.environment | variables)
        self.started.append((process, log))
        self.servers[process] = log
        return process, log

    def until(self, what: str, condition: Callable[[], object]) -> None:
        """Waits for a condition. Fails early if a server has ended."""
        end = time.monotonic() + PATIENCE_SECONDS
        while not condition():
            for process, log in self.servers.items():
                assert process.poll() is None, f"{log.name} exited with {process.returncode}; waited for: {what}"
            assert time.monotonic() < end, f"not in time: {what}"
            time.sleep(0.4)

    def helm(self, *arguments: str | Path, values: Json, refusal: str = "") -> str:
        """Runs a Helm command that needs no server. It names one all the same, so that it never uses a default."""
        server = f"--kube-apiserver=https://127.0.0.1:{self.no_server.getsockname()[1]}"
        return self.run("helm", server, "--namespace=default", *arguments, "--values=-", text=json.dumps(values),
                        refusal=refusal)

    def template(self, values: Json, release: str = "varve") -> dict[str, Json]:
        """Returns the objects of the chart by KIND/NAME."""
        objects = yaml.safe_load_all(self.helm("template", release, CHART, values=values))
        return {f"{each['kind']}/{each['metadata']['name']}": each for each in objects if each}

    def compose_services(self, **variables: str) -> dict[str, Json]:
        command = ("docker-compose", "--file", ROOT / "packaging/compose.yaml", "--profile=restore", "config")
        return json.loads(self.run(*command, "--format=json", **variables))["services"]
