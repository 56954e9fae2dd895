package dev.varve.shardserver.reads;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.Caller;
import dev.varve.service.KeysReader;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.KeyScanRead;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Scans the keys of shards. It reads a page from its first shard. If the reader wants more, it starts again with two
 * shards, then with four, and so on. It also starts again after the loss of a replica.
 */
final class ShardedScan {

    /** A read of the root. */
    private final Reading reading;

    private final ShardReads reads;
    private final KeysReader reader;
    private final List<KeyRange> within;
    private final byte @Nullable [] after;

    /** The number of shards that the next attempt reads. */
    private int width;

    /** @param after only keys that follow this one; null for all */
    ShardedScan(Reading reading, ShardReads reads, KeysReader reader, byte @Nullable [] after) {
        this.reading = reading;
        this.reads = reads;
        this.reader = reader;
        this.within = reader.ranges();
        this.after = after;
        this.width = reader.takesAll() ? Integer.MAX_VALUE : 1;
    }

    /** Reads the first shards that have keys for the reader. */
    void begin() {
        reads.onTask(reading.caller, reader, this::openShards);
    }

    /** Runs on a task, and returns the next step. */
    private Runnable openShards() {
        Retries retries = new Retries(reads, reading.terms);
        while (true) {
            retries.requireTime();
            Caller checked = reading.caller.current();
            List<List<KeyRange>> all = reads.cut(KeyScanRead.readable(checked, within, after));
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
                    KeyScanRead pass = new KeyScanRead(
                            reading,
                            reader,
                            opened.ranges(),
                            () -> opened,
                            opened::close,
                            taken.size() < all.size() ? this::widen : reader::end);
                    return () -> opened.pool().run(checked.tenant(), reader, () -> step(pass));
                }
            } catch (StoreException | ServiceException e) {
                retries.pauseOrThrow(e);
            }
        }
    }

    private Runnable widen() {
        width *= 2;
        reader.restart();
        return this::begin;
    }

    private @Nullable Runnable step(KeyScanRead pass) {
        try {
            return pass.run();
        } catch (StoreException | ServiceException e) {
            ServiceException failure = ServiceException.ofRead(e);
            Descriptor moved = failure.moved();
            if (moved != null) {
                reads.shards.learn(moved);
            } else if (!failure.concernsReplica()) {
                throw failure;
            }
            reader.restart();
            return this::begin;
        }
    }
}
