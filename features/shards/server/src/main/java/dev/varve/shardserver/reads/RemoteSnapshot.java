package dev.varve.shardserver.reads;

import static java.util.Objects.requireNonNull;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.rpc.Backoff;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.Caller;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.counts.KeyCount;
import dev.varve.sharding.protocol.RemoteCursor;
import dev.varve.sharding.protocol.ShardReply.Entries;
import dev.varve.sharding.protocol.ShardReply.Item;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot that a replica on another node keeps for this one. It is read in pages, and each read waits for an answer.
 * So only the threads of {@link ShardReads#waiting} may use it. Thread-safe, but its cursors are not.
 */
final class RemoteSnapshot implements StoredKeys {

    /** The lease is renewed at this interval. */
    static final long RENEW_MILLIS = 4000;

    /** A page takes no further entry beyond this size. */
    private static final int PAGE_BYTES = 128 << 10;

    /** The memory of an entry besides its key and its value. */
    private static final int ENTRY_BYTES = 96;

    /** A page lacks longer values, since the reader first reserves memory for them: see {@link StoredCursor}. */
    private static final int SHORT_BYTES = 256 << 10;

    private static final RemoteCursor.PageSizes SIZES = new RemoteCursor.PageSizes(32, 8, PAGE_BYTES);

    private static final long PAGE_MILLIS_MAX = 30_000;

    /** @param lengthMax the page has no longer values, except for heads */
    record Query(boolean ofRows, KeyRange range, Order order, int lengthMax, int entriesMax) {

        static Query ofOne(boolean isRow, byte[] key, int lengthMax) {
            return new Query(isRow, KeyRange.closed(key, key), Order.ASCENDING, lengthMax, 1);
        }

        byte[] encode(long lease) {
            BodyWriter out = new BodyWriter(ENTRY_BYTES).i64(lease).flag(ofRows);
            out.range(range).flag(order == Order.DESCENDING);
            return out.i32(lengthMax).i32(entriesMax).bytes();
        }
    }

    private final ShardReads reads;
    private final Peers peers;
    private final Tenant tenant;
    private final ShardQuestion.Origin origin;
    private final long lease;
    private volatile boolean released;

    /** Negative until the other node has told it. */
    private volatile long passedMicros = -1;

    private RemoteSnapshot(ShardReads reads, Tenant tenant, ShardQuestion.Origin origin, long lease) {
        this.reads = reads;
        this.peers = reads.shards.host().peers();
        this.tenant = tenant;
        this.origin = origin;
        this.lease = lease;
    }

    /** Returns a snapshot whose lease is renewed until {@link #release}. */
    static RemoteSnapshot kept(ShardReads reads, Tenant tenant, ShardQuestion.Origin origin, long lease) {
        RemoteSnapshot snapshot = new RemoteSnapshot(reads, tenant, origin, lease);
        reads.later(snapshot::renew, RENEW_MILLIS);
        return snapshot;
    }

    private void renew() {
        if (!released) {
            sendLease(false);
            reads.later(this::renew, RENEW_MILLIS);
        }
    }

    /** Lets the other node close the snapshot. If the message is lost, the lease expires. Never blocks. */
    void release() {
        released = true;
        reads.later(() -> sendLease(true), 0); // A cancelled task could send nothing.
    }

    private void sendLease(boolean ends) {
        byte[] body = encodeLease(lease, ends);
        var _ = peers.send(origin.node(), origin.shard(), ReadCodec.LEASE, body, null, peers.in(RENEW_MILLIS));
    }

    static byte[] encodeLease(long lease, boolean ends) {
        return new BodyWriter(Long.BYTES + 1).i64(lease).flag(ends).bytes();
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        return resident ? Stored.COLD : one(false, key, lengthMax);
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        return key(key, -1, resident);
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        return resident ? Stored.COLD : one(true, rowKey, lengthMax);
    }

    private @Nullable Stored one(boolean isRow, byte[] key, int lengthMax) {
        return first(ask(Query.ofOne(isRow, key, lengthMax)));
    }

    private static @Nullable Stored first(Entries page) {
        return page.items().isEmpty() ? null : page.items().getFirst().stored();
    }

    /** Asks for all keys at once. The result ends before a later key whose question has failed. */
    @Override
    public List<@Nullable Stored> several(List<byte[]> keys, int lengthMax) {
        Deadline deadline = peers.in(PAGE_MILLIS_MAX);
        List<CompletableFuture<Entries>> pages = keys.stream()
                .map(key -> send(Query.ofOne(false, key, lengthMax), deadline))
                .toList();
        List<@Nullable Stored> found = new ArrayList<>();
        for (CompletableFuture<Entries> page : pages) {
            try {
                found.add(first(page.join()));
            } catch (CompletionException e) {
                return found.isEmpty() ? StoredKeys.super.several(keys, lengthMax) : found;
            }
        }
        return found;
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        return cursor(false, range, order, readAhead ? SHORT_BYTES : -1);
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        return cursor(true, new KeyRange(from, to), order, ReadCodec.FREE_BYTES);
    }

    private StoredCursor cursor(boolean ofRows, KeyRange range, Order order, int lengthMax) {
        return new RemoteCursor(
                range,
                order,
                SIZES,
                lengthMax == SHORT_BYTES,
                (rest, entriesMax) -> ask(new Query(ofRows, rest, order, lengthMax, entriesMax)),
                key -> requireNonNull(one(ofRows, key, Integer.MAX_VALUE), "a key of a snapshot is gone"));
    }

    // ---- Messages ----

    /** Asks for the number of keys, if the snapshot was opened to count them. */
    CompletableFuture<KeyCount> count(Caller caller, ReadTerms terms) {
        return reads.replicas.sendTo(origin, caller, terms, ShardQuestion.countOf(lease));
    }

    /** Returns the time up to which deadlines have passed. The first call waits for the other node. Needs level 10. */
    long passedMicros(Caller caller) {
        if (passedMicros < 0) {
            Deadline deadline = peers.in(PAGE_MILLIS_MAX);
            ReadTerms terms = new ReadTerms(Consistency.STALE, null, null, deadline.nanos());
            CompletableFuture<Long> time = reads.replicas.sendTo(origin, caller, terms, ShardQuestion.timeOf(lease));
            if (!deadline.await(time)) {
                throw new ServiceException(
                        ServiceException.Kind.SNAPSHOT_EXPIRED, "node '" + origin.node() + "' does not answer");
            } else if (time.isCompletedExceptionally()) {
                throw ServiceException.ofFuture(time.exceptionNow());
            }
            passedMicros = time.resultNow();
        }
        return passedMicros;
    }

    private CompletableFuture<Entries> send(Query query, Deadline deadline) {
        return peers.send(origin.node(), origin.shard(), ReadCodec.PAGE, query.encode(lease), tenant, deadline)
                .thenApply(body -> ReadCodec.answer(body).result())
                .thenApply(in -> new Entries(in.list(() -> entry(in)), in.flag()));
    }

    /** Waits for a page. It asks again while the other node lacks memory, or the user has its share of the calls. */
    private Entries ask(Query query) {
        Deadline deadline = peers.in(PAGE_MILLIS_MAX);
        Backoff backoff = new Backoff(deadline);
        while (true) {
            try {
                return send(query, deadline).join();
            } catch (CompletionException e) {
                ServiceException failure = ServiceException.ofFuture(e);
                if (failure.kind() != ServiceException.Kind.NOT_READY
                        && failure.kind() != ServiceException.Kind.OVERLOADED) {
                    throw failure;
                }
                backoff.pauseOrThrow(failure);
            }
        }
    }

    private static Item entry(BodyReader in) {
        return new Item(in.longBytes(), ReadCodec.stored(in));
    }

    /** Answers the question for a page, on the node that has the snapshot. May wait for the disk. */
    static void answer(ReplicaRequest request, StoredKeys snapshot, BodyReader in) {
        Query query =
                new Query(in.flag(), in.range(), in.flag() ? Order.DESCENDING : Order.ASCENDING, in.i32(), in.i32());
        List<Item> entries = new ArrayList<>();
        long bytes = 0;
        boolean more = false;
        try (StoredCursor cursor = query.ofRows
                ? snapshot.rows(Descriptor.start(query.range), requireNonNull(query.range.end()), query.order, false)
                : snapshot.keys(query.range, query.order, false)) {
            if (request.level() >= ClusterLevel.VERSION_0_7) {
                cursor.pausing();
            }
            while (!more && cursor.next()) {
                if (cursor.isPause()) {
                    entries.add(new Item(cursor.key(), Stored.PAUSE));
                    bytes += (long) ENTRY_BYTES + entries.getLast().key().length;
                    more = true;
                    break;
                }
                int length = cursor.valueLength();
                boolean withValue = cursor.isHead() || length <= query.lengthMax;
                if (withValue && length > SHORT_BYTES) {
                    request.hold(length);
                }
                byte[] value = withValue ? cursor.value() : null;
                Stored stored = new Stored(cursor.revision(), cursor.deadlineMicros(), cursor.isHead(), length, value);
                entries.add(new Item(cursor.key(), stored));
                bytes += (long) ENTRY_BYTES + entries.getLast().key().length + (withValue ? length : 0);
                more = entries.size() >= query.entriesMax || bytes >= PAGE_BYTES;
            }
        }
        Entries page = new Entries(entries, more);
        request.answer(bytes, out -> write(page, out));
    }

    private static void write(Entries page, BodyWriter out) {
        out.list(page.items(), entry -> ReadCodec.stored(out.longBytes(entry.key()), entry.stored()));
        out.flag(page.more());
    }
}
