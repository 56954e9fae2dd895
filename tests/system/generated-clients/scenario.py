"""Uses the client that OpenAPI Generator has made for Python. Takes the URL of a server, and an unused prefix."""

import sys

import openapi_client as varve

url, prefix = sys.argv[1:]
a, b, count = prefix + "a", prefix + "b", prefix + "count"
keys = varve.KeysApi(varve.ApiClient(varve.Configuration(host=url)))

binary = bytes(range(256))
keys.put_key(key=a, body=binary, ttl="90000ms", timeout="2m")
got = keys.get_key_with_http_info(key=a)
assert got.data == binary, got

stored = keys.batch(varve.Batch(
    var_if=[varve.Condition(key=a, revision=got.headers["ETag"]), varve.Condition(key=b, exists=False)],
    do=[
        varve.Operation(put=varve.Put(key=a, value="1", ttl="keep")),
        varve.Operation(put=varve.Put(key=b, value="2", ttl="1h")),
        varve.Operation(expire=varve.Expire(key=b, ttl=None)),
        varve.Operation(increment=varve.Increment(key=count, by=5)),
    ]))
assert [result.value for result in stored.results] == [None, None, None, "5"], stored

page = keys.list_keys(prefix=prefix, limit=2, revisions=True)
assert [(e.key, e.value, e.revision) for e in page.entries] == [(a, "1", stored.revision), (b, "2", stored.revision)]
assert [entry.ttl is None for entry in page.entries] == [False, True], page
last = keys.list_keys(prefix=prefix, after=page.next)
assert [entry.key for entry in last.entries] == [count] and last.next is None, last

read = keys.read_keys(varve.Read(
    keys=[prefix + "none", b], ranges=[varve.RangeToRead(prefix=prefix, limit=1, reverse=True)]))
assert read.entries[0] is None and read.entries[1].value == "2", read
assert [entry.value for entry in read.ranges[0].entries] == ["5"] and read.ranges[0].next == count, read

delete = varve.Batch(
    var_if=[varve.Condition(prefix=prefix, unchanged_since=read.revision)],
    do=[varve.Operation(delete=varve.Delete(key=b))])
keys.batch(delete)
try:
    keys.batch(delete)
    sys.exit("the second batch has passed its condition")
except varve.ApiException as refusal:
    assert varve.Problem.from_json(refusal.body).code == "precondition-failed", refusal

stream = keys.watch_without_preload_content(prefix=prefix, after=read.revision, heartbeat="30s")
line = varve.WatchLine.from_json(next(iter(stream)).decode())
assert [change.delete.key for change in line.changes] == [b], line
stream.close()
