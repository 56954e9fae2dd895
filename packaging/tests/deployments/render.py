"""Renders the chart and the Compose file, and checks what running their commands cannot show."""

import re
import shutil

import yaml

from .tools import CHART, ROOT, Bench, Json, merged

TLS = {"tls": {"secretName": "varve-tls"}}
REDIS = {"resp": {"enabled": True}}
VOLUME = {"backup": {"repository": "/backup/varve"}}
BUCKET = {"backup": {"repository": "s3://bucket/varve", "encryptionSecretName": "varve-encryption", "accept": "1" * 16,
                     "s3": {"endpoint": "https://s3.example", "secretName": "varve-s3"}}}
SHARDS = {"replicas": 6, "shards": {"enabled": True}}
IDS = ("runAsUser", "runAsGroup", "fsGroup")
OPENSHIFT = {"podSecurityContext": dict.fromkeys(IDS, "")}
OTHERS = {
    "image": {"pullSecrets": ["registry"]}, "replicas": 5, "bootstrap": False, "secretName": "other", "cpu": 2,
    "memory": "768MiB", "service": {"type": "LoadBalancer", "annotations": {"a": "b"}}, "podAnnotations": {"c": "d"},
    "extraArgs": ["--compression=zstd"], "env": [{"name": "VARVE_LOG_LEVEL", "value": "debug"}],
    "nodeSelector": {"disk": "ssd"}, "tolerations": [{"operator": "Exists"}], "serviceAccountName": "nodes",
    "affinity": {"podAntiAffinity": {}}, "allowedHosts": ["kv.example"], "preStopSeconds": 120,
    "podSecurityContext": {"runAsUser": 1000620000, "runAsGroup": 0, "fsGroup": 1000620001},
    "backup": {"repository": "/backup/varve", "claimName": "own", "keep": "", "serviceAccountName": "backup",
               "extraArgs": ["--interval=1s"]},
}
VARIANTS: dict[str, Json] = {
    "defaults": {},
    "TLS": TLS,
    "Redis clients": REDIS,
    "backup to a volume": VOLUME,
    "backup to a bucket": merged(TLS, BUCKET),
    "restore from a volume": {"restore": {"from": "/backup/old", "claimName": "old", "dropUsers": True}},
    "restore from a bucket": merged(TLS, REDIS, BUCKET, {"restore": {"from": "s3://bucket/varve"}}),
    "other values": OTHERS,
    "OpenShift": merged(OPENSHIFT, VOLUME, {"restore": {"from": "/backup/varve", "oldUsers": True}}),
    "no pause": {"preStopSeconds": 0},
    "shards": merged(SHARDS, TLS, VOLUME),
    "restore of shards": merged(SHARDS, BUCKET, {"restore": {"from": "s3://bucket/varve", "id": "2026-12-23"}}),
}
REFUSED: dict[str, Json] = {
    "replica": {"replica": 3},
    "memory": {"memory": "1G"},
    "repository": {"backup": {"repository": "/mnt/backup"}},
    "keep": {"backup": {"keep": "30"}},
    "preStopSeconds": {"preStopSeconds": -1},
    "runAsUser": {"podSecurityContext": {"runAsUser": 0}},
    "fsGroup": {"podSecurityContext": {"fsGroup": "10001"}},
    "restore.claimName must name": {"restore": {"from": "/backup/old"}},
    "Set only one of": {"restore": {"from": "s3://bucket/varve", "dropUsers": True, "oldUsers": True}},
    "shards/replicas": {"shards": {"replicas": 4}},
    "Raise replicas": {"shards": {"enabled": True, "replicas": 5}},
    "restore.id must be": merged(SHARDS, {"restore": {"from": "s3://bucket/varve"}}),
}


def test(bench: Bench) -> None:
    rendered = {}
    for name, values in VARIANTS.items():
        bench.helm("lint", "--strict", CHART, values=values)
        rendered[name] = bench.template(values)
        check_selectors(rendered[name])
    for refusal, values in REFUSED.items():
        bench.helm("template", "varve", CHART, values=values, refusal=refusal)
    bench.helm("template", "v" * 50, CHART, values={}, refusal="Choose another release name")
    assert "StatefulSet/kv-varve" in bench.template({}, "kv")

    version = re.findall(r"<version>([0-9.]+)", (ROOT / "pom.xml").read_text())[0]
    node = pod(rendered["defaults"])["containers"][0]
    assert node["image"] == f"varve:{version}", "Chart.yaml must have the version of pom.xml"
    assert node["resources"]["limits"] == {"memory": "2Gi"}
    assert pod(rendered["other values"])["containers"][0]["resources"]["limits"] == {"memory": "1536Mi"}
    # A server on loopback starts without --insecure, so only this shows that the option is there.
    assert "--insecure" in node["args"] and "--insecure" not in pod(rendered["TLS"])["containers"][0]["args"]
    assert not any(argument.startswith("--allowed-hosts") for argument in node["args"])
    assert any(argument.startswith("--allowed-hosts=kv.example,varve,") and ",$(POD).varve-nodes," in argument
               for argument in pod(rendered["other values"])["containers"][0]["args"])
    assert "PersistentVolumeClaim/varve-backup" not in rendered["other values"]
    assert "--old-users" in pod(rendered["OpenShift"])["initContainers"][0]["args"]
    assert "--old-users" not in pod(rendered["restore from a bucket"])["initContainers"][0]["args"]
    check_founder(bench)
    check_stop(rendered)
    check_ids(rendered)
    check_old_values(bench)
    check_bucket(bench, rendered["restore from a bucket"])
    check_bucket(bench, rendered["restore of shards"])
    check_shards(rendered)
    check_compose(bench.compose_services())


def pod(objects: dict[str, Json], name: str = "StatefulSet/varve") -> Json:
    return objects[name]["spec"]["template"]["spec"]


def check_selectors(objects: dict[str, Json]) -> None:
    """The services and the disruption budget select the nodes, and not the backup pod."""
    labels = {name: each["spec"]["template"]["metadata"]["labels"]
              for name, each in objects.items() if "template" in each["spec"]}
    for selector in (objects["Service/varve"]["spec"]["selector"], objects["Service/varve-nodes"]["spec"]["selector"],
                     objects["PodDisruptionBudget/varve"]["spec"]["selector"]["matchLabels"]):
        assert [name for name in labels if selector.items() <= labels[name].items()] == ["StatefulSet/varve"]


def check_stop(rendered: dict[str, dict[str, Json]]) -> None:
    """A node has a minute to stop after its pause, and the backup has time to archive the last writes."""
    for name, pause in {"defaults": 10, "other values": 120, "no pause": 0}.items():
        spec = pod(rendered[name])
        hook = {"preStop": {"exec": {"command": ["sleep", str(pause)]}}} if pause else None
        assert spec["containers"][0].get("lifecycle") == hook, name
        assert spec["terminationGracePeriodSeconds"] == pause + 60, name
    assert pod(rendered["backup to a volume"], "Deployment/varve-backup")["terminationGracePeriodSeconds"] == 90


def ids(objects: dict[str, Json]) -> Json:
    """Returns the user and groups, which must be the same for the nodes, the restore and the backup."""
    nodes, backup = pod(objects), pod(objects, "Deployment/varve-backup")
    context = nodes["securityContext"]
    assert context == backup["securityContext"] and context["runAsNonRoot"]
    for container in nodes.get("initContainers", []) + nodes["containers"] + backup["containers"]:
        assert container["securityContext"].keys().isdisjoint(IDS), container["name"]
    return {field: context[field] for field in IDS if field in context}


def check_ids(rendered: dict[str, dict[str, Json]]) -> None:
    assert ids(rendered["backup to a volume"]) == dict.fromkeys(IDS, 10001)
    assert ids(rendered["other values"]) == OTHERS["podSecurityContext"]
    assert ids(rendered["OpenShift"]) == {}


def check_old_values(bench: Bench) -> None:
    """With --reuse-values, Helm takes the defaults of the installed chart, which may lack the newer values."""
    chart = shutil.copytree(CHART, bench.work / "old-values")
    values = chart / "values.yaml"
    values.write_text(re.sub(r"(?m)^(preStopSeconds|podSecurityContext|shards):.*\n(  .*\n)*", "", values.read_text()))
    old, new = (list(yaml.safe_load_all(bench.helm("template", "varve", each, values={}))) for each in (chart, CHART))
    assert [each for each in old if each["kind"] == "StatefulSet"][0] in new


def check_bucket(bench: Bench, objects: dict[str, Json]) -> None:
    """The other stages use no bucket, so this checks that the commands know their options."""
    backup = pod(objects, "Deployment/varve-backup")["containers"][0]
    for container, command in ((backup, ["backup", "run"]), (pod(objects)["initContainers"][0], ["restore"])):
        assert container["envFrom"] == [{"secretRef": {"name": "varve-s3"}}]
        assert {"--s3-endpoint=https://s3.example", "--encryption-key-file=/encryption/key"} <= set(container["args"])
        known = re.findall(r"--[-\w]+", bench.run("varve", *command, "--help"))
        unknown = [each for each in container["args"] if each.startswith("--") and each.split("=")[0] not in known]
        assert not unknown, f"varve {command} lacks {unknown}"


def check_founder(bench: Bench) -> None:
    """Runs the script of some pods with a `varve` that prints its arguments. Only pod 0 founds, and awaits all pods."""
    def bootstrap(values: Json, name: str) -> list[str]:
        node = pod(bench.template(values))["containers"][0]
        words = node["args"]
        if "command" in node:
            words = bench.run("bash", "-c", node["command"][2].replace("exec varve", "printf '%s\\n'"), "varve", *words,
                              POD=name).split()
        return [word for word in words if word.startswith("--bootstrap")]

    for replicas in (1, 3, 5):
        assert bootstrap({"replicas": replicas}, "varve-0") == [f"--bootstrap={replicas}"]
    assert not bootstrap({}, "varve-1") and not bootstrap({}, "varve-10")
    assert not bootstrap({"bootstrap": False}, "varve-0")
    assert bootstrap({"bootstrap": False, "restore": {"from": "s3://bucket/varve"}}, "varve-0") == ["--bootstrap=3"]


def check_shards(rendered: dict[str, dict[str, Json]]) -> None:
    """Only a chart with shards enables them. Each of the six pods restores its part."""
    assert "shards" not in pod(rendered["defaults"])["containers"][0]["command"][2]
    (restore,) = pod(rendered["restore of shards"])["initContainers"]
    assert "command" not in restore and "--nodes=" + ",".join(f"varve-{n}" for n in range(6)) in restore["args"]


def check_compose(services: dict[str, Json]) -> None:
    for name, service in services.items():
        assert all(port["host_ip"] == "127.0.0.1" for port in service.get("ports", [])), name
        # Only /data belongs to the user of the image.
        assert all(volume["target"] == "/data" or "read_only" in volume for volume in service["volumes"]), name
    assert services["backup"]["stop_grace_period"] == "1m30s"
    assert all("--insecure" in services[node]["command"] for node in "abc")
    assert all("--allowed-hosts=a,b,c" in services[node]["command"] for node in "abc")
