package dev.varve.replication.repair;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Leases;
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
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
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

    /** The lease while a read runs. A digest reads a whole store. */
    private static final long READ_NANOS = TimeUnit.DAYS.toNanos(1);

    /** An answer with rows ends after the row that exceeds this size. */
    private static final int ROWS_BYTES = 512 << 10;

    private final StateMachine state;
    private final RevisionWaits revisions;
    private final Executor blocking;
    private final Ticker ticker;

    /** The revisions that other nodes read. */
    private final Leases<Long> open;

    private volatile boolean closed;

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
        this.blocking = blocking;
        this.ticker = ticker;
        this.open = new Leases<>(state.environment(), transport::schedule, this::expire);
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
            id = open.add(revision, ticker.nanos() + LEASE_NANOS);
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
            blocking.execute(() -> answer(id, reply, reading));
        } catch (RejectedExecutionException e) {
            refuse(reply, "the node is closing");
        }
    }

    private void answer(long id, CallHandler.Reply reply, Reading reading) {
        Long revision = closed ? null : open.renew(id, ticker.nanos() + READ_NANOS);
        if (revision == null) {
            refuse(reply, "the revision is no longer kept");
            return;
        }
        try (Account memory = state.environment().allocator().open(Purpose.NODE)) {
            reply.answer(reading.read(revision, memory));
        } catch (IOException | RuntimeException e) {
            logger.debug("cannot read the data that another node requested", e);
            refuse(reply, String.valueOf(e.getMessage()));
        } finally {
            var _ = open.renew(id, ticker.nanos() + LEASE_NANOS);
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
        Long revision = open.remove(id);
        if (revision != null) {
            state.releaseSnapshot(revision);
        }
    }

    private synchronized void expire(long revision) {
        if (!closed) {
            state.releaseSnapshot(revision);
        }
    }

    /** Refuses all further requests. */
    public synchronized void close() {
        closed = true;
    }
}
