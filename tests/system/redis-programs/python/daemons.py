"""What the scenarios share whose program is a server itself."""

import contextlib
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request

from scenario import PORTS, say


def redis(*words):
    """Sends a command to the last node, which is not the program's if there are several."""
    command = ["redis-cli", "-h", "127.0.0.1", "-p", str(PORTS[-1]), "-e", *words]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def free_address():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{probe.getsockname()[1]}"


@contextlib.contextmanager
def running(*command, log=sys.stderr):
    process = subprocess.Popen(command, stdout=log, stderr=log)
    try:
        yield
    finally:
        process.kill()
        process.wait()


def get(url):
    """Returns the body of the answer, the status of an error, or None if nobody answers."""
    try:
        with urllib.request.urlopen(url, timeout=30) as answer:
            return answer.read().decode()
    except urllib.error.HTTPError as e:
        return e.code
    except OSError:
        return None


def until(what, condition):
    end = time.monotonic() + 60
    while not condition():
        if time.monotonic() > end:
            say("wrong", f"not in time: {what}")
            sys.exit(1)
        time.sleep(0.1)
