package dev.varve.replication.repair;

import dev.varve.replication.rpc.Peers;
import dev.varve.storage.Order;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyStretch;
import dev.varve.storage.maintenance.RepairSource.Row;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Fetches entries from the other replicas of a group, for {@link FallbackKeys}. Its calls block. Thread-safe. */
public final class PeerRows {

    /** A read waits so long for its turn, and for a replica that is behind. */
    static final int PATIENCE_MILLIS = 2_000;

    /** A replica shares only a few snapshots, with all other nodes together. */
    private static final int READS_MAX = 4;

    private static final int ENTRIES_MAX = 512;

    /** Replicas answer in ascending order. So the search for the last entries of a range may take this many answers. */
    private static final int ANSWERS_MAX = 64;

    /** An entry with its value, whose checksum is right. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record Fetched(byte[] key, IndexEntry entry) {}

    /** The first entries of a range as of a revision. There are none only if the range is empty. */
    record Page(long revision, List<Fetched> entries) {}

    private final Peers calls;
    private final int shard;
    private final Supplier<List<String>> peers;
    private final Semaphore turns = new Semaphore(READS_MAX, true);

    /** The index of the replica that has answered last. */
    private volatile int first;

    /** @param peers returns the names of the other members */
    public PeerRows(Peers calls, int shard, Supplier<List<String>> peers) {
        this.calls = calls;
        this.shard = shard;
        this.peers = peers;
    }

    /**
     * Reads a range of index keys as of a revision, or as of a later one if the replica has passed it.
     *
     * @throws IOException if no replica can answer
     */
    Page read(KeyStretch range, Order order, long revision) throws IOException {
        awaitTurn();
        try {
            List<String> names = peers.get();
            IOException failure = new IOException("there is no other node");
            for (int i = 0, begin = first; i < names.size(); i++) {
                int index = (begin + i) % names.size();
                try (PeerSnapshot replica = open(names.get(index), revision)) {
                    Page page = verified(replica, range, order);
                    first = index;
                    return page;
                } catch (IOException e) {
                    failure = e;
                }
            }
            throw failure;
        } finally {
            turns.release();
        }
    }

    private void awaitTurn() throws IOException {
        try {
            if (!turns.tryAcquire(PATIENCE_MILLIS, TimeUnit.MILLISECONDS)) {
                throw new IOException("too many reads wait for other replicas");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for other replicas");
        }
    }

    private PeerSnapshot open(String peer, long revision) throws IOException {
        try {
            return PeerSnapshot.open(calls, shard, peer, revision, PATIENCE_MILLIS);
        } catch (PeerSnapshot.RefusedException e) {
            if (e.visibleRevision() < revision) {
                throw e;
            }
        }
        PeerSnapshot later = PeerSnapshot.open(calls, shard, peer, SharedSnapshots.NOW, PATIENCE_MILLIS);
        if (later.revision() < revision) { // The node has restarted meanwhile.
            later.close();
            throw new IOException("'" + peer + "' does not have revision " + revision + " yet");
        }
        return later;
    }

    private static Page verified(PeerSnapshot replica, KeyStretch range, Order order) throws IOException {
        List<Row> rows = order == Order.ASCENDING ? replica.rows(range.start(), range.end()) : last(replica, range);
        List<Fetched> entries = new ArrayList<>();
        for (Row row : rows.subList(0, Math.min(rows.size(), ENTRIES_MAX))) {
            entries.add(new Fetched(IndexKey.key(row.indexKey(), row.indexKey().length), row.verified()));
        }
        return new Page(replica.revision(), entries);
    }

    /** Returns the last rows of a range in descending order. It starts at ever shorter prefixes of the range's end. */
    private static List<Row> last(PeerSnapshot replica, KeyStretch range) throws IOException {
        byte[] end = range.end();
        List<Row> rows = List.of();
        byte[] start = end;
        for (int cut = 1; rows.isEmpty() && Arrays.compareUnsigned(start, range.start()) > 0; cut += 1 + cut / 4) {
            byte[] prefix = Arrays.copyOf(end, Math.max(0, end.length - cut));
            start = Arrays.compareUnsigned(prefix, range.start()) > 0 ? prefix : range.start();
            rows = replica.rows(start, end);
        }
        for (int i = 0; i < ANSWERS_MAX; i++) {
            List<Row> more = rows.isEmpty()
                    ? rows
                    : replica.rows(KeyStretch.behind(rows.getLast().indexKey()), end);
            if (more.isEmpty()) {
                return rows.reversed();
            }
            rows = more;
        }
        throw new IOException("the range is too large to read it backwards from '" + replica.peer() + "'");
    }
}
