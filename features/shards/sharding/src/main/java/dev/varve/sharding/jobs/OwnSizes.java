package dev.varve.sharding.jobs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.KeyRange;
import dev.varve.storage.engine.KeySample;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Estimates the size of the own keys of the shards that this node leads. The figures of a store cannot tell: they
 * include the retained log, and for some time after a split the keys of the other shard. So this class samples the
 * index, in the background. Thread-safe.
 *
 * <p>The estimate is at most the store's live bytes, which count tables as compressed. So a shard of small values that
 * compress well is reported smaller than {@code varve du} shows.
 */
final class OwnSizes {

    private static final Logger logger = LoggerFactory.getLogger(OwnSizes.class);

    /** About so many blocks of a shard are read. */
    private static final int BLOCKS = 256;

    /** About the space that an entry takes beside its key and value. */
    private static final int ENTRY_BYTES = 32;

    /** A shard is measured again when its store has changed by this fraction (1/32), or after a minute. */
    private static final int CHANGE_PARTS = 32;

    private static final long AGE_NANOS_MAX = TimeUnit.MINUTES.toNanos(1);

    /** Deletes hardly change a store at first. So a quick sample is repeated after so many times its duration. */
    private static final int AGE_FACTOR = 500;

    /** A pause between two passes is at least so many times as long as a pass. */
    private static final int PAUSE_FACTOR = 20;

    private final ShardHost host;
    private final Ticker ticker;

    @GuardedBy("this")
    private final Map<Integer, Measured> sizes = new HashMap<>();

    @GuardedBy("this")
    private CompletableFuture<?> pass = CompletableFuture.completedFuture(null);

    @GuardedBy("this")
    private long dueNanos;

    /**
     * @param oldNanos from when on any write makes the next sample due
     * @param ownBytes negative if the sample has failed
     */
    private record Measured(long version, long appliedIndex, long liveBytes, long oldNanos, long ownBytes) {}

    OwnSizes(ShardHost host, Ticker ticker) {
        this.host = host;
        this.ticker = ticker;
        this.dueNanos = ticker.nanos();
    }

    /** Returns the known sizes by the ids of the shards, and begins to measure those that are missing or old. */
    synchronized Map<Integer, Long> of(Collection<NodeReport.Replica> replicas, Catalogue.Balancing settings) {
        Map<Integer, NodeReport.Replica> led = replicas.stream()
                .filter(replica -> replica.leads() && replica.report().shard() != Descriptor.ROOT)
                .filter(replica ->
                        replica.descriptor() == null || !replica.descriptor().isRetired())
                .collect(Collectors.toMap(replica -> replica.report().shard(), replica -> replica));
        sizes.entrySet().removeIf(known -> {
            NodeReport.Replica replica = led.get(known.getKey());
            Descriptor descriptor = replica == null ? null : replica.descriptor();
            return descriptor == null || descriptor.version() != known.getValue().version;
        });
        List<NodeReport.Replica> due = led.values().stream().filter(this::isDue).toList();
        if (pass.isDone() && !due.isEmpty()) {
            long pauseNanos = BalancerRun.interval(settings).toNanos();
            pass = host.peers().tasks().startOnDisk(() -> {
                measure(due, pauseNanos);
                return true;
            });
        }
        return sizes.entrySet().stream()
                .collect(Collectors.toMap(Map.Entry::getKey, known -> known.getValue().ownBytes));
    }

    private synchronized boolean isDue(NodeReport.Replica replica) {
        Measured last = sizes.get(replica.report().shard());
        long now = ticker.nanos();
        return last == null
                || (now - dueNanos >= 0
                        && (last.ownBytes < 0
                                || last.appliedIndex != replica.report().appliedIndex())
                        && (Math.abs(replica.report().liveBytes() - last.liveBytes)
                                        > Math.abs(last.ownBytes) / CHANGE_PARTS
                                || now - last.oldNanos >= 0));
    }

    private void measure(List<NodeReport.Replica> due, long pauseNanos) {
        long begun = ticker.nanos();
        for (NodeReport.Replica reported : due) {
            int shard = reported.report().shard();
            ShardReplica replica = host.replica(shard);
            Descriptor descriptor = reported.descriptor();
            if (replica != null && descriptor != null) {
                long liveBytes = reported.report().liveBytes();
                long startNanos = ticker.nanos();
                long ownBytes =
                        Math.min(liveBytes, sample(replica.store().state(), shard, descriptor.range(), liveBytes));
                long ageNanos = Math.min(AGE_NANOS_MAX, AGE_FACTOR * (ticker.nanos() - startNanos));
                synchronized (this) {
                    sizes.put(
                            shard,
                            new Measured(
                                    descriptor.version(),
                                    reported.report().appliedIndex(),
                                    liveBytes,
                                    startNanos + ageNanos,
                                    ownBytes));
                }
            }
        }
        long now = ticker.nanos();
        synchronized (this) {
            if (now - dueNanos >= 0) { // A pass for new shards does not delay the others.
                dueNanos = now + Math.max(pauseNanos, PAUSE_FACTOR * (now - begun));
            }
        }
    }

    /** Returns the bytes of the keys and values in a range, before compression; -1 if they cannot be read. */
    static long sample(StateMachine state, int shard, KeyRange range, long liveBytes) {
        Sum sum = new Sum(new KeySample.Gap(Integer.MAX_VALUE, liveBytes / BLOCKS, null));
        try {
            SplitKey.visit(state, range, sum);
            return sum.bytes;
        } catch (IOException | RuntimeException e) { // The store is damaged, or has been closed.
            logger.debug("cannot measure the keys of shard {}", shard, e);
            return -1;
        }
    }

    private static final class Sum implements KeySample.Visitor {
        private final KeySample.Gap gap;
        private long bytes;

        Sum(KeySample.Gap gap) {
            this.gap = gap;
        }

        @Override
        public KeySample.Gap gap() {
            return gap;
        }

        @Override
        public void key(byte[] key, long size, int weight) {
            bytes += (size + ENTRY_BYTES) * weight;
        }

        @Override
        public void row(byte[] key, long size, int weight) {
            key(key, size, weight);
        }
    }
}
