"""Sends the chart to a real API server. It has no kubelet and no controllers, so no pod runs."""

import json
import re
import secrets
import shlex
import shutil
import socket
import ssl
from http.client import HTTPException, HTTPSConnection

import yaml

from .containers import Network
from .render import VARIANTS, ids, pod
from .tools import ROOT, Bench, Json, examples, merged, step

# The lines of the manual that need a running pod or a container engine.
NEEDS_CONTAINERS = re.compile(r"kubectl (exec|logs|port-forward|rollout)|docker |varve (cluster|shards|user) ")


def test(bench: Bench) -> None:
    with step("  the API server starts"):
        start_api_server(bench)
    bench.run("kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted")
    with step("  it accepts all variants, also as upgrades, and refuses mistakes"):
        check_variants(bench)
    with step("  the commands of the manual work"):
        follow_manual(bench)


def start_api_server(bench: Bench) -> None:
    """Starts etcd and the API server, and puts a kubectl and a helm on the PATH that name this server."""
    address = Network(bench).new_address()
    etcd, token, key = f"http://{address}:12379", secrets.token_hex(), bench.work / "api.key"
    certificate = bench.work / "api.crt"
    (bench.work / "tokens").write_text(f"{token},admin,admin,system:masters\n")
    bench.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1",
              "-subj", "/CN=api", "-addext", f"subjectAltName=IP:{address}", "-keyout", key, "-out", certificate)
    peer = f"http://{address}:12380"
    bench.start("etcd", ["etcd", "--data-dir=etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
                         f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                         f"--initial-cluster=default={peer}"], {})
    bench.until("etcd listens", lambda: listens(address, 12379))
    bench.start("kube-apiserver", [
        "kube-apiserver", f"--etcd-servers={etcd}", f"--bind-address={address}", f"--advertise-address={address}",
        "--secure-port=16443", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24",
        f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}", "--token-auth-file=tokens",
        "--authorization-mode=AlwaysAllow", "--service-account-issuer=https://issuer.invalid",
        f"--service-account-key-file={certificate}", f"--service-account-signing-key-file={key}"], {})

    def answers(path: str) -> bool:
        context = ssl.create_default_context(cafile=certificate)
        connection = HTTPSConnection(address, 16443, timeout=30, context=context)
        try:
            connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
            return connection.getresponse().status == 200
        except (OSError, HTTPException):
            return False
        finally:
            connection.close()

    bench.until("the API server is ready", lambda: answers("/readyz") and answers("/api/v1/namespaces/default"))
    url = f"https://{address}:16443"
    for tool, options in {
        "kubectl": [f"--server={url}", f"--token={token}", f"--certificate-authority={certificate}"],
        "helm": [f"--kube-apiserver={url}", f"--kube-token={token}", f"--kube-ca-file={certificate}"],
    }.items():
        command = shlex.join([str(shutil.which(tool)), *options, "--namespace=default"])
        (bench.bin / tool).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (bench.bin / tool).chmod(0o755)


def listens(address: str, port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((address, port)) == 0


def check_variants(bench: Bench) -> None:
    def apply(objects: dict[str, Json], dry_run: str = "server", refusal: str = "") -> None:
        bench.run("kubectl", "apply", f"--dry-run={dry_run}", "--validate=strict", "--warnings-as-errors", "-f", "-",
                  text=yaml.safe_dump_all(objects.values()), refusal=refusal)

    defaults = bench.template({})
    apply(defaults, dry_run="none")
    for values in VARIANTS.values():
        apply(bench.template(values))
    apply(bench.template({"storage": {"className": "fast"}, "backup": {
        "repository": "/backup/varve", "storage": {"className": "slow", "accessMode": "ReadWriteMany"}}}, "new"))

    # The check can fail.
    apply(bench.template({"storage": {"size": "20Gi"}}), refusal="updates to statefulset spec")
    for refusal, change in {
        "unknown field": {"imagePolicy": "Never"},
        "Not found": {"volumeMounts": [{"name": "missing", "mountPath": "/missing"}]},
        "would violate PodSecurity": {"securityContext": {"allowPrivilegeEscalation": True}},
    }.items():
        wrong = bench.template({}, "wrong")
        pod(wrong, "StatefulSet/wrong-varve")["containers"][0].update(change)
        apply(wrong, refusal=refusal)
    bench.run("kubectl", "delete", "--wait=false", *defaults)


def follow_manual(bench: Bench) -> None:
    """Runs the examples in their order. Each block of values is added to values.yaml, and must be a valid upgrade."""
    (bench.work / "packaging").symlink_to(ROOT / "packaging")
    values: Json = {}
    script = []
    installed = False
    for language, text in examples():
        if language == "sh":
            script += [line for line in text.splitlines() if not NEEDS_CONTAINERS.search(line)]
            installed = "helm install" in text or installed and "helm uninstall" not in text
        else:
            values = merged(values, yaml.safe_load(text))
            script.append(f"echo {shlex.quote(json.dumps(values))} >values.yaml")
            if installed:
                script.append("helm upgrade varve packaging/helm/varve -f values.yaml")
    notes = bench.run("bash", "-exc", "\n".join(script))
    for advice in ("END THE RESTORE", "varve user add backup", "no pod is ready",
                   "varve cluster remove", "varve cluster drain"):
        assert advice in notes, f"NOTES.txt lacks: {advice}"

    # The Secrets of the manual have the keys that the pods mount, and the claim has outlived the uninstallation.
    stored = json.loads(bench.run("kubectl", "get", "secrets,statefulsets,deployments,pvc", "-o", "json"))["items"]
    objects = {f"{each['kind']}/{each['metadata']['name']}": each for each in stored}
    for name in ("StatefulSet/varve", "Deployment/varve-backup"):
        for secret in (volume["secret"] for volume in pod(objects, name)["volumes"] if "secret" in volume):
            assert {item["key"] for item in secret["items"]} <= objects[f"Secret/{secret['secretName']}"]["data"].keys()
    # The manual sets the values for OpenShift. The API server drops the fields of features that are turned off.
    assert ids(objects) == {}
    assert pod(objects)["containers"][0]["lifecycle"]["preStop"]["exec"]["command"] == ["sleep", "10"]
    assert "deletionTimestamp" not in objects["PersistentVolumeClaim/varve-backup"]["metadata"]
