"""The nodes of a deployment as clients see them, and a load that remembers the acknowledged writes."""

import abc
import contextlib
import itertools
import json
import re
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from http.client import HTTPConnection, HTTPException

from .containers import Container, Network
from .tools import Bench


class Cluster(abc.ABC):
    """A subclass starts the nodes as Kubernetes or Compose would."""

    def __init__(self, bench: Bench) -> None:
        self.bench = bench
        self.network = Network(bench)
        self.nodes: list[str] = []
        self.addresses: dict[str, str] = {}
        self.running: dict[str, Container] = {}
        self.secret = ""
        self.tls: ssl.SSLContext | None = None
        self.acknowledged: set[str] = set()
        self.keys = (f"key/{number}" for number in itertools.count())

    @abc.abstractmethod
    def start(self, node: str) -> None:
        """Starts a node at a new address."""

    @abc.abstractmethod
    def empty(self, node: str) -> None:
        """Empties the volume of a node that does not run."""

    @abc.abstractmethod
    def is_ready(self, node: str) -> bool:
        pass

    def stop(self, name: str) -> None:
        """Stops a node or the backup cleanly."""
        self.running.pop(name).stop()

    def host(self, node: str) -> str:
        return node

    def connect(self, node: str, port: int, name: str) -> socket.socket:
        connection = socket.create_connection((self.addresses[node], port), timeout=30)
        return self.tls.wrap_socket(connection, server_hostname=name) if self.tls else connection

    def request(self, node: str, method: str, path: str, secret: str | None = None, host: str = "") -> tuple[int, str]:
        """Returns the status and the body of the answer, or 0 if there is none.

        The default secret is `self.secret`. `host` replaces the node's name in the Host header.
        """
        secret = self.secret if secret is None else secret
        with contextlib.closing(HTTPConnection(host or self.host(node), 8080)) as connection:
            try:
                connection.sock = self.connect(node, 8080, self.host(node))
                connection.request(method, path, "value" if method == "PUT" else None,
                                   {"Authorization": f"Bearer {secret}"} if secret else {})
                answer = connection.getresponse()
                return answer.status, answer.read().decode()
            except ssl.SSLCertVerificationError:
                raise
            except (OSError, HTTPException) as e:
                return 0, str(e)

    def name_seen_by(self, node: str) -> str | None:
        """Returns the name of the node's cluster, if all nodes are reachable voters in it, or with shards learners."""
        status, body = self.request(node, "GET", "/v1/cluster")
        if status != 200:
            return None
        view = json.loads(body)
        well = [member["id"] for member in view["members"]
                if member["reachable"] and (member["voter"] or member["learner"] and view.get("sharded"))]
        return view["cluster"] if sorted(well) == self.nodes and len(view["members"]) == len(well) else None

    def await_complete(self) -> str:
        """Waits until all nodes are ready members of one cluster, and returns its name."""
        names: set[str | None] = set()

        def complete() -> bool:
            names.clear()
            names.update(self.name_seen_by(node) if self.is_ready(node) else None for node in self.nodes)
            return len(names) == 1 and None not in names

        self.bench.until("all nodes are ready members of one cluster", complete)
        return str(names.pop())

    def metric(self, name: str) -> float:
        """Returns the maximum over all nodes; 0 if no node has the metric."""
        pages = "".join(self.request(node, "GET", "/metrics")[1] for node in self.nodes)
        return max(map(float, re.findall(rf"^{name} (\S+)", pages, re.MULTILINE)), default=0)

    @contextlib.contextmanager
    def load(self) -> Iterator[None]:
        """Writes new keys through all nodes in turn, and ignores failures."""
        done = threading.Event()

        def write() -> None:
            for node in itertools.cycle(self.nodes):
                key = next(self.keys)
                if self.request(node, "PUT", f"/v1/key?key={key}&timeout=2s")[0] // 100 == 2:
                    self.acknowledged.add(key)
                if done.wait(0.1):
                    return

        writer = threading.Thread(target=write)
        writer.start()
        try:
            yield
        finally:
            done.set()
            writer.join()

    def await_writes(self) -> None:
        count = len(self.acknowledged) + 6
        self.bench.until("writes are acknowledged", lambda: len(self.acknowledged) >= count)

    def read_keys(self, node: str) -> set[str]:
        keys: set[str] = set()
        after = ""

        def read_page() -> bool:
            nonlocal after
            status, body = self.request(node, "GET", f"/v1/keys?prefix=key/&keys_only=true{after}")
            if status != 200:
                return False
            page = json.loads(body)
            keys.update(entry["key"] for entry in page["entries"])
            after = f"&after={page['next']}"
            return page["next"] is None

        self.bench.until(f"{node} lists its keys", read_page)
        return keys

    def check_data(self) -> None:
        """Every node must have every acknowledged write."""
        assert self.acknowledged
        for node in self.nodes:
            lost = self.acknowledged - self.read_keys(node)
            assert not lost, f"{node} lacks {len(lost)} of {len(self.acknowledged)} acknowledged writes"

    def await_backup(self) -> None:
        """Waits until there is a backup of this cluster, and all writes so far are archived."""
        now = time.time()
        self.bench.until("all writes are archived", lambda: self.metric("varve_archive_timestamp_seconds") > now
                         and self.metric("varve_backup_timestamp_seconds") > 0)

    def lose_all_volumes(self) -> None:
        """Stops the backup cleanly, because a lock that it left would be valid for ten minutes. Kills the nodes."""
        for name in self.running.keys() - self.nodes:
            self.stop(name)
        for node in self.nodes:
            self.running.pop(node).kill()
            self.empty(node)
