"""Django Channels: a group gets messages through both of its layers for Redis."""

import asyncio
import threading
import traceback

from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer
from redis.asyncio import Redis

from scenario import FAILS_OVER, PASSWORD, SENTINELS, URL, each_number, say

# The layer with channels does not connect again after it has lost its server.
KINDS = [RedisChannelLayer] if FAILS_OVER else [RedisChannelLayer, RedisPubSubChannelLayer]


def hosts():
    """Each layer needs its own copy: this version removes the sentinels from it, and would then use localhost:6379."""
    master = {"sentinels": SENTINELS, "master_name": "varve", "sentinel_kwargs": PASSWORD, **PASSWORD}
    return [master if SENTINELS else URL]


loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever, daemon=True).start()
senders = [kind(hosts=hosts()) for kind in KINDS]
consumers = []


def run(coroutine):
    return asyncio.run_coroutine_threadsafe(coroutine, loop).result()


async def consume(layer, channel):
    while True:
        try:
            say("done", (await layer.receive(channel))["number"])
        except Exception:
            traceback.print_exc()
            await asyncio.sleep(0.1)


async def join(kind):
    layer = kind(hosts=hosts())
    channel = await layer.new_channel()
    await layer.group_add(kind.__name__, channel)
    consumers.append(asyncio.create_task(consume(layer, channel)))
    if kind is RedisPubSubChannelLayer:  # It does not wait for the reply to SUBSCRIBE.
        async with Redis.from_url(URL) as redis:
            while (await redis.pubsub_numsub(f"asgi__group__{kind.__name__}"))[0][1] == 0:
                await asyncio.sleep(0.05)


async def send(number):
    index = number % len(KINDS)
    await senders[index].group_send(KINDS[index].__name__, {"type": "chat.message", "number": number})


for each in KINDS:
    run(join(each))
each_number(lambda number: run(send(number)))
