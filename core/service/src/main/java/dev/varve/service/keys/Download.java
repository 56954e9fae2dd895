package dev.varve.service.keys;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.protocol.LongValue;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadRequest;
import dev.varve.service.ServiceException;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads one chunked string from a snapshot, on this node or another one. The length, the revision and all bytes come
 * from that snapshot, so a write during the download changes none of them.
 *
 * <p>Thread safety: used on the thread of its request, one step at a time. The steps run on the read pool. The download
 * may be closed during a step, whose result is then dropped.
 */
public final class Download implements AutoCloseable {

    /** The memory to reserve: a piece, and the page from which it is copied. The server counts unsent bytes apart. */
    public static final int MEMORY_BYTES = 512 << 10;

    /** The memory for a snapshot on this node, which has no pages: a piece, and the chunks that are being read. */
    private static final int LOCAL_MEMORY_BYTES = LongValue.PIECE_BYTES + (16 << 10);

    /**
     * The key in the snapshot. {@link dev.varve.service.ValueReader#value} describes the numbers.
     *
     * @param chunks null if the key no longer holds a chunked string. Must be read on the {@link #pool}
     * @param keyRevision 0 if the key holds no string
     */
    public record Found(@Nullable LongValue chunks, long keyRevision, long expiresInMillis, long revision, long lag) {}

    private final RangeEntries entries;
    private final ReadPool localPool;
    private final Tenant tenant;
    private final ReadRequest request;
    private final long lag;

    @GuardedBy("this")
    private boolean isReading;

    private volatile boolean closed;

    Download(RangeEntries entries, ReadPool localPool, Tenant tenant, ReadRequest request, long lag) {
        this.entries = entries;
        this.localPool = localPool;
        this.tenant = tenant;
        this.request = request;
        this.lag = lag;
    }

    /** Returns the threads that may read the snapshot. */
    public ReadPool pool() {
        return Objects.requireNonNullElse(entries.pool(), localPool);
    }

    /** Returns the memory that the download needs once it is {@linkplain #open open}. */
    public int memoryBytes() {
        return pool().equals(localPool) ? LOCAL_MEMORY_BYTES : MEMORY_BYTES;
    }

    /** Looks the key up, as a {@link #step}. */
    public void open(Executor thread, Consumer<Found> then) {
        step(thread, entries::begin, _ -> step(thread, this::find, then)); // The first step may change the pool.
    }

    private Found find() {
        if (entries.step() != RangeEntries.Step.STRING) {
            return new Found(null, 0, -1, entries.revision(), lag);
        }
        long keyRevision = entries.keyRevision().revision();
        return new Found(
                entries.chunks(),
                keyRevision,
                entries.expiresInMillis(),
                Math.max(keyRevision, entries.revision()),
                lag);
    }

    /** Reads on the pool, and goes on with the result on {@code thread}. A failure goes to the request instead. */
    public <T> void step(Executor thread, Supplier<T> read, Consumer<T> then) {
        Runnable work = () -> {
            if (beginReading()) {
                Runnable next = attempt(read, then);
                endReading();
                thread.execute(() -> {
                    if (!closed) {
                        next.run();
                    }
                });
            }
        };
        if (!pool().goOn(tenant, work)) {
            fail(new ServiceException(ServiceException.Kind.STOPPING, "the server is stopping"));
        }
    }

    private <T> Runnable attempt(Supplier<T> read, Consumer<T> then) {
        try {
            T result = read.get();
            return () -> then.accept(result);
        } catch (RuntimeException | Error e) { // The request has to be answered all the same.
            return () -> fail(ServiceException.ofRead(e));
        }
    }

    private void fail(ServiceException failure) {
        close();
        request.failed(failure);
    }

    private synchronized boolean beginReading() {
        isReading = !closed;
        return isReading;
    }

    private synchronized void endReading() {
        isReading = false;
        if (closed) {
            entries.close();
        }
    }

    @Override
    public synchronized void close() {
        if (!closed && !isReading) {
            entries.close();
        }
        closed = true;
    }
}
