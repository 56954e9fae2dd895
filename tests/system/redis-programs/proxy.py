"""HAProxy in front of the nodes, set up as in docs/manual/cluster.md, but without TLS."""

import shutil
import socket
import subprocess

from common import until

CONFIGURATION = """\
listen varve
    mode tcp
    bind 127.0.0.1:{port}
    balance leastconn
    retries 3
    option redispatch 1
    timeout connect 3s
    timeout client 24d
    timeout server 24d
    option tcpka
    option httpchk GET /readyz
    default-server check inter 2s fall 3 rise 1 on-marked-down shutdown-sessions
"""


class Proxy:
    def __init__(self, port, nodes, directory):
        self.port = port
        servers = [f"    server {node.name} 127.0.0.1:{node.redis} port {node.url.rpartition(':')[2]}\n"
                   for node in nodes]
        file = directory / "haproxy.cfg"
        file.write_text(CONFIGURATION.format(port=port) + "".join(servers))
        with (directory / "haproxy.log").open("a") as log:
            self.process = subprocess.Popen([shutil.which("haproxy") or "/usr/sbin/haproxy", "-f", file], stderr=log)

    def wait(self):
        until("HAProxy starts", self.listens, self.process)

    def listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def stop(self):
        self.process.kill()
        self.process.wait()
