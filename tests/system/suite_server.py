"""The servers against which the test suites of Redis and redis-py run."""

import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

VARVE = os.environ.get("VARVE") or str(pathlib.Path(__file__).resolve().parents[2] / "varve")
START_SECONDS = 120


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


@contextlib.contextmanager
def process(command: list[str], log: pathlib.Path, directory: pathlib.Path) -> Iterator[subprocess.Popen[bytes]]:
    """Starts a program, and kills it with its children at the end."""
    with log.open("ab") as out:
        child = subprocess.Popen(command, cwd=directory, stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                                 env={**os.environ, "TERM": "dumb"}, start_new_session=True)
    try:
        yield child
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(child.pid, signal.SIGKILL)
        child.wait()


def answers(port: int) -> bool:
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=5) as connection:
            connection.sendall(b"DBSIZE\r\n")
            return connection.recv(100).startswith(b":")
    except OSError:
        return False


class Server:
    """Varve, or the given redis-server. It starts empty, and starts again if it has stopped answering."""

    def __init__(self, directory: pathlib.Path, redis: str | None) -> None:
        self.directory = directory
        self.redis = redis
        self.running = contextlib.ExitStack()
        self.port = 0

    def start(self) -> int:
        if self.port and answers(self.port):
            return self.port
        self.close()
        self.port = free_port()
        data = tempfile.mkdtemp(dir=self.directory)
        if self.redis:
            command = [self.redis, "--port", str(self.port), "--bind", "127.0.0.1", "--save", "", "--dir", data]
        else:
            command = [VARVE, "server", f"--data={data}", "--http=127.0.0.1:0", f"--resp=127.0.0.1:{self.port}"]
        log = self.directory / ("redis.log" if self.redis else "varve.log")
        child = self.running.enter_context(process(command, log, self.directory))
        end = time.monotonic() + START_SECONDS
        while not answers(self.port):
            if child.poll() is not None or time.monotonic() > end:
                sys.exit(f"{command[0]} did not start:\n{log.read_text(errors='replace')[-2000:]}")
            time.sleep(0.1)
        return self.port

    def close(self) -> None:
        self.running.close()
