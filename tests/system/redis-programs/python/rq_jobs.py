"""RQ, with its scheduler."""

import datetime

import redis
import rq

from scenario import PASSWORD, SENTINELS, URL, WORKS, each_number, say


def work(number):
    if number % 10 == 2 and rq.get_current_job().retries_left == 3:
        raise ValueError("the first attempt fails")
    say("done", number)


def send(number):
    if number % 10 == 1:
        queue.enqueue_in(datetime.timedelta(seconds=1), "rq_jobs.work", number)
    else:
        queue.enqueue("rq_jobs.work", number, retry=rq.Retry(max=3))


if __name__ == "__main__":
    if SENTINELS:
        connection = redis.Sentinel(SENTINELS, sentinel_kwargs=PASSWORD).master_for("varve", **PASSWORD)
    else:
        connection = redis.Redis.from_url(URL)
    queue = rq.Queue(connection=connection)
    if WORKS:
        rq.Worker([queue], connection=connection).work(with_scheduler=True, logging_level="WARNING")
    else:
        each_number(send)
