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
import dev.varve.storage.StoredKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Passes keys to a reader. It gives its thread to other reads after some milliseconds, and ends at its deadline. It
 * reads one shard after the other. After a split, or the loss of a replica, it goes on behind its last key.
 */
final class KeysRead implements ReadPool.Step {

    private static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** A read of the root. */
    private final Reading reading;

    private final ShardReads reads;
    private final KeysReader reader;
    private final List<KeyRange> within;

    /** The keys that the reader has not got yet, apart from those up to {@link #last}. */
    private KeyRange rest = KeyRange.all();

    private byte @Nullable [] last;
    private @Nullable ReadableKeys keys;

    /** Null while no shard is read. */
    private @Nullable ShardSnapshots shard;

    /** Where the keys go on behind the shard that is read; null if no shard follows. */
    private byte @Nullable [] nextStart;

    /** @param after only keys that follow this one; null for all */
    KeysRead(Reading reading, ShardReads reads, KeysReader reader, byte @Nullable [] after) {
        this.reading = reading;
        this.reads = reads;
        this.reader = reader;
        this.within = reader.ranges();
        this.last = after;
    }

    private List<KeyRange> readable(Caller caller) {
        KeyRange left = last == null ? rest : rest.after(last);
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
        try (Snapshot now = reading.snapshot()) {
            if (reading.descriptor().isSharded()) {
                throw WrongShard.failure(reading.descriptor());
            }
            return StoredKeys.of(now).keys(range, Order.ASCENDING, false);
        }
    }

    /** Reads the first shard that has keys for the reader. */
    void beginInShard() {
        reads.onTask(reading.caller, reader, this::openShard);
    }

    /** Runs on a task, and returns the next step. */
    private Runnable openShard() {
        Retries retries = new Retries(reads, reading.terms);
        while (true) {
            retries.requireTime();
            Caller checked = reading.caller.current();
            List<List<KeyRange>> shards = reads.cut(readable(checked));
            if (shards.isEmpty()) {
                return () -> reading.pool.run(checked.tenant(), reader, reader::end);
            }
            List<KeyRange> ranges = shards.getFirst();
            ReadTerms terms = reads.inShards(reading.terms, reads.cut(within).size() > 1);
            var question = ShardQuestion.snapshot(reads, checked.tenant(), ranges, true, ShardQuestion.UNLOCKED, 0);
            try (ShardSnapshots snapshots = new ShardSnapshots(reads)) {
                snapshots.add(reads.replicas.ask(checked, terms, question));
                if (checked.isCurrent()) {
                    ShardSnapshots opened = snapshots.handOver(terms.deadlineNanos());
                    shard = opened;
                    nextStart = shards.size() == 1 ? null : ranges.getLast().end();
                    keys = new ReadableKeys(ranges, range -> opened.keys(range, Order.ASCENDING, false));
                    return () -> opened.pool().run(checked.tenant(), reader, this);
                }
            } catch (ServiceException e) {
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
                last = key;
                if (reads.served.nanos() - begin > TURN_NANOS) {
                    goesOn = true;
                    return null;
                }
            }
            if (nextStart == null) {
                return reader.end();
            }
            rest = KeyRange.atLeast(nextStart);
            return this::beginInShard;
        } catch (StoreException | ServiceException e) {
            ServiceException failure = ServiceException.ofRead(e);
            Descriptor moved = failure.moved();
            if (moved != null) {
                reads.shards.learn(moved);
            } else if (shard == null || !failure.concernsReplica()) {
                throw failure;
            }
            return this::beginInShard;
        } finally {
            if (!goesOn) {
                open.close();
                if (shard != null) {
                    shard.close();
                }
            }
        }
    }
}
