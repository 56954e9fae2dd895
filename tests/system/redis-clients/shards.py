"""Changes the shards of a cluster through its routes."""

import json
import sys
import time
import urllib.error
import urllib.parse
import urllib.request

from common import PATIENCE_SECONDS, until


class Shards:
    def __init__(self, nodes):
        self.nodes, self.secret = nodes, ""

    def open(self, method, path, **parameters):
        """Returns the answer. Asks one node after the other while they are away or answer 503."""
        query = urllib.parse.urlencode(parameters)
        headers = {"Authorization": f"Bearer {self.secret}"} if self.secret else {}
        end = time.monotonic() + PATIENCE_SECONDS
        while True:
            for node in self.nodes:
                request = urllib.request.Request(f"{node.url}{path}?{query}", headers=headers, method=method)
                try:
                    return urllib.request.urlopen(request, timeout=PATIENCE_SECONDS)
                except urllib.error.HTTPError as e:
                    cause, final = e.read().decode(), e.code != 503
                except OSError as e:
                    cause, final = e, False
                if final or time.monotonic() > end:
                    sys.exit(f"{method} {path}?{query} has failed: {cause}")
                time.sleep(0.2)

    def status(self):
        with self.open("GET", "/v1/shards") as answer:
            return json.load(answer)

    def begin(self, kind, **parameters):
        """Begins a job, and returns its number."""
        with self.open("POST", f"/v1/shards/{kind}", **parameters) as answer:
            return json.load(answer)["number"]

    def finish(self, number):
        """Waits until a job is done, and each shard has a leader."""
        def is_done():
            status = self.status()
            job = next((job for job in status["jobs"] if job["number"] == number), {})
            if job.get("step") == "cancelled":
                sys.exit(f"job {number} was cancelled: {job['note']}")
            return job.get("step") == "done" and all(shard.get("leader") for shard in status["shards"])

        until(f"job {number} of the shards is done", is_done)

    def enable(self, boundaries=()):
        self.finish(self.begin("enable", confirm="true", paused="true"))
        for key in boundaries:
            self.finish(self.begin("split", key=key))

    def move_from_leader(self, shard):
        """Begins to move a shard from its leader to a node without a replica. Returns the number of the job."""
        holders = {replica["node"] for replica in shard["replicas"]}
        target = next(node.name for node in self.nodes if node.name not in holders)
        return self.begin("move", shard=shard["id"], to=target, **{"from": shard["leader"]})

    def spread(self):
        """Moves every second shard, so that neighbours have different nodes and leaders. Needs four nodes."""
        for shard in self.status()["shards"][1::2]:
            self.finish(self.move_from_leader(shard))
