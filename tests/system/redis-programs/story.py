"""The frame of a script that starts some servers, and lets one program of BullMQ work on them."""

import argparse
import os
import pathlib
import signal
import sys
import tempfile

from common import Missing, free_ports
from programs import Program


def main(description, file, run):
    """Installs the program in a file, and returns the code of run(program, first port, directory, processes)."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--installed", type=pathlib.Path, metavar="DIR", help="where programs are or will be installed")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    port = int(os.environ.get("PORT", 0)) or free_ports(10)
    program, processes, code = Program("BullMQ", file), [], 1
    with tempfile.TemporaryDirectory() as temporary:
        directory = pathlib.Path(temporary)
        try:
            program.install((options.installed or directory).resolve())
            code = run(program, port, directory, processes)
        except Missing as e:
            sys.exit(f"cannot install BullMQ: {e}")
        finally:
            for process in processes:
                process.kill()
                process.wait()
            for log in sorted(directory.glob("*.log")) if code else []:
                print(f"The end of {log.name}:", *log.read_text().splitlines()[-10:], sep="\n", file=sys.stderr)
    return code
