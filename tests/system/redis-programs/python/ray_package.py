"""Ray's control server stores a job's package as one field of a hash, and has it after a restart; see large-values."""

import base64
import contextlib
import json
import os
import socket
import subprocess
import sys
import tempfile
import time

import ray
from ray._private.services import GCS_SERVER_EXECUTABLE
from ray._raylet import GcsClient

from scenario import PORTS, expect, say

NAME = b"gcs://_ray_pkg_0123456789abcdef.zip"
CONFIGURATION = {"gcs_storage": "redis", "enable_metrics_collection": False}


@contextlib.contextmanager
def control_server():
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    with tempfile.TemporaryDirectory() as directory, subprocess.Popen([
            GCS_SERVER_EXECUTABLE, f"--log_dir={directory}", f"--session-dir={directory}", "--session-name=test",
            f"--config_list={base64.b64encode(json.dumps(CONFIGURATION).encode()).decode()}",
            f"--gcs_server_port={port}", "--metrics-agent-port=0", "--node-ip-address=127.0.0.1",
            f"--node-id={ray.NodeID.from_random().hex()}", f"--ray-commit={ray.__commit__}",
            "--redis_address=127.0.0.1", f"--redis_port={PORTS[0]}"], stdout=subprocess.DEVNULL) as server:
        try:
            yield GcsClient(address=f"127.0.0.1:{port}")
            expect("the exit code of the control server", server.poll(), None)
        finally:
            server.kill()


package = os.urandom(int(sys.argv[1]))
with control_server() as client:
    begun = time.monotonic()
    client.internal_kv_put(NAME, package, True, None, 120)
    say("took", time.monotonic() - begun, "storing the package")
with control_server() as client:
    expect("the package is unchanged", client.internal_kv_get(NAME, None, 120) == package, True)
say("end")
