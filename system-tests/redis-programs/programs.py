"""The programs, and how each is installed and started."""

import enum
import pathlib

from common import install, java_program

HERE = pathlib.Path(__file__).resolve().parent

PACKAGES = [
    "redis-server", "python3-celery", "python3-rq", "python3-django-redis", "python3-channels-redis", "ruby-sidekiq",
    "ruby-activesupport", "ruby-actioncable", "php-cli", "php-redis", "php-predis", "php-laravel-framework",
    "php-symfony-cache", "php-symfony-messenger", "php-symfony-redis-messenger", "haproxy", "faketime"]

NPM = ["bullmq@6.9.0", "bull@4.16.5", "ioredis@6.2.0", "socket.io@4.8.4", "socket.io-client@4.8.4",
       "@socket.io/redis-adapter@8.3.0", "redlock@4.2.0", "rate-limiter-flexible@11.7.1"]


class Loses(enum.Enum):
    """What a program may lose when the node of its connection dies."""
    NOTHING = enum.auto()
    FETCHED_JOBS = enum.auto()
    MOVED_JOBS = enum.auto()  # A delayed job, for each time that the worker prints "dropped".
    MESSAGES = enum.auto()


class Program:
    """`via` is its way to a cluster. After `redelivery`, a worker takes up the jobs that another one has dropped. For
    that it needs a lock, which the other one may keep for `lock_seconds`."""

    def __init__(self, name, file, has_worker=False, loses=Loses.NOTHING, fetchers=1, via="sentinel", redelivery=None,
                 lock_seconds=0):
        self.name, self.file, self.has_worker = name, HERE / file, has_worker
        self.loses, self.fetchers, self.via, self.redelivery = loses, fetchers, via, redelivery
        self.lock_seconds, self.command, self.environment = lock_seconds, None, {}

    def install(self, directory):
        match self.file.suffix:
            case ".py":
                self.command, self.environment = ["/usr/bin/python3", self.file], {"PYTHONDONTWRITEBYTECODE": "1"}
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


PROGRAMS = {program.name: program for program in [
    Program("Sidekiq", "ruby/sidekiq_jobs.rb", has_worker=True, loses=Loses.FETCHED_JOBS, fetchers=10),
    Program("Celery", "python/celery_jobs.py", has_worker=True, loses=Loses.FETCHED_JOBS, redelivery="1h"),
    Program("RQ", "python/rq_jobs.py", has_worker=True, loses=Loses.FETCHED_JOBS, redelivery="10m", lock_seconds=61),
    Program("Laravel", "php/laravel_jobs.php", has_worker=True),
    Program("Symfony-Messenger", "php/symfony_jobs.php", has_worker=True, loses=Loses.MOVED_JOBS, via="proxy"),
    Program("BullMQ", "node/bullmq-jobs.cjs", has_worker=True),
    Program("Bull", "node/bull-jobs.cjs", has_worker=True),
    Program("Spring-Session", "java/SpringSessions.java"),
    Program("Redisson", "java/RedissonObjects.java"),
    Program("django-redis", "python/django_cache.py"),
    Program("Django-Channels", "python/django_channels.py", loses=Loses.MESSAGES),
    Program("Rails-cache", "ruby/rails_cache.rb"),
    Program("Action-Cable", "ruby/action_cable_broadcasts.rb", has_worker=True, loses=Loses.MESSAGES),
    Program("Socket.IO", "node/socket-io.cjs", loses=Loses.MESSAGES),
    Program("redlock", "node/locks.cjs"),
    Program("rate-limiter-flexible", "node/rate-limits.cjs"),
]}
