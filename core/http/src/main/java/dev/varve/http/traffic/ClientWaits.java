package dev.varve.http.traffic;

import dev.varve.sequencer.WaitObserver;
import dev.varve.storage.io.Periods;
import dev.varve.storage.io.WaitLog;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The last long waits of one connection. A connection answers in order, so a wait also delays the requests behind the
 * one that waits. A connection that never waits allocates nothing here.
 *
 * <p>Thread safety: {@link Kind}s may be recorded by any thread, {@link Mark}s only by the event loop.
 */
public final class ClientWaits implements WaitObserver {

    private static final int CAPACITY = 32;

    /** Waits whose start and end are measured. */
    public enum Kind {
        READING,
        /** For memory, while the connection reads no further request. */
        INTAKE_MEMORY,
        /** For memory for the values or the replies of submitted requests. */
        RESULT_MEMORY,
        KEY,
        LOCK,
        PREPARE,
        /** Of a write, for a key that is not in memory. */
        COLD_WRITE,
        /** While the socket takes no more answers. */
        SENDING
    }

    /** Waits that are too frequent to read the clock for them. They count as lasting until the next answer. */
    public enum Mark {
        WRITE,
        COLD_READ,
        LOCKED_READ,
        REVISION
    }

    private final LongSupplier ticker;
    private final Executor eventLoop;
    private @Nullable Map<Kind, WaitLog> logs;

    /** The marks since the last answer, as bits. */
    private int fresh;

    // When the last answer with each mark was given.
    private long writeNanos;
    private long coldReadNanos;
    private long lockedReadNanos;
    private long revisionNanos;

    public ClientWaits(LongSupplier ticker, long nowNanos, Executor eventLoop) {
        this.ticker = ticker;
        this.eventLoop = eventLoop;
        this.writeNanos = nowNanos;
        this.coldReadNanos = nowNanos;
        this.lockedReadNanos = nowNanos;
        this.revisionNanos = nowNanos;
    }

    public void begin(Kind kind) {
        log(kind).begin(ticker.getAsLong());
    }

    /** Must be called once for each call of {@link #begin}. */
    public void end(Kind kind) {
        log(kind).end(ticker.getAsLong());
    }

    /** Adds a wait that has just ended. A short one costs only a comparison. */
    public void add(Kind kind, long beginNanos, long endNanos) {
        if (endNanos - beginNanos >= WaitLog.NANOS_MIN) {
            log(kind).add(beginNanos, endNanos);
        }
    }

    @Override
    public void began(Wait wait) {
        begin(kind(wait));
    }

    @Override
    public void ended(Wait wait) {
        end(kind(wait));
    }

    @Override
    public void readDisk(long beginNanos, long endNanos) {
        add(Kind.COLD_WRITE, beginNanos, endNanos);
    }

    @Override
    public Executor eventLoop() {
        return eventLoop;
    }

    private static Kind kind(Wait wait) {
        return switch (wait) {
            case KEY -> Kind.KEY;
            case LOCK -> Kind.LOCK;
            case PREPARE -> Kind.PREPARE;
            case MEMORY -> Kind.RESULT_MEMORY;
        };
    }

    private synchronized WaitLog log(Kind kind) {
        logs = logs == null ? new EnumMap<>(Kind.class) : logs;
        return logs.computeIfAbsent(kind, _ -> new WaitLog(CAPACITY));
    }

    synchronized Periods during(Kind kind, long fromNanos, long toNanos) {
        WaitLog log = logs == null ? null : logs.get(kind);
        return log == null ? Periods.NONE : log.during(fromNanos, toNanos);
    }

    public void mark(Mark mark) {
        fresh |= bit(mark);
    }

    /** Ends the waits that were marked since the last answer. */
    public void answered(long nowNanos) {
        if (fresh != 0) {
            writeNanos = (fresh & bit(Mark.WRITE)) == 0 ? writeNanos : nowNanos;
            coldReadNanos = (fresh & bit(Mark.COLD_READ)) == 0 ? coldReadNanos : nowNanos;
            lockedReadNanos = (fresh & bit(Mark.LOCKED_READ)) == 0 ? lockedReadNanos : nowNanos;
            revisionNanos = (fresh & bit(Mark.REVISION)) == 0 ? revisionNanos : nowNanos;
            fresh = 0;
        }
    }

    private static int bit(Mark mark) {
        return switch (mark) {
            case WRITE -> 1;
            case COLD_READ -> 2;
            case REVISION -> 4;
            case LOCKED_READ -> 8;
        };
    }

    /** Returns the period from a time until the last answer with this mark. */
    Periods since(Mark mark, long fromNanos) {
        long endNanos = switch (mark) {
            case WRITE -> writeNanos;
            case COLD_READ -> coldReadNanos;
            case LOCKED_READ -> lockedReadNanos;
            case REVISION -> revisionNanos;
        };
        return Periods.of(fromNanos, endNanos);
    }
}
