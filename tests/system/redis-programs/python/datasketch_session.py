"""datasketch inserts many documents in one session, which sends large transactions; see large-values."""

import sys
import time

from datasketch import MinHash, MinHashLSH

from scenario import PORTS, expect, say

count = int(sys.argv[1])
storage = {"type": "redis", "basename": b"lsh", "redis": {"host": "127.0.0.1", "port": PORTS[0]}}
index = MinHashLSH(storage_config=storage)
sketches = MinHash.bulk([f"{number} {word}".encode() for word in range(5)] for number in range(count))

begun = time.monotonic()
with index.insertion_session() as session:
    for number, sketch in enumerate(sketches):
        session.insert(f"document {number}", sketch)
say("took", time.monotonic() - begun, "insertion_session()")

expect("the documents", index.keys.size(), count)
for number in range(count - 1, -1, -101):
    expect("the similar documents", index.query(sketches[number]), [f"document {number}"])
say("end")
