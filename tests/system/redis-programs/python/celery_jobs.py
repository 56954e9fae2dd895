"""Celery, with the server as broker and as store of results."""

import gc

from celery import Celery

from scenario import LOGIN, PASSWORD, SENTINELS, URL, WORKS, each_number, expect, say

address = ";".join(f"sentinel://{LOGIN}{host}:{port}" for host, port in SENTINELS) if SENTINELS else URL
app = Celery("jobs", broker=address, backend=address)
if SENTINELS:
    app.conf.broker_transport_options = app.conf.result_backend_transport_options = {
        "master_name": "varve", "sentinel_kwargs": PASSWORD}


@app.task(bind=True, name="double")
def double(self, number):
    if number % 10 == 2 and self.request.retries == 0:
        raise self.retry(countdown=0.1)
    say("done", number)
    return 2 * number


@app.task(name="has_started")
def has_started():
    return True


def send(number):
    if number % 100 == 0:
        gc.collect()
    result = double.apply_async([number], countdown=0.2 if number % 10 == 1 else None, ignore_result=number > 10)
    if number in (3, 4):
        expect("the result", result.get(timeout=100), 2 * number)


def ping():
    """A ping is a message, which a worker misses while it starts or fails over. So this runs before the first kill."""
    expect("the worker has started", has_started.delay().get(timeout=100), True)
    expect("the workers that answer", len(app.control.ping(timeout=60, limit=1)), 1)


if WORKS:
    app.worker_main(["worker"])
else:
    # redis-py before 6.2 deadlocks if Python collects a lost subscription while its pool makes a new connection.
    # So the sender collects garbage only between jobs.
    gc.disable()
    ping()
    each_number(send)
