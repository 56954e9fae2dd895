"""What happens to a deployment, from its start to the loss of all volumes."""

import re
import ssl

from .cluster import Cluster
from .project import Project
from .release import BACKUP, Release
from .tools import Bench, examples, step

REPOSITORY = "/backup/varve"


def start_all(cluster: Cluster) -> str:
    for node in cluster.nodes:
        cluster.start(node)
    return cluster.await_complete()


def restart_under_load(cluster: Cluster, name: str) -> None:
    """Like Kubernetes, this waits only until a node is ready before it stops the next one."""
    with step("  a rolling restart under load, with new addresses, loses no write"):
        with cluster.load():
            cluster.await_writes()
            for node in reversed(cluster.nodes):
                cluster.stop(node)
                cluster.await_writes()
                missed = max(cluster.acknowledged.copy(), key=lambda key: int(key.removeprefix("key/")))
                with step(f"    {node} is ready again"):
                    cluster.start(node)
                    cluster.bench.until(f"{node} is ready", lambda: cluster.is_ready(node))
                answer = cluster.request(node, "GET", f"/v1/key?key={missed}&consistency=stale")
                assert answer[0] == 200, f"{node} is ready, but lacks a write that it missed: {answer}"
                cluster.await_writes()
        assert cluster.await_complete() == name
        cluster.check_data()


def empty_one_volume(cluster: Cluster, name: str) -> None:
    with step("  a node with an emptied volume joins again"):
        node = cluster.nodes[0]
        cluster.running[node].kill()
        cluster.empty(node)
        cluster.start(node)
        assert cluster.await_complete() == name
        cluster.check_data()


def wait_for_the_last_volume(cluster: Cluster) -> None:
    with step("  two nodes with emptied volumes wait for the third, and found no second cluster"):
        *emptied, last = cluster.nodes
        for node in cluster.nodes:
            cluster.running[node].kill()
        for node in emptied:
            cluster.empty(node)
            cluster.start(node)
        first = emptied[0]

        def waiting() -> bool:
            assert not cluster.is_ready(first), f"{first} has founded an empty cluster"
            return re.search("waits for an answer from .* are waiting too", cluster.running[first].output()) is not None

        cluster.bench.until("the empty nodes wait", waiting)
        cluster.start(last)
        cluster.bench.until(f"{first} has found the cluster",
                            lambda: f"'{first}' joins the cluster" in cluster.running[first].output())


def await_waiting(cluster: Cluster) -> None:
    """Waits until all nodes but the first have found each other, and have decided to wait."""
    def waiting() -> bool:
        for node in cluster.nodes[1:]:
            assert not cluster.is_ready(node), f"{node} has founded an empty cluster"
        return all("these nodes are waiting too" in cluster.running[node].output() for node in cluster.nodes[1:])

    cluster.bench.until("the empty nodes wait", waiting)


def incarnation(output: str) -> str:
    return re.findall(r"--accept (\w+)", output)[0]


def require_secret(release: Release) -> None:
    for node in release.nodes:
        assert release.request(node, "GET", "/v1/key?key=a", secret="")[0] == 401


def check_hosts(cluster: Cluster, *allowed: str) -> None:
    node = cluster.nodes[0]
    for host in (*allowed, "localhost", "127.0.0.1"):
        assert cluster.request(node, "GET", "/v1/cluster", host=host)[0] == 200, host
    status, body = cluster.request(node, "GET", "/v1/cluster", host="other.example")
    assert status == 403 and "unknown-host" in body, (status, body)


def first_secrets(bench: Bench) -> dict[str, dict[str, str]]:
    secret = bench.run("varve", "secret").strip()
    return {"varve": {"cluster-secret": "a secret of the test's nodes", "first-admin": f"ann:{secret}"}}


def certificates(bench: Bench, nodes: int) -> dict[str, str]:
    """Makes the Secret for TLS by the commands of the manual."""
    (lines,) = [text for _, text in examples() if "openssl" in text]
    bench.run("bash", "-ec", re.sub(r"(?m)^kubectl .*", "", lines).replace("0 1 2", " ".join(map(str, range(nodes)))))
    return {name: (bench.work / name).read_text() for name in ("tls.crt", "tls.key", "ca.crt")}


def start_backup(release: Release) -> None:
    output = release.execute("varve-0", "varve", "user", "add", "backup", "--read", "", "--monitor", "--data", "/data")
    release.secrets[BACKUP] = {"secret": re.findall(r"(?m)^vrv_\S+$", output)[0]}
    release.start(BACKUP)


def pods(bench: Bench) -> None:
    secrets = first_secrets(bench) | {"varve-encryption": {"key": bench.run("varve", "secret")}}
    with step("  with the defaults, all pods start at once, and require a secret"):
        release = Release(bench, secrets, {})
        start_all(release)
        require_secret(release)
    wait_for_the_last_volume(release)
    release.lose_all_volumes()

    with step("  the same with TLS, Redis clients, allowed hosts and a backup"):
        secrets["varve-tls"] = certificates(bench, 3)
        release = Release(bench, secrets, {
            "tls": {"secretName": "varve-tls"}, "resp": {"enabled": True}, "allowedHosts": ["kv.example"],
            "preStopSeconds": 1,
            "backup": {"repository": REPOSITORY, "encryptionSecretName": "varve-encryption",
                       "extraArgs": ["--interval=1s"]}})
        release.tls = ssl.create_default_context(cafile=bench.work / "ca.crt")
        name = start_all(release)
        require_secret(release)
        check_hosts(release, "kv.example", "varve", "varve.default.svc", "varve.default.svc.cluster.local",
                    "varve-0.varve-nodes")
        with release.connect("varve-1", release.service_port(6379), "varve.default.svc") as redis:
            redis.sendall(f"AUTH {release.secret}\r\nPING\r\n".encode())
            replies = redis.makefile("rb")
            assert replies.read(12) == b"+OK\r\n+PONG\r\n"
            redis.sendall(b"SENTINEL GET-MASTER-ADDR-BY-NAME varve\r\n")
            _, _, host, _, port = (replies.readline().decode().strip() for _ in range(5))
            assert host in map(release.host, release.nodes) and port == "6379", (host, port)
        start_backup(release)

    restart_under_load(release, name)
    empty_one_volume(release, name)
    restore_pods(release)
    restore_one_pod(bench, release)


def restore_pods(release: Release) -> None:
    with step("  all volumes are emptied; the others wait for a slow restore, and the data are back"):
        release.await_backup()
        release.lose_all_volumes()
        release.upgrade({"restore": {"from": REPOSITORY}})
        assert release.backup_pods() == 0
        release.schedule("varve-0")
        for node in release.nodes[1:]:
            release.start(node)
        await_waiting(release)
        assert release.probe("varve-1", "livenessProbe")
        accept = incarnation(release.initialize("varve-0"))
        release.run("varve-0")
        name = release.await_complete()
        release.check_data()
        require_secret(release)

    with step("  pod 0 restores only into an empty volume, and founds no second cluster"):
        release.stop("varve-0")
        release.schedule("varve-0")
        assert "--accept" not in release.initialize("varve-0")
        release.empty("varve-0")
        release.start("varve-0")
        assert "holds the data of a single node" in release.running.pop("varve-0").wait(exit_code=1)

    with step("  after the restore, the backup accepts the new incarnation"):
        release.upgrade({"restore": {"from": ""}, "backup": {"accept": accept}})
        assert release.backup_pods() == 1
        release.empty("varve-0")
        release.start("varve-0")
        release.start(BACKUP)
        assert release.await_complete() == name
        with release.load():
            release.await_writes()
        release.await_backup()


def restore_one_pod(bench: Bench, old: Release) -> None:
    with step("  one pod restores without the users, and the cluster grows to three"):
        old.lose_all_volumes()
        release = Release(bench, old.secrets, {"replicas": 1, "restore": {
            "from": REPOSITORY, "claimName": BACKUP, "encryptionSecretName": "varve-encryption", "dropUsers": True}})
        release.acknowledged = old.acknowledged
        name = start_all(release)
        release.upgrade({"replicas": 3, "restore": {"from": ""}})
        for node in release.nodes[1:]:
            release.start(node)
        assert release.await_complete() == name
        release.check_data()
        assert release.request("varve-0", "GET", "/v1/cluster", old.secrets[BACKUP]["secret"])[0] == 401


def compose(bench: Bench) -> None:
    with step("  all services start at once"):
        project = Project(bench)
        name = start_all(project)
        check_hosts(project, *project.nodes)
        project.start("backup")
    restart_under_load(project, name)
    empty_one_volume(project, name)

    with step("  all volumes are emptied; the others wait for a slow restore, and the data are back"):
        project.await_backup()
        with project.load():  # The backup archives these writes at the latest when it is stopped.
            project.await_writes()
        project.lose_all_volumes()
        for node in project.nodes[1:]:
            project.start(node)
        await_waiting(project)
        project.services = bench.compose_services(BACKUP_ACCEPT=incarnation(project.container("restore").wait()))
        project.start("a")
        project.start("backup")
        project.await_complete()
        project.check_data()
        project.await_backup()
