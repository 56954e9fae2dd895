"""The programs, and how each is installed and started."""

import enum
import pathlib
import re

from common import install, java_program

HERE = pathlib.Path(__file__).resolve().parent

PACKAGES = [
    "redis-server", "python3-celery", "python3-rq", "python3-django-redis", "python3-channels-redis", "ruby-sidekiq",
    "ruby-activesupport", "ruby-actioncable", "php-cli", "php-redis", "php-predis", "php-laravel-framework",
    "php-symfony-cache", "php-symfony-messenger", "php-symfony-redis-messenger", "haproxy", "faketime"]

NPM = ["bullmq@6.9.14", "bull@4.16.5", "ioredis@6.2.0", "socket.io@4.8.4", "socket.io-client@4.8.4",
       "@socket.io/redis-adapter@8.3.0", "redlock@4.2.0", "rate-limiter-flexible@11.10.0", "redis@6.4.0"]


class Loses(enum.Enum):
    """What a program may lose when the node of its connection dies."""
    NOTHING = enum.auto()
    FETCHED_JOBS = enum.auto()
    MOVED_JOBS = enum.auto()  # A delayed job, for each time that the worker prints "dropped".
    MESSAGES = enum.auto()


class Program:
    """`via` is its way to a cluster. After `redelivery`, a worker takes up the jobs that another one has dropped. For
    that it needs a lock, which the other one may keep for `lock_seconds`.

    Its keys and channels begin with a match of `keys`. The `boundaries` lie inside them. If it `spans`, some of its
    writes change keys on both sides of the first one."""

    def __init__(self, name, file, has_worker=False, loses=Loses.NOTHING, fetchers=1, via="sentinel", redelivery=None,
                 lock_seconds=0, keys="", boundaries=(), spans=True):
        self.name, self.file, self.has_worker = name, HERE / file, has_worker
        self.loses, self.fetchers, self.via, self.redelivery = loses, fetchers, via, redelivery
        self.lock_seconds, self.command, self.environment = lock_seconds, None, {}
        self.keys, self.boundaries, self.spans = re.compile(keys), boundaries, spans

    def install(self, directory, python="/usr/bin/python3"):
        match self.file.suffix:
            case ".py":
                self.command, self.environment = [python, self.file], {"PYTHONDONTWRITEBYTECODE": "1"}
            case ".rb":
                self.command = ["/usr/bin/ruby", self.file]
            case ".php":
                self.command = ["/usr/bin/php", self.file]
            case ".cjs":
                modules = directory / "programs/node_modules"
                if not modules.exists():
                    install("npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "--legacy-peer-deps",
                            "--prefix", modules.parent, *NPM)
                self.command, self.environment = ["node", self.file], {"NODE_PATH": str(modules)}
            case ".java":
                jars = directory / "programs/jars"
                if not jars.exists():
                    install("mvn", "-B", "-q", "-f", HERE / "pom.xml", "dependency:copy-dependencies",
                            f"-DoutputDirectory={jars}")
                self.command = java_program(self.file.stem, f"{jars}/*", self.file.parent)


def pages(prefix):
    """The second step writes `page:2:a` and `page:2:b` at once."""
    return [f"{prefix}page:{rest}" for rest in ("2:b", "3:b", "4:b", "5:b")]


def bull_keys(queue):
    return [f"bull:{queue}:{rest}" for rest in ("id", "3", "completed", "meta", "delayed")]


PROGRAMS = {program.name: program for program in [
    # It pushes a job in a pipeline, but counts "stat:failed" and "stat:processed" in a transaction.
    Program("Sidekiq", "ruby/sidekiq_jobs.rb", has_worker=True, loses=Loses.FETCHED_JOBS, fetchers=10,
            keys="failed|processes|queue:default|queues$|retry|schedule|stat:",
            boundaries=["stat:p", "queues", "queue:default", "schedule"]),
    # BRPOP names "celery", and then the same with "\x06\x16" and a priority.
    Program("Celery", "python/celery_jobs.py", has_worker=True, loses=Loses.FETCHED_JOBS, redelivery="1h",
            keys="_kombu|celery|unacked",
            boundaries=["unacked_index", "celery\x06", "celery", "celery-task-meta-8"]),
    Program("RQ", "python/rq_jobs.py", has_worker=True, loses=Loses.FETCHED_JOBS, redelivery="10m", lock_seconds=61,
            keys="rq:", boundaries=["rq:queue", "rq:job:8", "rq:queues", "rq:worker"]),
    Program("Laravel", "php/laravel_jobs.php", has_worker=True, keys="queues:default",
            boundaries=[f"queues:default:{rest}" for rest in ("notify", "reserved", "delayed", "")]),
    Program("Symfony-Messenger", "php/symfony_jobs.php", has_worker=True, loses=Loses.MOVED_JOBS, via="proxy",
            keys="messages", boundaries=["messages__queue", "messages_"], spans=False),
    Program("BullMQ", "node/bullmq-jobs.cjs", has_worker=True,
            keys="bull:numbers:", boundaries=bull_keys("numbers")),
    Program("Bull", "node/bull-jobs.cjs", has_worker=True,
            keys="bull:old-numbers:", boundaries=bull_keys("old-numbers")),
    Program("Spring-Session", "java/SpringSessions.java", keys="spring:",
            boundaries=[f"spring:session:{rest}" for rest in ("sessions:8", "sessions:expires:8", "index", "s")]),
    Program("Redisson", "java/RedissonObjects.java", keys="redisson",
            boundaries=["redisson:map", "redisson:lock:3", "redisson_", "redisson:lock:2"]),
    Program("django-redis", "python/django_cache.py", keys="@redis-db/1/", boundaries=pages("@redis-db/1/:1:")),
    Program("Django-Channels", "python/django_channels.py", loses=Loses.MESSAGES,
            keys="asgi", boundaries=["asgispecific", "asgis"], spans=False),
    Program("Rails-cache", "ruby/rails_cache.rb", keys="@redis-db/2/", boundaries=pages("@redis-db/2/")),
    Program("Action-Cable", "ruby/action_cable_broadcasts.rb", has_worker=True, loses=Loses.MESSAGES,
            keys="_action_cable|room", boundaries=["room", "ro"], spans=False),
    Program("Socket.IO", "node/socket-io.cjs", loses=Loses.MESSAGES,
            keys="socket.io", boundaries=["socket.io-response", "socket.io-res"], spans=False),
    Program("redlock", "node/locks.cjs",
            keys="locks:", boundaries=[f"locks:{digit}" for digit in "3254"], spans=False),
    Program("rate-limiter-flexible", "node/rate-limits.cjs",
            keys="rlflx:", boundaries=[f"rlflx:{digit}" for digit in "3254"], spans=False),
]}
