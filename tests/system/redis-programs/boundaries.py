"""Chooses the boundaries of shards inside the keys of some programs, and shows afterwards that they lay there."""

import bisect
import itertools
import json
import subprocess

SHARDS = 4
LAST_KEY = "~the end"


def choose(programs):
    """Returns the first boundaries, and those for later splits. Each program has one of the first."""
    turns = itertools.zip_longest(*(program.boundaries for program in programs))
    boundaries = [key for turn in turns for key in turn if key]
    first = max(SHARDS - 1, len(programs))
    return boundaries[:first], boundaries[first:]


class History:
    """The keys that are written from now on, and the channels that have subscribers."""

    def __init__(self, shards):
        self.shards, self.channels, self.writes = shards, [], []
        with shards.open("GET", "/v1/keys", count_only="true") as answer:
            self.start = answer.headers["Varve-Revision"]

    def note_channels(self):
        login = ["--no-auth-warning", "-a", self.shards.secret] if self.shards.secret else []
        command = ["redis-cli", "-p", str(self.shards.nodes[0].redis), *login, "PUBSUB", "CHANNELS"]
        self.channels = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()

    def read_writes(self):
        """A watch reads the logs only now, so it has not burdened the programs. Each of its lines is one write."""
        self.shards.open("PUT", "/v1/key", key=LAST_KEY).close()
        with self.shards.open("GET", "/v1/watch", after=self.start) as watch:
            for line in map(json.loads, filter(bytes.strip, watch)):
                changes = [fields for change in line.get("changes", []) for fields in change.values()]
                self.writes.append([change["key"] for change in changes if "key" in change])
                if LAST_KEY in self.writes[-1]:
                    return
                if "end" in line:
                    raise RuntimeError(f"the watch has ended: {line}")
        raise RuntimeError("the watch has broken off")

    def judge(self, program, boundaries):
        """Returns how many writes of a program have changed several shards, and what it has not shown, or None."""
        boundaries = sorted(boundaries)
        writes = [list(filter(program.keys.match, write)) for write in self.writes]
        own = [*itertools.chain(*writes), *filter(program.keys.match, self.channels)]
        spanning = sum(len({bisect.bisect(boundaries, key) for key in write}) > 1 for write in writes)
        for boundary in set(program.boundaries) & set(boundaries):
            if not (own and min(own) < boundary <= max(own)):
                return spanning, f"the boundary {boundary!r} does not lie inside its keys and channels"
        return spanning, "none of its writes has changed several shards" if program.spans and not spanning else None
