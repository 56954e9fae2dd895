package dev.varve.http.traffic;

import dev.varve.protocol.ShownKey;
import dev.varve.protocol.SlowRequests;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** The last slow requests of a node. Their keys are not hidden yet. Thread-safe. */
public final class SlowLog {

    public static final int CAPACITY = 256;

    private static final long OFF = Long.MAX_VALUE;
    private static final int NAME_CHARACTERS_MAX = 128;

    /** A slow request, and the name that its client has given itself. */
    public record Logged(SlowRequests.Entry entry, String clientName) {}

    private final InstantSource wallClock;
    private final LongAdder total = new LongAdder();

    /** The newest is first. */
    private final Deque<Logged> logged = new ArrayDeque<>();

    private long nextId;
    private volatile long thresholdNanos = TimeUnit.MILLISECONDS.toNanos(100);

    SlowLog(InstantSource wallClock) {
        this.wallClock = wallClock;
    }

    /** Sets the duration from which on a request is slow; null to record none. */
    public void setThreshold(@Nullable Duration threshold) {
        thresholdNanos = threshold == null ? OFF : TimeUnit.NANOSECONDS.convert(threshold);
    }

    /** Returns that duration in microseconds; -1 if no request is recorded. */
    public long thresholdMicros() {
        long nanos = thresholdNanos;
        return nanos == OFF ? -1 : TimeUnit.NANOSECONDS.toMicros(nanos);
    }

    boolean isSlow(long nanos) {
        return nanos >= thresholdNanos;
    }

    /** Counts a slow request, whether or not it is added. */
    void count() {
        total.increment();
    }

    synchronized void add(RequestFacts request, Span span, List<SlowRequests.Stage> stages, long gcPauseNanos) {
        RequestFacts.Client client = request.client();
        String host = client.address().contains(":") ? "[" + client.address() + "]" : client.address();
        SlowRequests.Entry entry = new SlowRequests.Entry(
                nextId++,
                wallClock.instant(),
                TimeUnit.NANOSECONDS.toMicros(span.nanos()),
                request.protocol().label(),
                request.operation(),
                request.keys().isEmpty()
                        ? null
                        : ShownKey.shortened(request.keys().getFirst()),
                client.user(),
                host + ":" + client.port(),
                request.bytes(),
                request.answerBytes(),
                request.outcome(),
                stages,
                TimeUnit.NANOSECONDS.toMicros(gcPauseNanos));
        if (logged.size() == CAPACITY) {
            logged.removeLast();
        }
        String name = client.name();
        logged.addFirst(new Logged(entry, name.substring(0, Math.min(name.length(), NAME_CHARACTERS_MAX))));
    }

    /** Returns at most so many requests, the newest first. */
    public synchronized List<Logged> newest(long limit) {
        return logged.stream().limit(limit).toList();
    }

    /** Returns the report with at most so many requests. */
    public SlowRequests report(long limit) {
        List<SlowRequests.Entry> entries =
                newest(limit).stream().map(Logged::entry).toList();
        return new SlowRequests(thresholdMicros(), total.sum(), entries);
    }

    public synchronized int size() {
        return logged.size();
    }

    /** Removes all requests. Ids and the total continue. */
    public synchronized void clear() {
        logged.clear();
    }
}
