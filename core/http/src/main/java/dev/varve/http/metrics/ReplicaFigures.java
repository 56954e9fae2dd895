package dev.varve.http.metrics;

import dev.varve.replication.members.ClusterView;
import dev.varve.replication.node.Replica;
import dev.varve.sequencer.SequencerStats;
import dev.varve.storage.Health;
import dev.varve.storage.KeyCacheStats;
import dev.varve.storage.ScrubStatus;
import dev.varve.storage.Store;
import dev.varve.storage.StoreStats;
import dev.varve.storage.io.WriteStalls;

/**
 * The counters and sizes of one replica, at one moment.
 *
 * @param shard 0 for the root, and without shards
 * @param retired true if a merge has retired its shard
 * @param stalls goes on counting after that moment
 */
record ReplicaFigures(
        int shard,
        boolean retired,
        boolean takesWrites,
        StoreStats store,
        long replicaDelayNanos,
        WriteStalls stalls,
        KeyCacheStats keys,
        ScrubStatus scrub,
        SequencerStats sequencer,
        ClusterView.CatchUp catchUp) {

    /** May wait for the disk. */
    static ReplicaFigures of(Replica replica) {
        Store store = replica.store();
        return new ReplicaFigures(
                store.state().shard(),
                replica.isRetired(),
                store.health().state() == Health.State.OK,
                store.stats(),
                replica.replicaDelayNanos(),
                store.state().log().stalls(),
                store.reader().keyCache(),
                store.scrubStatus(),
                replica.sequencerStats(),
                replica.catchUp());
    }
}
