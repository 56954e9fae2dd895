"""The real Redis, against which each scenario has to pass first."""

import subprocess

from common import until


class Redis:
    name, kills, secret = "Redis", 0, ""

    def __init__(self, port, directory, options=()):
        self.ports = [port]
        command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "", *options]
        self.process = subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL)

    def ports_for(self, program):
        return self.ports

    def wait(self):
        ping = ["redis-cli", "-p", str(self.ports[0]), "PING"]
        until("Redis starts", lambda: b"PONG" in subprocess.run(ping, capture_output=True).stdout, self.process)

    def stop(self):
        self.process.kill()
        self.process.wait()
