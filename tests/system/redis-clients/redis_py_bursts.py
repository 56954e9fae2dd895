"""What the pool of redis-py does; see pools, and Bursts.java."""

import concurrent.futures
import sys
import threading

import redis

WORKERS = 8
ROUNDS = 5

port, name = sys.argv[1:]
pool = redis.Redis("127.0.0.1", int(port))
ids, last_keys, replies = {}, {}, []


def check(reply, expected):
    if reply != expected:
        raise AssertionError(f"{reply!r} instead of {expected!r}")
    replies.append(reply)


def work(worker, key, counts, borrowed):
    """Returns the lines that report trouble."""
    try:
        try:
            client = pool.client()
        finally:
            borrowed.wait()
        with client:
            present = client.client_id()
            before, ids[client.connection] = ids.get(client.connection, present), present
            if worker in last_keys:
                check(client.get(last_keys[worker]), f"{last_keys[worker]}={ROUNDS}".encode())
            for number in range(1, ROUNDS + 1):
                value = f"{key}={number}".encode()
                check(client.set(key, value, ex=3600), True)
                check(client.get(key), value)
                check(client.mget(f"{key}:none", key), [None, value])
                if counts:
                    check(client.incr(f"{key}:n"), number)
        last_keys[worker] = key
        return [] if present == before else ["error the connection was replaced"]
    except AssertionError as e:
        return [f"wrong {e}"]
    except redis.RedisError as e:
        return [f"error {e!r}"]


with concurrent.futures.ThreadPoolExecutor(WORKERS) as threads:
    for line in sys.stdin:
        burst, state = line.split()
        barrier = threading.Barrier(WORKERS)
        workers = [threads.submit(work, i, f"{name}:{i}:{burst}", state == "calm", barrier) for i in range(WORKERS)]
        troubles = [trouble for each in workers for trouble in each.result()]
        print(*troubles, f"done {len(replies)}", sep="\n", flush=True)
        replies.clear()
