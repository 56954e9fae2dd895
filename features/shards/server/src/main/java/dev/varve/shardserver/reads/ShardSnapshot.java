package dev.varve.shardserver.reads;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.Replica;
import dev.varve.service.counts.KeyCount;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoredKeys;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of a shard that has some ranges. A later split or trim does not change it.
 *
 * @param keys may be read only within the ranges. Keys that have expired are absent
 * @param local null if another node has the snapshot
 * @param count the number of its keys, if it was opened to {@linkplain Use#COUNT count} them on this node
 * @param revision the snapshot has all writes of the ranges up to this commit revision
 * @param metPrepared whether a prepared row may have had a key of the ranges
 * @param lag by how many log entries the replica was behind the leader; -1 if that is unknown
 * @param openedMicros the time of the shard when the ticker of this node showed {@code openedNanos}
 */
record ShardSnapshot(
        List<KeyRange> ranges,
        StoredKeys keys,
        @Nullable Local local,
        Runnable release,
        @Nullable CompletableFuture<KeyCount> count,
        long revision,
        boolean metPrepared,
        long lag,
        long openedMicros,
        long openedNanos) {

    /** What a snapshot is opened for. */
    enum Use {
        READ,
        /** A read that first waits for the rows that are prepared by then. Only nodes of 0.6.0 ask for it. */
        SCAN,
        /** The replica counts the keys of that moment, which needs level 10. */
        COUNT
    }

    /**
     * A snapshot of a replica on this node.
     *
     * @param givenMicros the time by which it judges deadlines; 0 for the logged one
     */
    record Local(Replica replica, Snapshot snapshot, StoredKeys keys, long givenMicros) {

        Local(Replica replica, Snapshot snapshot, long givenMicros) {
            this(replica, snapshot, replica.keys(snapshot), givenMicros);
        }

        /** Returns the time up to which deadlines have passed. May read the disk. */
        long passedMicros() {
            return givenMicros != 0 ? givenMicros : replica.overdue().passedMicros(snapshot.revision());
        }
    }

    /** Returns the time of the shard, by which its keys expire. */
    long timeMicros(long nowNanos) {
        return openedMicros + TimeUnit.NANOSECONDS.toMicros(nowNanos - openedNanos);
    }

    /** Writes the result for the node that has asked for the snapshot. */
    void write(BodyWriter out, long lease, long nowNanos) {
        out.i64(lease).i64(revision).flag(metPrepared).i64(lag).i64(timeMicros(nowNanos));
    }

    /** Reads what follows the lease in such a result. */
    static ShardSnapshot read(BodyReader in, List<KeyRange> ranges, RemoteSnapshot remote, long nowNanos) {
        return new ShardSnapshot(
                ranges, remote, null, remote::release, null, in.i64(), in.flag(), in.i64(), in.i64(), nowNanos);
    }

    void close() {
        release.run();
    }
}
