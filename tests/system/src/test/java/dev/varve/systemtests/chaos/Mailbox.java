package dev.varve.systemtests.chaos;

import dev.varve.systemtests.chaos.Session.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.LongStream;

/**
 * A script numbers messages, and adds each to a list and a channel. A subscriber must get them without a gap while its
 * connection lasts. A worker waits for them in {@code BLMOVE}. Both wait without a timeout, so one that a node has
 * forgotten stops for good. Thread-safe.
 */
final class Mailbox implements Workload {

    private static final Duration PAUSE = Duration.ofMillis(250);
    private static final String END = "end";
    private static final Pattern NUMBER = Pattern.compile("\"(\\d+)\"");
    private static final String SCRIPT = """
            local number = redis.call('incr', KEYS[1])
            redis.call('rpush', KEYS[2], number)
            redis.call('publish', ARGV[1], number)
            return number
            """;

    private final Chaos chaos;
    private final String counter;
    private final String waiting;
    private final String taken;
    private final String channel;
    private final AtomicLong acknowledged = new AtomicLong();
    private final AtomicLong heard = new AtomicLong();
    private final AtomicLong moved = new AtomicLong();
    private final AtomicLong subscriptions = new AtomicLong();
    private volatile boolean subscriberEnded;
    private volatile boolean workerEnded;

    Mailbox(Chaos chaos, String prefix) {
        this.chaos = chaos;
        this.counter = prefix + "counter";
        this.waiting = prefix + "waiting";
        this.taken = prefix + "taken";
        this.channel = prefix + "news";
    }

    @Override
    public void step(Session session) throws InterruptedException {
        Reply reply = session.redis(List.of(List.of("EVAL", SCRIPT, "2", counter, waiting, channel)));
        if (reply.isDone()) {
            acknowledged.set(Long.parseLong(reply.text().substring(1)));
        }
        Thread.sleep(PAUSE);
    }

    /** Runs the subscriber until {@link #finish}. */
    void subscribe(Session session) throws InterruptedException {
        session.waitForEver();
        while (!subscriberEnded) {
            checkInterrupt();
            if (session.redis(List.of(List.of("SUBSCRIBE", channel))).isDone()) {
                subscriptions.incrementAndGet();
                listen(session);
            }
        }
    }

    private void listen(Session session) {
        long last = 0;
        for (Reply message = session.message(); message.isDone(); message = session.message()) {
            String text = message.elements().getLast().replace("\"", "");
            if (text.equals(END)) {
                subscriberEnded = true;
                return;
            }
            long number = Long.parseLong(text);
            if (last != 0 && number != last + 1) {
                chaos.violation(Check.WATCHES, "a subscriber of " + channel + " gets " + number + " after " + last);
            }
            last = number;
            heard.incrementAndGet();
        }
    }

    /** Runs the worker until {@link #finish}. */
    void work(Session session) throws InterruptedException {
        session.waitForEver();
        while (!workerEnded) {
            checkInterrupt();
            session.wander();
            Reply reply = session.redis(List.of(List.of("BLMOVE", waiting, taken, "LEFT", "RIGHT", "0")));
            moved.addAndGet(reply.isDone() ? 1 : 0);
            workerEnded = reply.text().equals('"' + END + '"');
        }
    }

    private static void checkInterrupt() throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    /** Returns a condition that holds when the subscriber and the worker have each got a further message. */
    BooleanSupplier progress() {
        long heardBefore = heard.get();
        long movedBefore = moved.get();
        return () -> heard.get() > heardBefore && moved.get() > movedBefore;
    }

    @Override
    public void finish(Session session) throws IOException, InterruptedException {
        chaos.require("the subscriber or the worker of " + channel + " misses the last message", () -> {
            var _ = session.transaction(List.of(List.of("RPUSH", waiting, END), List.of("PUBLISH", channel, END)));
            return subscriberEnded && workerEnded;
        });
        List<String> state = session.require(List.of(
                        List.of("GET", counter),
                        List.of("LRANGE", taken, "0", "-1"),
                        List.of("LRANGE", waiting, "0", "-1")))
                .elements();
        long count = numbers(state.getFirst()).stream().findAny().orElse(0L);
        List<Long> numbers = numbers(state.get(1) + state.get(2));
        if (count < acknowledged.get()
                || !numbers.equals(LongStream.rangeClosed(1, count).boxed().toList())) {
            chaos.violation(
                    Check.LOST_WRITES,
                    "%s is %d, and %s was acknowledged. Its lists have %s"
                            .formatted(counter, count, acknowledged, numbers));
        }
    }

    private static List<Long> numbers(String reply) {
        return NUMBER.matcher(reply)
                .results()
                .map(each -> Long.valueOf(each.group(1)))
                .toList();
    }

    @Override
    public boolean hasWorked() {
        return heard.get() > 0 && moved.get() > 0;
    }

    @Override
    public String summary() {
        return "%s: %,d messages heard on %d connections, and %,d taken by BLMOVE"
                .formatted(channel, heard.get(), subscriptions.get(), moved.get());
    }
}
