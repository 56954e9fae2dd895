"""django-redis in database 1, as its documentation sets it up."""

from django.conf import settings
from django.core.cache import cache

from scenario import LOGIN, PASSWORD, SENTINELS, URL, each_number, expect, say

CACHE = {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"{URL}/1"}
if SENTINELS:
    CACHE |= {"LOCATION": f"redis://{LOGIN}varve/1", "OPTIONS": {
        "SENTINELS": SENTINELS, "SENTINEL_KWARGS": PASSWORD,
        "CONNECTION_FACTORY": "django_redis.pool.SentinelConnectionFactory"}}
settings.configure(
    CACHES={"default": CACHE},
    DJANGO_REDIS_CONNECTION_FACTORY=f"django_redis.pool.{'Sentinel' if SENTINELS else ''}ConnectionFactory")


def step(number):
    key = f"page:{number}"
    cache.set(key, {"n": number}, 1000)
    expect("get", cache.get(key), {"n": number})
    expect("add", cache.add(key, 0), False)
    expect("ttl", 800 < cache.ttl(key) <= 1000, True)
    cache.set_many({f"{key}:a": 1, f"{key}:b": "two"})
    expect("incr", cache.incr(f"{key}:a", 5), 6)
    expect("get_many", cache.get_many([f"{key}:a", f"{key}:b", "none"]), {f"{key}:a": 6, f"{key}:b": "two"})
    with cache.lock(f"{key}:lock", timeout=100):
        expect("a second lock", cache.lock(f"{key}:lock").acquire(blocking=False), False)
    if number % 25 == 0:
        expect("keys", sorted(cache.keys(f"{key}:*")), [f"{key}:a", f"{key}:b"])
        cache.delete_pattern(f"{key}:*")
        expect("has_key", cache.has_key(f"{key}:a"), False)
        cache.clear()
    else:
        cache.delete_many([key, f"{key}:a", f"{key}:b"])
    expect("get after delete", cache.get(key), None)
    say("done", number)


each_number(step)
