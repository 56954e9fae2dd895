"""Runs the pods of the chart as the kubelet would."""

import re
import shutil
import tempfile
from pathlib import Path

from .cluster import Cluster
from .containers import Container, Mount
from .tools import Bench, Json, merged

BACKUP = "varve-backup"


class Release(Cluster):
    """The release `varve` in the namespace `default`."""

    def __init__(self, bench: Bench, secrets: dict[str, dict[str, str]], values: Json) -> None:
        super().__init__(bench)
        self.secrets = secrets
        self.secret = secrets["varve"]["first-admin"].split(":")[1]
        self.values: Json = {}
        self.objects: dict[str, Json] = {}
        self.volumes: dict[str, dict[str, Path]] = {}
        # The pods whose machines have the label of a zone.
        self.zones: dict[str, str] = {}
        self.upgrade(values)

    def upgrade(self, values: Json) -> None:
        """Changes values. They apply to the pods that start afterwards."""
        self.values = merged(self.values, values)
        self.objects = self.bench.template(self.values)
        self.nodes = [f"varve-{number}" for number in range(self.stateful_set()["replicas"])]

    def stateful_set(self) -> Json:
        return self.objects["StatefulSet/varve"]["spec"]

    def backup_pods(self) -> int:
        return self.objects[f"Deployment/{BACKUP}"]["spec"]["replicas"]

    def spec(self, pod: str) -> Json:
        owner = self.objects[f"Deployment/{BACKUP}"]["spec"] if pod == BACKUP else self.stateful_set()
        return owner["template"]["spec"]

    def domain(self) -> str:
        service = self.objects[f"Service/{self.stateful_set()['serviceName']}"]
        assert service["spec"]["clusterIP"] == "None" and service["spec"]["publishNotReadyAddresses"]
        assert self.stateful_set()["podManagementPolicy"] == "Parallel"
        return f"{service['metadata']['name']}.default.svc"

    def host(self, node: str) -> str:
        return f"{node}.{self.domain()}"

    def start(self, node: str) -> None:
        self.schedule(node)
        self.initialize(node)
        self.run(node)

    def schedule(self, pod: str) -> None:
        """Gives a pod its address, its names and its volumes."""
        self.addresses[pod] = self.network.new_address()
        self.publish()
        self.volumes[pod] = {volume["name"]: self.volume(volume) for volume in self.spec(pod)["volumes"]}
        if pod != BACKUP:
            for claim in self.stateful_set()["volumeClaimTemplates"]:
                self.volumes[pod][claim["metadata"]["name"]] = self.claim(f"{claim['metadata']['name']}-{pod}")

    def unschedule(self, pod: str) -> None:
        """Takes the names from a pod that has ended for good."""
        del self.addresses[pod]
        self.publish()

    def publish(self) -> None:
        self.network.publish([(address, name) for node, address in self.addresses.items() if node != BACKUP
                              for name in (self.host(node), self.domain())])

    def initialize(self, pod: str) -> str:
        """Runs the init containers, and returns their output."""
        return "".join(self.container(pod, each).wait() for each in self.spec(pod).get("initContainers", []))

    def run(self, pod: str) -> None:
        (container,) = self.spec(pod)["containers"]
        self.running[pod] = self.container(pod, container)

    def stop(self, name: str) -> None:
        """Runs the preStop hook to its end, and only then sends SIGTERM."""
        if lifecycle := self.spec(name)["containers"][0].get("lifecycle"):
            self.execute(name, *lifecycle["preStop"]["exec"]["command"])
            assert self.request(name, "GET", "/v1/cluster")[0] == 200, f"{name} must serve until SIGTERM"
        super().stop(name)

    def execute(self, pod: str, *command: str) -> str:
        """Like kubectl exec."""
        container = self.spec(pod)["containers"][0] | {"name": "exec", "command": list(command), "args": []}
        return self.container(pod, container).wait()

    def command(self, *arguments: str, refusal: str = "") -> str:
        """Runs a command of `varve` as the first administrator, as through kubectl port-forward to pod 0."""
        url = f"{'https' if self.tls else 'http'}://{self.host(self.nodes[0])}:8080"
        authority = ["--tls-ca=ca.crt"] if self.tls else []
        return self.bench.run("varve", *arguments, f"--url={url}", *authority, refusal=refusal,
                              VARVE_SECRET=self.secret, VARVE_JAVA_OPTS=f"-Djdk.net.hosts.file={self.network.hosts}")

    def container(self, pod: str, spec: Json) -> Container:
        fields = {"metadata.name": pod, "status.podIP": self.addresses[pod], "spec.nodeName": f"machine.{pod}",
                  "metadata.labels['topology.kubernetes.io/zone']": self.zones.get(pod, "")}
        variables = {each["name"]: each.get("value") or fields[each["valueFrom"]["fieldRef"]["fieldPath"]]
                     for each in spec["env"]}
        command = [re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], word)
                   for word in spec.get("command", ["varve"]) + spec["args"]]
        assert not any("subPath" in mount for mount in spec["volumeMounts"]), "subPath hides renewed secrets"
        mounts = {mount["mountPath"]: Mount(self.volumes[pod][mount["name"]], mount.get("readOnly", False))
                  for mount in spec["volumeMounts"]}
        name = f"{pod}-{spec['name']}"
        return Container(self.bench, self.network, name, self.addresses[pod], command, variables, mounts)

    def volume(self, volume: Json) -> Path:
        if "persistentVolumeClaim" in volume:
            return self.claim(volume["persistentVolumeClaim"]["claimName"])
        directory = Path(tempfile.mkdtemp(prefix=volume["name"], dir=self.bench.work))
        if secret := volume.get("secret"):
            for item in secret["items"]:
                file = directory / item["path"]
                file.write_text(self.secrets[secret["secretName"]][item["key"]])
                file.chmod(secret.get("defaultMode", 0o644))
        return directory

    def claim(self, name: str) -> Path:
        """Returns a volume that looks like a new ext4 file system after fsGroup was applied."""
        directory = self.bench.directory(f"claims/{name}/lost+found").parent
        directory.chmod(0o2775)
        return directory

    def empty(self, node: str) -> None:
        shutil.rmtree(self.claim(f"data-{node}"))

    def probe(self, node: str, kind: str) -> bool:
        container = self.spec(node)["containers"][0]
        get = container[kind]["httpGet"]
        assert {"name": get["port"], "containerPort": 8080} in container["ports"]
        assert get["scheme"] == ("HTTPS" if self.tls else "HTTP")
        # The kubelet names the pod by its address.
        return self.request(node, "GET", get["path"], secret="", host=self.addresses[node])[0] == 200

    def is_ready(self, node: str) -> bool:
        return self.probe(node, "readinessProbe")

    def service_port(self, port: int) -> int:
        """Returns the port of a pod to which the client service forwards."""
        (target,) = [each["targetPort"] for each in self.objects["Service/varve"]["spec"]["ports"]
                     if each["port"] == port]
        ports = self.spec(self.nodes[0])["containers"][0]["ports"]
        return next(each["containerPort"] for each in ports if each["name"] == target)
