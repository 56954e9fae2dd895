"""Runs the services of the Compose file as a container engine would."""

import shutil
import tempfile
from pathlib import Path

from .cluster import Cluster
from .containers import Container, Mount
from .tools import Bench


class Project(Cluster):
    def __init__(self, bench: Bench) -> None:
        super().__init__(bench)
        self.services = bench.compose_services()
        self.nodes = sorted(name for name, service in self.services.items() if "ports" in service)

    def start(self, node: str) -> None:
        for name, dependency in self.services[node]["depends_on"].items():
            if dependency["condition"] == "service_completed_successfully":
                self.container(name).wait()
        self.running[node] = self.container(node)

    def container(self, name: str) -> Container:
        service = self.services[name]
        self.addresses[name] = self.network.new_address()
        self.network.publish([(address, each) for each, address in self.addresses.items()])
        mounts = {volume["target"]: Mount(self.bench.directory(f"volumes/{volume['source']}"), "read_only" in volume)
                  for volume in service["volumes"]}
        for tmpfs in service["tmpfs"]:
            mounts[tmpfs.split(":")[0]] = Mount(Path(tempfile.mkdtemp(dir=self.bench.work)), False)
        command = (service.get("entrypoint") or ["varve"]) + (service.get("command") or [])
        variables = service.get("environment", {})
        return Container(self.bench, self.network, name, self.addresses[name], command, variables, mounts)

    def empty(self, node: str) -> None:
        shutil.rmtree(self.bench.directory(f"volumes/data-{node}"))

    def is_ready(self, node: str) -> bool:
        return self.request(node, "GET", "/readyz")[0] == 200
