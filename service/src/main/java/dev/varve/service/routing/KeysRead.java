package dev.varve.service.routing;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.WrongShard;
import dev.varve.commands.users.ReadableRanges;
import dev.varve.service.Caller;
import dev.varve.service.KeysReader;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ServiceException;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredCursor;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Passes the keys of one moment to a reader. It gives its thread to other reads after some milliseconds, and ends at
 * its deadline. With shards it reads a page from its first shard. If the reader wants more, it starts again with two
 * shards, then with four, and so on. It also starts again after the loss of a replica.
 */
final class KeysRead implements ReadPool.Step {

    private static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** A read of the root. */
    private final Reading reading;

    private final ShardReads reads;
    private final KeysReader reader;
    private final List<KeyRange> within;

    private final byte @Nullable [] after;

    /** The number of shards that the next attempt reads. */
    private int width;

    private @Nullable ReadableKeys keys;

    /** The snapshot of a store without shards, once it is open. */
    private @Nullable Snapshot root;

    /** Null while no shard is read. */
    private @Nullable ShardSnapshots shards;

    /** Whether further shards follow those that are read. */
    private boolean hasLaterShards;

    /** @param after only keys that follow this one; null for all */
    KeysRead(Reading reading, ShardReads reads, KeysReader reader, byte @Nullable [] after) {
        this.reading = reading;
        this.reads = reads;
        this.reader = reader;
        this.within = reader.ranges();
        this.after = after;
        this.width = reader.takesAll() ? Integer.MAX_VALUE : 1;
    }

    private List<KeyRange> readable(Caller caller) {
        KeyRange left = after == null ? KeyRange.all() : KeyRange.all().after(after);
        List<KeyRange> readable = new ArrayList<>();
        for (KeyRange range : within) {
            readable.addAll(ReadableRanges.of(caller.user(), ReadableRanges.intersection(range, left)));
        }
        return readable;
    }

    /** Reads a store without shards, which must be current. */
    void beginInRoot() {
        keys = new ReadableKeys(readable(reading.caller.current()), this::openInRoot);
        reading.pool.run(reading.caller.tenant(), reader, this);
    }

    private StoredCursor openInRoot(KeyRange range) {
        if (root == null) {
            root = reading.snapshot();
            if (reading.descriptor().isSharded()) {
                throw WrongShard.failure(reading.descriptor());
            }
        }
        return reading.replica.keys(root).keys(range, Order.ASCENDING, false);
    }

    /** Reads the first shards that have keys for the reader. */
    void beginInShards() {
        reads.onTask(reading.caller, reader, this::openShards);
    }

    /** Runs on a task, and returns the next step. */
    private Runnable openShards() {
        Retries retries = new Retries(reads, reading.terms);
        while (true) {
            retries.requireTime();
            Caller checked = reading.caller.current();
            List<List<KeyRange>> all = reads.cut(readable(checked));
            if (all.isEmpty()) {
                return () -> reading.pool.run(checked.tenant(), reader, reader::end);
            }
            List<List<KeyRange>> taken = all.subList(0, Math.min(width, all.size()));
            ReadTerms terms = reads.inShards(reading.terms, reads.cut(within).size() > 1);
            try (ShardSnapshots snapshots = new ShardSnapshots(reads)) {
                var _ = reads.replicas.openAtOneMoment(
                        checked, terms, taken, ShardSnapshot.Use.READ, ReplicaReads.NO_RAISE, snapshots);
                if (checked.isCurrent()) {
                    ShardSnapshots opened = snapshots.handOver(terms.deadlineNanos());
                    shards = opened;
                    hasLaterShards = taken.size() < all.size();
                    keys = new ReadableKeys(opened.ranges(), range -> opened.keys(range, Order.ASCENDING, false));
                    return () -> opened.pool().run(checked.tenant(), reader, this);
                }
            } catch (StoreException | ServiceException e) {
                retries.pauseOrThrow(e);
            }
        }
    }

    @Override
    public @Nullable Runnable run() {
        ReadableKeys open = requireNonNull(keys);
        boolean goesOn = false;
        try {
            long begin = reads.served.nanos();
            reading.terms.requireTime(begin);
            while (open.next()) {
                byte[] key = open.key();
                if (!(open.isPause() ? reader.pause(key) : reader.key(key, open::type))) {
                    return reader.end();
                }
                if (reads.served.nanos() - begin > TURN_NANOS) {
                    goesOn = true;
                    return null;
                }
            }
            if (!hasLaterShards) {
                return reader.end();
            }
            width *= 2;
            reader.restart();
            return this::beginInShards;
        } catch (StoreException | ServiceException e) {
            ServiceException failure = ServiceException.ofRead(e);
            Descriptor moved = failure.moved();
            if (moved != null) {
                reads.shards.learn(moved);
            } else if (shards == null || !failure.concernsReplica()) {
                throw failure;
            }
            reader.restart();
            return this::beginInShards;
        } finally {
            if (!goesOn) {
                open.close();
                if (root != null) {
                    root.close();
                    root = null;
                }
                if (shards != null) {
                    shards.close();
                }
            }
        }
    }
}
