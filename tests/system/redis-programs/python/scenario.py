"""What the Python programs share; see trial.py."""

import os
import sys
import time
import traceback

PORTS = [int(port) for port in os.environ["PORTS"].split(",")]
SENTINELS = [("127.0.0.1", port) for port in PORTS] if len(PORTS) > 1 else None
FAILS_OVER = os.environ["KILLS"] != "0"
SECRET = os.environ["SECRET"] or None
PASSWORD = {"password": SECRET} if SECRET else {}
LOGIN = f":{SECRET}@" if SECRET else ""
URL = f"redis://{LOGIN}127.0.0.1:{PORTS[0]}"
WORKS = sys.argv[-1] == "work"


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def expect(what, found, wanted):
    if found != wanted:
        say("wrong", f"{what}: {found!r}, not {wanted!r}")


def each_number(step):
    say("ready")
    for line in sys.stdin:
        number = int(line)
        try:
            step(number)
            say("accepted", number)
        except Exception:
            traceback.print_exc()
            say("refused", number)
            time.sleep(0.1)
    say("end")
