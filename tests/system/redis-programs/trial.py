"""One run of a program against one server.

A program is started twice: with the argument "send", and, if it has a worker, with "work". The variable PORTS has the
port of the server or the proxy, or the ports of the sentinels. SECRET has the password, or is empty. KILLS says how
often the leader will be killed. The sender prints "ready", and then reads one number a line. For each, it queues a job,
sends a message or does a round of calls. Both processes print:

    accepted N    the server has confirmed job N
    refused N     the library has reported an error, so the outcome is unknown
    done N        job N was carried out, or the results of round N are right
    dropped PID   the worker has got an error while it moved a delayed job from one key to another
    wrong TEXT    a result is wrong
    end           the sender has made its last checks, after the end of its input

A job whose number ends in 1 is delayed. One that ends in 2 fails at first, and is retried.

Jobs may be refused, and messages lost, only during a failover. A failover begins with the jobs that are under way at
the kill. It ends when the killed node is ready again, and the program has then done 50 jobs in a row without a fault.
The programs repeat their steps every 50 jobs, so those use every connection. A short run demands fewer. Each failover
must end before the next kill."""

import contextlib
import os
import signal
import subprocess
import threading
import time

from programs import Loses

PATIENCE_SECONDS = 120
UNANSWERED_MAX = 20
RECOVERY_JOBS = 50
WORDS = ("ready", "accepted", "refused", "done", "dropped", "wrong", "end")


def first_recovered(after, failed, streak):
    """Returns the number that begins the first streak without a failed one, of the numbers after the given one."""
    first = after + 1
    for number in sorted(failed):
        if first <= number < first + streak:
            first = number + 1
    return first


class Trial:
    def __init__(self, program, server, log):
        self.program, self.log, self.fails_over = program, log, server.kills > 0
        self.environment = {
            **os.environ, **program.environment, "PORTS": ",".join(map(str, server.ports_for(program))),
            "SECRET": server.secret, "KILLS": str(server.kills)}
        self.seen = {word: set() for word in WORDS}
        self.sent, self.news, self.stopped, self.processes = 0, time.monotonic(), False, []
        self.feeder, self.fed_at, self.clock, self.outages = None, 0, [], []
        self.sender, self.sender_output = self.start("send")
        if program.has_worker:
            threading.Thread(target=self.supervise, daemon=True).start()

    def start(self, role):
        """Returns the process, and the thread that reads its output."""
        with self.log.open("a") as log:
            # Many programs start at once, and must not take the processors from the server.
            process = subprocess.Popen(
                ["nice", *self.clock, *self.program.command, role], env=self.environment, cwd=self.log.parent,
                text=True, bufsize=1, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, process_group=0)
        self.processes.append(process)
        output = threading.Thread(target=self.read, args=(process,), daemon=True)
        output.start()
        return process, output

    def supervise(self):
        """Some workers end when they lose their connection, and expect to be started again."""
        while not self.stopped:
            worker, _ = self.start("work")
            code = worker.wait()
            if not self.fails_over and not self.stopped:
                self.seen["wrong"].add(f"the worker has ended with code {code}")
                return
            time.sleep(1)

    def read(self, process):
        for line in process.stdout:
            word, _, rest = line.strip().partition(" ")
            if word in WORDS:
                self.seen[word].add(rest)
                self.news = time.monotonic()

    def wait(self, condition, seconds=PATIENCE_SECONDS):
        """Waits as long as the program makes progress, and returns whether the condition holds."""
        begun = time.monotonic()
        while not condition():
            ended = not self.sender_output.is_alive() and not self.seen["end"]
            if self.seen["wrong"] or ended or time.monotonic() - max(begun, self.news) > seconds:
                return False
            time.sleep(0.02)
        return True

    def await_start(self):
        if not self.wait(lambda: self.seen["ready"]):
            self.seen["wrong"].add("it has not started")

    def answered(self):
        return len(self.seen["accepted"]) + len(self.seen["refused"])

    def send(self, last, seconds):
        """Starts to send the numbers up to the last one, spread over some seconds."""
        self.feeder = threading.Thread(target=self.feed, args=(last, seconds / max(1, last - self.sent)), daemon=True)
        self.feeder.start()

    def feed(self, last, pause):
        with contextlib.suppress(BrokenPipeError):
            while self.sent < last:
                if not self.wait(lambda: self.sent - self.answered() < UNANSWERED_MAX):
                    self.seen["wrong"].add(f"no answer after job {self.answered()}")
                    return
                self.sent += 1
                print(self.sent, file=self.sender.stdin)
                time.sleep(pause)
        self.fed_at = time.monotonic()

    def await_sent(self):
        self.feeder.join()
        self.wait(lambda: self.answered() == self.sent)

    def last_done(self):
        return max(map(int, self.seen["done"].copy()), default=0)

    def await_delivery(self):
        """Without this wait, messages that were lost long before a kill could count as under way."""
        last = self.answered()
        if self.program.loses is Loses.MESSAGES and not self.wait(lambda: self.last_done() >= last):
            self.seen["wrong"].add(f"no message has arrived after {self.last_done()}")

    @contextlib.contextmanager
    def outage(self):
        """Notes the first job that is under way when a node is killed, and the last one sent before it is back."""
        first = self.answered() + 1
        if self.program.loses is Loses.MESSAGES:  # They arrive in order.
            first = min(first, self.last_done() + 1)
        yield
        self.outages.append((first, self.sent))

    def unexplained(self, failed):
        """Returns in words what the failovers do not explain of the refused or lost jobs, or None."""
        failed = set(map(int, failed))
        failovers = []
        for (first, last), following in zip(self.outages, [first for first, _ in self.outages[1:]] + [self.sent + 1]):
            streak = max(1, min(RECOVERY_JOBS, (following - last) // 2))
            failovers.append(range(first, first_recovered(last, failed, streak)))
            if failovers[-1].stop + streak > following:
                return f"it has not done {streak} jobs in a row between jobs {last} and {following}, after a kill"
        outside = [number for number in failed if not any(number in failover for failover in failovers)]
        if outside:
            return (f"{len(outside)} of {self.sent} were refused or lost outside a failover, such as {min(outside)}. "
                    f"The failovers: {[(failover.start, failover.stop - 1) for failover in failovers]}")
        return None

    def missing(self):
        return self.seen["accepted"].copy() - self.seen["done"].copy()

    def unexcused(self, loses, kills):
        """Returns the jobs that are not done, unless the library can have lost them."""
        missing, allowed = self.missing(), 0
        if loses is Loses.FETCHED_JOBS:
            allowed = kills * self.program.fetchers
        elif loses is Loses.MOVED_JOBS and all(number.endswith("1") for number in missing):
            allowed = min(kills, len(self.seen["dropped"]))
        return missing if len(missing) > allowed else set()

    def await_redelivery(self):
        """Starts a worker whose clock is ahead, once the queue is empty. Returns the jobs that were not done before."""
        if not self.wait(lambda: max(self.seen["accepted"], key=int, default=None) in self.seen["done"]):
            self.seen["wrong"].add("the worker has not reached the last job")
        elif not self.wait(lambda: not self.missing(), seconds=10 + self.program.lock_seconds) and not self.stopped:
            waiting = self.missing()
            self.clock = ["faketime", "--exclude-monotonic", "-f", f"+{self.program.redelivery}"]
            self.start("work")
            return waiting
        return set()

    def finish(self, kills):
        """Returns the outcome in words."""
        waiting = self.await_redelivery() if kills and self.program.redelivery else set()
        loses = self.program.loses if kills else Loses.NOTHING
        if self.wait(lambda: str(self.sent) in self.seen["done"] if loses is Loses.MESSAGES
                     else not self.unexcused(loses, kills)):
            self.wait(lambda: not self.missing(), seconds=30 if loses is Loses.FETCHED_JOBS else 2)
        with contextlib.suppress(BrokenPipeError):
            self.sender.stdin.close()
        self.wait(lambda: self.seen["end"])
        missing, refused = self.missing(), self.seen["refused"].copy()
        if self.seen["wrong"]:
            return self.failure(min(self.seen["wrong"]))
        if loses is not Loses.MESSAGES and self.unexcused(loses, kills):
            return self.failure(f"{len(missing)} of {self.sent} are not done, such as {min(missing)}")
        if fault := self.unexplained(refused | missing if loses is Loses.MESSAGES else refused):
            return self.failure(fault)
        if not self.seen["end"]:
            return self.failure("it has not come to its end")
        counts = {"done": len(self.seen["accepted"]) - len(missing), "refused": len(refused), "lost": len(missing),
                  f"done only after {self.program.redelivery}": len(waiting - missing)}
        return ", ".join(f"{count} {word}" for word, count in counts.items() if count)

    def failure(self, text):
        """Adds the last errors of the program, without the indented lines of their stack traces."""
        errors = [line for line in self.log.read_text(errors="replace").splitlines() if line[:1].strip()]
        return "\n    ".join([f"FAILED: {text}", *errors[-8:]]) + "\n"

    def stop(self):
        self.stopped = True
        for process in self.processes:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
