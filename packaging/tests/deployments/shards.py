"""A release with shards restarts, grows to six pods, shrinks to five, and is restored."""

import json
import shutil
import ssl
from collections.abc import Callable

from .release import BACKUP, Release
from .scenarios import REPOSITORY, certificates, first_secrets, incarnation, restart_under_load, start_all, start_backup
from .tools import Bench, Json, step

BOUNDARIES = ("key/2", "key/4", "key/6")

# The machine of the last pod has no label.
ZONES = {f"varve-{number}": f"zone-{number % 3}" for number in range(5)}


def await_shards(release: Release, what: str, condition: Callable[[Json], object] = lambda _: True) -> Json:
    """Waits until no job runs, each shard has three working replicas, and the condition holds. Returns the status."""
    status: Json = {}

    def holds() -> object:
        code, body = release.request("varve-0", "GET", "/v1/shards")
        if code != 200:
            return False
        status.update(json.loads(body))
        states = [sorted(replica["state"] for replica in shard["replicas"]) for shard in status["shards"]]
        return (states and all(each == ["follower", "follower", "leader"] for each in states)
                and all(job["step"] in ("done", "cancelled") for job in status["jobs"]) and condition(status))

    try:
        release.bench.until(what, holds)
    except AssertionError as e:
        raise AssertionError(f"{e}\n{json.dumps(status)}") from e
    return status


def change(release: Release, path: str) -> None:
    """Repeats a request while the cluster asks for that."""
    def accepted() -> bool:
        code, body = release.request("varve-0", "POST", path)
        assert code in (200, 204, 503), (path, code, body)
        return code != 503

    release.bench.until(path, accepted)


def test(bench: Bench) -> None:
    _, used, free = shutil.disk_usage(bench.work)
    assert used < 0.55 * (used + free), "the balancer spreads replicas only to disks below 60 %: set TMPDIR to one"
    with step("  three pods with TLS enable shards by themselves"):
        release = Release(bench, first_secrets(bench) | {"varve-tls": certificates(bench, 6)}, {
            "shards": {"enabled": True}, "tls": {"secretName": "varve-tls"}, "memory": "512MiB", "preStopSeconds": 0,
            "backup": {"repository": REPOSITORY, "extraArgs": ["--interval=1s"]}})
        release.tls = ssl.create_default_context(cafile=bench.work / "ca.crt")
        release.zones = ZONES
        name = start_all(release)
        await_shards(release, "shards are enabled")
        change(release, "/v1/shards/balancer?paused=true&rest=1")
        for count, key in enumerate(BOUNDARIES, 2):
            change(release, f"/v1/shards/split?key={key}")
            await_shards(release, f"the split at {key} is done", lambda status: len(status["shards"]) == count)

    restart_under_load(release, name)
    change(release, "/v1/shards/balancer?paused=false")
    with release.load():
        grow(release)
        shrink(release)
    release.check_data()
    restore(release)


def grow(release: Release) -> None:
    with step("  three more pods get replicas, and each has the zone or the name of its machine"):
        release.upgrade({"replicas": 6})
        for node in release.nodes[3:]:
            release.start(node)
        release.await_complete()
        status = await_shards(release, "each pod has a replica", lambda status: all(
            node["answers"] and node["replicas"] > 0 for node in status["nodes"]))
        assert {node["id"]: node["zone"] for node in status["nodes"]} == ZONES | {"varve-5": "machine.varve-5"}
        release.await_writes()


def shrink(release: Release) -> None:
    with step("  the last pod is drained and removed"):
        release.command("cluster", "remove", "varve-5", refusal="replica")
        release.command("cluster", "drain", "varve-5")
        release.command("cluster", "remove", "varve-5")
        release.running.pop("varve-5").stop()
        release.unschedule("varve-5")
        release.upgrade({"replicas": 5})
        release.await_complete()
        await_shards(release, "the shards are whole")
        release.await_writes()


def restore(release: Release) -> None:
    with step("  all volumes are emptied; each pod restores its part, and the shards get their replicas again"):
        start_backup(release)
        release.await_backup()
        release.lose_all_volumes()
        release.upgrade({"replicas": 4, "restore": {"from": REPOSITORY, "id": "first"}})
        release.unschedule("varve-4")
        incarnations = set()
        for node in reversed(release.nodes):
            release.schedule(node)
            incarnations.add(incarnation(release.initialize(node)))
            release.run(node)
        (accept,) = incarnations
        release.await_complete()
        release.check_data()
        status = await_shards(release, "each shard has three replicas")
        assert [shard["start"]["key"] for shard in status["shards"][1:]] == list(BOUNDARIES)

    with step("  the backup accepts the new incarnation"):
        release.upgrade({"restore": {"from": "", "id": ""}, "backup": {"accept": accept}})
        release.start(BACKUP)
        release.await_backup()
