package dev.varve.sharding.jobs;

import dev.varve.replication.node.NodeHost;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sharding.balance.ClusterPicture;
import dev.varve.sharding.balance.LoadReport;
import dev.varve.sharding.balance.Observer;
import dev.varve.sharding.balance.Trends;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects the {@link Trends} in one term of the root's leader. It asks each node for its load once in a period,
 * within a round of the jobs, and never waits. Not thread-safe.
 */
final class TrendWatch {

    private static final Logger logger = LoggerFactory.getLogger(TrendWatch.class);

    /** Lets tests lower the threshold of the load. */
    private static final String BUSY_RATE_PROPERTY = "varve.balancer.busy-requests";

    private static final long ANSWER_MILLIS = 10_000;

    private final Peers peers;
    private final Observer observer = new Observer(Integer.getInteger(BUSY_RATE_PROPERTY, Observer.BUSY_RATE));
    private final SplitPrefixes prefixes;

    private @Nullable CompletableFuture<Peers.Answers<LoadReport>> answers;
    private long askedNanos;
    private boolean hasLooked;

    TrendWatch(Peers peers) {
        this.peers = peers;
        this.prefixes = new SplitPrefixes((shard, keys) -> RangeSizes.measure(peers, List.of(shard), keys));
    }

    /** Must be called for each survey. Returns true if a period has ended. */
    boolean observe(Catalogue catalogue, Picture picture, long nanos) {
        CompletableFuture<Peers.Answers<LoadReport>> asked = answers;
        boolean hasEnded = asked != null && asked.isDone();
        if (asked != null && hasEnded) {
            answers = null;
            hasLooked = true;
            take(asked, catalogue);
        }
        long periodNanos = Observer.period(catalogue.balancing()).toNanos();
        if (answers == null && (!hasLooked || nanos - askedNanos >= periodNanos)) {
            ask(List.copyOf(picture.reports().keySet()));
            askedNanos = nanos;
        }
        return hasEnded;
    }

    private void take(CompletableFuture<Peers.Answers<LoadReport>> ended, Catalogue catalogue) {
        if (ended.isCompletedExceptionally() || !ended.resultNow().failures().isEmpty()) {
            logger.debug("a node has not reported its load");
            observer.missPeriod();
        } else {
            observer.add(List.copyOf(ended.resultNow().values().values()), ranges(catalogue), catalogue.keptPrefixes());
        }
    }

    private void ask(List<String> nodes) {
        List<Integer> watched = observer.watched();
        Deadline deadline = peers.in(ANSWER_MILLIS);
        answers = peers.tasks().start(() -> peers.all(nodes, NodeHost.NODE, LoadMeter.CALL, watched, deadline));
    }

    /** Returns false until the first question has ended. Its answers have the load since an earlier leader asked. */
    boolean hasLooked() {
        return hasLooked;
    }

    /** Must be called for each plan. */
    Trends trends(ClusterPicture cluster, Catalogue catalogue, long nanos) {
        return observer.trends(cluster, neighbours(catalogue), prefixes.find(catalogue), ranges(catalogue), nanos);
    }

    /** Returns the neighbours without a pin between them. */
    static List<Trends.Pair> neighbours(Catalogue catalogue) {
        List<Catalogue.Listed> shards = SplitPrefixes.inOrder(catalogue);
        List<Trends.Pair> pairs = new ArrayList<>();
        for (int i = 1; i < shards.size(); i++) {
            Descriptor lower = shards.get(i - 1).descriptor();
            Descriptor upper = shards.get(i).descriptor();
            if (Merge.areNeighbours(lower.range(), upper.range())
                    && !catalogue.isPinned(Descriptor.start(upper.range()))) {
                pairs.add(new Trends.Pair(lower.id(), upper.id()));
            }
        }
        return pairs;
    }

    private static Map<Integer, KeyRange> ranges(Catalogue catalogue) {
        return catalogue.listed().stream()
                .collect(Collectors.toMap(
                        Catalogue.Listed::id, shard -> shard.descriptor().range()));
    }
}
