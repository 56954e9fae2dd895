package dev.varve.replication.repair;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.Store;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import dev.varve.storage.versions.RangeDigest;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets other nodes read this node's store as of one revision: the rows of a range, or their digest. A revision stays
 * readable until the other node releases it, or has not used it for 30 seconds. Thread-safe.
 */
public final class SharedSnapshots {

    private static final Logger logger = LoggerFactory.getLogger(SharedSnapshots.class);

    /** Requests the revision that is currently visible. */
    static final long NOW = -1;

    /** Begins a row. An answer ends with 0 instead. */
    static final int ROW = 1;

    /** Begins a row that ends with the deadline of its key. */
    static final int EXPIRING_ROW = 2;

    /** Begins a row that ends with the deadline of its key or 0, and with its origin. */
    static final int COPIED_ROW = 3;

    private static final int SNAPSHOTS_MAX = 16;
    private static final long LEASE_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final long SWEEP_MILLIS = 5_000;

    /** An answer with rows ends after the row that exceeds this size. */
    private static final int ROWS_BYTES = 512 << 10;

    private final StateMachine state;
    private final RevisionWaits revisions;
    private final RaftTransport transport;
    private final Executor blocking;
    private final Ticker ticker;

    @GuardedBy("this")
    private final Map<Long, Shared> open = new HashMap<>();

    @GuardedBy("this")
    private long last;

    private volatile boolean closed;

    /** A revision that another node reads. */
    private static final class Shared {
        private final long revision;
        private long usedNanos;
        private int users;

        Shared(long revision, long nowNanos) {
            this.revision = revision;
            this.usedNanos = nowNanos;
        }
    }

    /** Reads as of a revision. */
    private interface Reading {
        BodyWriter read(long revision, Account memory) throws IOException;
    }

    /**
     * Creates the snapshots and registers their message handlers.
     *
     * @param blocking runs tasks that may wait for the disk
     */
    public SharedSnapshots(
            Store store, RevisionWaits revisions, RaftTransport transport, Executor blocking, Ticker ticker) {
        this.state = store.state();
        this.revisions = revisions;
        this.transport = transport;
        this.blocking = blocking;
        this.ticker = ticker;
        transport.handle(MessageIds.SNAPSHOT, (from, body, reply) -> open(new BodyReader(body), reply));
        transport.handle(MessageIds.ROWS, (from, body, reply) -> {
            BodyReader in = new BodyReader(body);
            long id = in.i64();
            byte[] start = in.shortBytes();
            byte[] end = in.shortBytes();
            read(id, reply, (revision, memory) -> rows(start, end, revision, memory));
        });
        transport.handle(MessageIds.DIGEST, (from, body, reply) -> {
            BodyReader in = new BodyReader(body);
            long id = in.i64();
            byte[] start = in.shortBytes();
            byte[] end = in.shortBytes();
            read(id, reply, (revision, _) -> digest(start, end, revision));
        });
        transport.handle(MessageIds.RELEASE, (from, body, reply) -> {
            release(new BodyReader(body).i64());
            reply.answer(new BodyWriter(1).u8(1).bytes());
        });
    }

    /** Starts to release revisions that are no longer used. */
    public void start() {
        transport.repeat(() -> closed, SWEEP_MILLIS, this::sweep);
    }

    private void open(BodyReader in, CallHandler.Reply reply) {
        long wanted = in.i64();
        long timeoutNanos = TimeUnit.MILLISECONDS.toNanos(in.i32());
        long revision;
        long id;
        synchronized (this) {
            if (closed || open.size() >= SNAPSHOTS_MAX) {
                refuse(reply, "too many revisions are being read by other nodes");
                return;
            }
            if (wanted == NOW) {
                revision = state.openSnapshot();
            } else if (state.openSnapshotAt(wanted)) {
                revision = wanted;
            } else {
                refuse(reply, "revision " + wanted + " has passed");
                return;
            }
            id = ++last;
            open.put(id, new Shared(revision, ticker.nanos()));
        }
        revisions.await(revision, ticker.nanos() + timeoutNanos, failure -> {
            if (failure == null) {
                reply.answer(new BodyWriter(17).u8(1).i64(id).i64(revision).bytes());
            } else {
                release(id);
                refuse(reply, String.valueOf(failure.getMessage()));
            }
        });
    }

    /** Answers with the reason for a refusal and the visible revision. */
    private void refuse(CallHandler.Reply reply, String why) {
        reply.answer(
                new BodyWriter(128).u8(0).text(why).i64(state.visibleRevision()).bytes());
    }

    private void read(long id, CallHandler.Reply reply, Reading reading) {
        try {
            blocking.execute(() -> using(
                    id,
                    shared -> {
                        try (Account memory = state.environment().allocator().open(Purpose.NODE)) {
                            reply.answer(reading.read(shared.revision, memory));
                        } catch (IOException | RuntimeException e) {
                            logger.debug("cannot read the data that another node requested", e);
                            refuse(reply, String.valueOf(e.getMessage()));
                        }
                    },
                    () -> refuse(reply, "the revision is no longer kept")));
        } catch (RejectedExecutionException e) {
            refuse(reply, "the node is closing");
        }
    }

    private void using(long id, Consumer<Shared> use, Runnable gone) {
        Shared shared;
        synchronized (this) {
            shared = closed ? null : open.get(id);
            if (shared != null) {
                shared.users++;
            }
        }
        if (shared == null) {
            gone.run();
            return;
        }
        try {
            use.accept(shared);
        } finally {
            synchronized (this) {
                shared.users--;
                shared.usedNanos = ticker.nanos();
            }
        }
    }

    private BodyWriter rows(byte[] start, byte[] end, long revision, Account memory) throws IOException {
        BodyWriter out = new BodyWriter(4096).u8(1);
        int bytes = 0;
        try (RangeReader range = state.range(start, end, true, revision)) {
            for (RangeItem item = next(range, memory); item != null; item = next(range, memory)) {
                byte[] key = item.indexKey();
                long deadline = item.entry().deadlineMicros();
                long origin = item.entry().origin();
                int kind = origin != 0 ? COPIED_ROW : deadline != 0 ? EXPIRING_ROW : ROW;
                out.u8(kind)
                        .shortBytes(key)
                        .i64(item.revision())
                        .i32(item.entry().checksum())
                        .longBytes(item.value());
                if (kind != ROW) {
                    out.i64(deadline);
                }
                if (kind == COPIED_ROW) {
                    out.i64(origin);
                }
                bytes += key.length + item.value().length;
                if (bytes >= ROWS_BYTES) {
                    break;
                }
            }
        }
        return out.u8(0);
    }

    /** The earlier rows of an answer take less than {@link #ROWS_BYTES}, so they may stay while it waits. */
    private static @Nullable RangeItem next(RangeReader range, Account memory) throws IOException {
        int bytes = range.longValueAhead();
        if (bytes > 0 && !memory.awaitBlocking(Allocator.sizeOf(bytes), () -> false)) {
            throw new InterruptedIOException("interrupted while waiting for memory");
        }
        return range.next();
    }

    private BodyWriter digest(byte[] start, byte[] end, long revision) throws IOException {
        try (RangeReader range = state.index(start, end, true, revision)) {
            RangeDigest digest = RangeDigest.of(range, Integer.MAX_VALUE);
            return new BodyWriter(17).u8(1).i64(digest.entries()).i64(digest.sum());
        }
    }

    private void release(long id) {
        Shared shared;
        synchronized (this) {
            shared = open.remove(id);
        }
        if (shared != null) {
            state.releaseSnapshot(shared.revision);
        }
    }

    private synchronized void sweep() {
        long now = ticker.nanos();
        for (Iterator<Shared> each = open.values().iterator(); each.hasNext(); ) {
            Shared shared = each.next();
            if (shared.users == 0 && now - shared.usedNanos > LEASE_NANOS) {
                state.releaseSnapshot(shared.revision);
                each.remove();
            }
        }
    }

    /** Refuses all further requests. */
    public synchronized void close() {
        closed = true;
    }
}
