"""What redis-py does; see run."""

import sys, threading

import redis


def step(name, succeeded):
    if not succeeded:
        sys.exit(f"wrong result: {name}")
    print(name, flush=True)


host, port, name = sys.argv[1:]
client = redis.Redis(host, int(port))

client.set(f"{name}:city", "Uppsala")
step("reads", client.get(f"{name}:city") == b"Uppsala" and client.get(f"{name}:none") is None)

client.set(f"{name}:long", "v", ex=100)
client.set(f"{name}:short", "v", px=50)
left = client.ttl(f"{name}:long")
while client.get(f"{name}:short") is not None:
    pass
step("expires", 0 < left <= 100)

step("transacts", client.pipeline().incr(f"{name}:t").get(f"{name}:t").execute() == [1, b"1"])

lock = client.lock(f"{name}:lock", timeout=30)
locked = lock.acquire() and not client.lock(f"{name}:lock", timeout=30).acquire(blocking=False)
lock.extend(10)
lock.reacquire()
lock.release()
step("locks", locked and not client.exists(f"{name}:lock"))

many = {f"{name}:scan:{i}": "v" for i in range(50)}
client.mset(many)
step("scans", {key.decode() for key in client.scan_iter(f"{name}:scan:*")} == set(many))

end = threading.Thread(target=sys.stdin.read, daemon=True)
end.start()
print("counts", flush=True)
number = counted = unknown = 0
failed = []
while end.is_alive():
    number += 1
    try:
        client.incr(f"{name}:n")
        counted += 1
    except redis.RedisError as e:
        print("INCR:", type(e).__name__, e, file=sys.stderr)
        unknown += not isinstance(e, redis.BusyLoadingError)
    try:
        client.set(f"{name}:w:{number}", "v")
    except redis.RedisError as e:
        print("SET:", type(e).__name__, e, file=sys.stderr)
        failed.append(str(number))
print("end", number, counted, unknown, ",".join(failed), flush=True)
