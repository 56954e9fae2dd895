"""Django Channels: a group gets messages through both of its layers for Redis."""

import asyncio
import collections
import logging
import threading
import traceback

from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer
from redis.asyncio import Redis

from scenario import FAILS_OVER, PASSWORD, SENTINELS, URL, each_number, say

# The layer with channels does not connect again after it has lost its server.
KINDS = [RedisChannelLayer] if FAILS_OVER else [RedisChannelLayer, RedisPubSubChannelLayer]

# group_send drops a message if the channel already holds 100, and only logs that. So the sender waits for the consumer.
UNDER_WAY_MAX = 20
logging.basicConfig(level=logging.INFO)


def hosts():
    """Each layer needs its own copy: this version removes the sentinels from it, and would then use localhost:6379."""
    master = {"sentinels": SENTINELS, "master_name": "varve", "sentinel_kwargs": PASSWORD, **PASSWORD}
    return [master if SENTINELS else URL]


loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever, daemon=True).start()
senders = [kind(hosts=hosts()) for kind in KINDS]
consumers = []
recent = {kind: collections.deque(maxlen=UNDER_WAY_MAX) for kind in KINDS}
last_received = dict.fromkeys(KINDS, 0)


def run(coroutine):
    return asyncio.run_coroutine_threadsafe(coroutine, loop).result()


async def consume(layer, channel):
    while True:
        try:
            number = (await layer.receive(channel))["number"]
            last_received[type(layer)] = max(last_received[type(layer)], number)
            say("done", number)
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
    kind = KINDS[index]
    while len(recent[kind]) == UNDER_WAY_MAX and recent[kind][0] > last_received[kind]:
        await asyncio.sleep(0.01)
    await senders[index].group_send(kind.__name__, {"type": "chat.message", "number": number})
    recent[kind].append(number)


for each in KINDS:
    run(join(each))
each_number(lambda number: run(send(number)))
