package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.shards.Descriptor;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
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

    /** Pages grow, since most cursors end early. */
    private static final int FIRST_ENTRIES = 32;

    private static final int GROWTH = 8;
    private static final long PAGE_NANOS_MAX = TimeUnit.SECONDS.toNanos(30);

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Entry(byte[] key, Stored stored) {}

    /** @param more whether further entries may follow the last one */
    private record Page(List<Entry> entries, boolean more) {

        @Nullable
        Stored first() {
            return entries.isEmpty() ? null : entries.getFirst().stored;
        }
    }

    /** @param lengthMax the page has no longer values, except for heads */
    private record Query(boolean ofRows, KeyRange range, Order order, int lengthMax, int entriesMax) {

        static Query ofOne(boolean isRow, byte[] key, int lengthMax) {
            return new Query(isRow, KeyRange.closed(key, key), Order.ASCENDING, lengthMax, 1);
        }
    }

    private final ShardReads reads;
    private final int shard;
    private final String node;
    private final long lease;
    private volatile boolean released;

    RemoteSnapshot(ShardReads reads, int shard, String node, long lease) {
        this.reads = reads;
        this.shard = shard;
        this.node = node;
        this.lease = lease;
    }

    /** Renews the lease from now on, until {@link #release}. Never blocks. */
    void keep() {
        reads.later(
                () -> {
                    if (!released) {
                        var _ = RemoteCall.lease(reads, shard, node, lease, false);
                        keep();
                    }
                },
                RENEW_MILLIS);
    }

    /** Lets the other node close the snapshot. If the message is lost, the lease expires. Never blocks. */
    void release() {
        released = true;
        var _ = RemoteCall.lease(reads, shard, node, lease, true);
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
        return ask(Query.ofOne(isRow, key, lengthMax)).first();
    }

    /** Asks for some keys at once. The result ends before the first key whose question has failed. */
    List<@Nullable Stored> several(List<byte[]> keys, int lengthMax) {
        long deadlineNanos = reads.nanos() + PAGE_NANOS_MAX;
        List<CompletableFuture<Page>> pages = keys.stream()
                .map(key -> send(Query.ofOne(false, key, lengthMax), deadlineNanos))
                .toList();
        List<@Nullable Stored> found = new ArrayList<>();
        for (CompletableFuture<Page> page : pages) {
            try {
                found.add(page.join().first());
            } catch (CompletionException e) {
                return found;
            }
        }
        return found;
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        return new Cursor(false, range, order, readAhead ? SHORT_BYTES : -1);
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        return new Cursor(true, new KeyRange(from, to), order, RoutedRead.FREE_BYTES);
    }

    // ---- Messages ----

    private CompletableFuture<Page> send(Query query, long deadlineNanos) {
        BodyWriter out = ReadCodec.flag(new BodyWriter(ENTRY_BYTES).i64(lease), query.ofRows);
        ReadCodec.flag(ReadCodec.range(out, query.range), query.order == Order.DESCENDING);
        byte[] question = out.i32(query.lengthMax).i32(query.entriesMax).bytes();
        return RemoteCall.send(reads, shard, node, MessageIds.SHARD_PAGE, question, deadlineNanos)
                .thenApply(ReadCodec.Answer::result)
                .thenApply(in -> new Page(ReadCodec.list(in, () -> entry(in)), ReadCodec.flag(in)));
    }

    /** Waits for a page. It asks again while the other node lacks memory. */
    private Page ask(Query query) {
        long deadlineNanos = reads.nanos() + PAGE_NANOS_MAX;
        for (int tries = 1; ; tries++) {
            try {
                return send(query, deadlineNanos).join();
            } catch (CompletionException e) {
                ServiceException failure = ServiceException.ofFuture(e);
                if (failure.kind() != ServiceException.Kind.NOT_READY || reads.nanos() - deadlineNanos >= 0) {
                    throw failure;
                }
                CompletableFuture<Boolean> pause = new CompletableFuture<>();
                reads.later(() -> pause.complete(true), RoutedRead.pauseMillis(tries));
                var _ = pause.join();
            }
        }
    }

    private static Entry entry(BodyReader in) {
        return new Entry(in.longBytes(), ReadCodec.stored(in));
    }

    /** Answers the question for a page, on the node that has the snapshot. May wait for the disk. */
    static void answer(SentRead request, StoredKeys snapshot, BodyReader in) {
        Query query = new Query(
                ReadCodec.flag(in),
                ReadCodec.range(in),
                ReadCodec.flag(in) ? Order.DESCENDING : Order.ASCENDING,
                in.i32(),
                in.i32());
        List<Entry> entries = new ArrayList<>();
        long bytes = 0;
        boolean more = false;
        try (StoredCursor cursor = query.ofRows
                ? snapshot.rows(Descriptor.start(query.range), requireNonNull(query.range.end()), query.order, false)
                : snapshot.keys(query.range, query.order, false)) {
            while (!more && cursor.next()) {
                int length = cursor.valueLength();
                boolean withValue = cursor.isHead() || length <= query.lengthMax;
                if (withValue && length > SHORT_BYTES) {
                    request.hold(length);
                }
                byte[] value = withValue ? cursor.value() : null;
                Stored stored = new Stored(cursor.revision(), cursor.deadlineMicros(), cursor.isHead(), length, value);
                entries.add(new Entry(cursor.key(), stored));
                bytes += (long) ENTRY_BYTES + entries.getLast().key.length + (withValue ? length : 0);
                more = entries.size() >= query.entriesMax || bytes >= PAGE_BYTES;
            }
        }
        Page page = new Page(entries, more);
        request.answer(bytes, out -> write(page, out));
    }

    private static void write(Page page, BodyWriter out) {
        ReadCodec.list(out, page.entries, entry -> ReadCodec.stored(out.longBytes(entry.key), entry.stored));
        ReadCodec.flag(out, page.more);
    }

    private final class Cursor implements StoredCursor {
        private final boolean ofRows;
        private final Order order;
        private final int lengthMax;
        private final Deque<Entry> ahead = new ArrayDeque<>();

        /** The range after the fetched entries; null at the end. */
        private @Nullable KeyRange rest;

        private int entriesMax = FIRST_ENTRIES;
        private @Nullable Entry current;

        Cursor(boolean ofRows, KeyRange range, Order order, int lengthMax) {
            this.ofRows = ofRows;
            this.order = order;
            this.lengthMax = lengthMax;
            this.rest = range;
        }

        private @Nullable Entry peek() {
            KeyRange range = rest;
            if (ahead.isEmpty() && range != null && !range.isEmpty()) {
                Page page = ask(new Query(ofRows, range, order, lengthMax, entriesMax));
                ahead.addAll(page.entries);
                byte[] last = page.more ? page.entries.getLast().key : null;
                rest = last == null ? null : order == Order.ASCENDING ? range.after(last) : range.before(last);
                entriesMax = Math.min(PAGE_BYTES, GROWTH * entriesMax);
            }
            return ahead.peek();
        }

        @Override
        public boolean next() {
            current = peek() == null ? null : ahead.remove();
            return current != null;
        }

        @Override
        public int longValueAhead() {
            Entry next = lengthMax == SHORT_BYTES ? peek() : null;
            return next == null || next.stored.value() != null ? 0 : next.stored.length();
        }

        @Override
        public boolean hasBuffered() {
            return !ahead.isEmpty() || rest == null;
        }

        private Stored stored() {
            return requireNonNull(current).stored;
        }

        @Override
        public byte[] key() {
            return requireNonNull(current).key;
        }

        @Override
        public byte[] value() {
            Stored whole = stored().value() != null ? stored() : one(ofRows, key(), Integer.MAX_VALUE);
            return requireNonNull(
                    requireNonNull(whole, "a key of a snapshot is gone").value());
        }

        @Override
        public boolean isHead() {
            return stored().isHead();
        }

        @Override
        public int valueLength() {
            return stored().length();
        }

        @Override
        public long revision() {
            return stored().revision();
        }

        @Override
        public long deadlineMicros() {
            return stored().deadlineMicros();
        }

        /** Returns 0. {@link ShardSnapshot} has the revision that clients see. */
        @Override
        public long snapshotRevision() {
            return 0;
        }

        @Override
        public void close() {}
    }
}
