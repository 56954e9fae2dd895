package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.SimulatedCluster.DATA;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.engine.StagedStore;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Collection;
import java.util.Random;

/** Changes the disks of a {@link SimulatedCluster}. */
final class Disasters {

    private Disasters() {}

    private static Environment environment(SimulatedCluster cluster, String node) {
        return new Environment(cluster.disk(node), Ticker.system(), InstantSource.system(), new Random());
    }

    /** Deletes the replicas of a shard on some stopped nodes. */
    static void destroy(SimulatedCluster cluster, int shard, Collection<String> nodes) throws IOException {
        for (String node : nodes) {
            new ShardDirectories(environment(cluster, node), DATA).delete(shard);
        }
    }

    /** Stages a store with one write, as a restore would. */
    static void stage(SimulatedCluster cluster, String node, Descriptor shard, long incarnation, FrameEncoder write)
            throws IOException {
        Environment environment = environment(cluster, node);
        StagedDirectories staged = new StagedDirectories(environment, DATA);
        long now = environment.wallMicros();
        try (StagedStore archive = StagedStore.empty(staged, shard.id(), environment, now)) {
            archive.store().write(shard.addTo(ClusterLevel.row(ClusterLevel.MORE_REDIS)));
            archive.store().write(write.behind(new RevisionFrame(now, RevisionFrame.SETTLES_NOTHING)));
            archive.store().stage(staged, shard.id(), incarnation);
        }
    }
}
