package dev.varve.sharding.jobs;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds the outages of shards and the ends of drains in the surveys of one node. The root's leader reports them. While
 * the root has none, the node with the newest catalogue does. The node that reports an outage also reports its end, so
 * a lookout outlives the replicas of the root. Shards with the same fate share a report. Thread-safe.
 */
final class Lookout {

    /** An ordinary election is over within this time. */
    private static final long OUTAGE_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final String node;
    private final JobListener listener;

    /** Since when each shard has had no leader, on the ticker. */
    private final Map<Integer, Long> sinceNanos = new HashMap<>();

    private final Set<Integer> reported = new HashSet<>();

    /** The nodes whose drain was not complete at the last survey, or had not begun. */
    private Set<String> inUse = Set.of();

    private record Outage(long sinceNanos, String cause) {}

    Lookout(String node, JobListener listener) {
        this.node = node;
        this.listener = listener;
    }

    /** Returns whether the end of an outage has yet to be reported. */
    synchronized boolean awaitsEnd() {
        return !reported.isEmpty();
    }

    /** Called instead of {@link #look} while another node is in charge. */
    synchronized void rest() {
        sinceNanos.keySet().retainAll(reported);
        inUse = Set.of();
    }

    /**
     * Compares a survey with the earlier ones.
     *
     * @param caughtUp false until the node has caught up with a leader of the root. Its catalogue may be of any age
     */
    synchronized void look(Catalogue catalogue, Picture picture, boolean caughtUp, long nowNanos) {
        NodeReport.Replica root = picture.leader(Descriptor.ROOT);
        boolean inCharge = root == null ? caughtUp && hasNewestCatalogue(picture) : node.equals(root.node());
        ShardList list = ShardList.of(catalogue, picture);
        lookAtShards(list, inCharge, nowNanos);
        Set<String> before = inUse;
        inUse = list.nodes().stream()
                .filter(each -> !each.draining() || each.replicas() > 0 || each.votes())
                .map(ShardList.Node::name)
                .collect(Collectors.toSet());
        catalogue.drained().stream()
                .filter(each -> inCharge && before.contains(each) && !inUse.contains(each))
                .forEach(listener::drained);
    }

    /** Of several such nodes, the first by name counts. */
    private boolean hasNewestCatalogue(Picture picture) {
        return picture.replicas(Descriptor.ROOT).stream()
                .filter(NodeReport.Replica::runs)
                .min(Comparator.comparingLong(
                                (NodeReport.Replica each) -> -each.report().appliedIndex())
                        .thenComparing(NodeReport.Replica::node))
                .filter(newest -> newest.node().equals(node))
                .isPresent();
    }

    private void lookAtShards(ShardList list, boolean inCharge, long nowNanos) {
        Map<Outage, List<Integer>> begun = new LinkedHashMap<>();
        Map<Long, List<Integer>> ended = new LinkedHashMap<>();
        Set<Integer> present = list.shards().stream().map(ShardList.Shard::id).collect(Collectors.toSet());
        sinceNanos.keySet().retainAll(present); // A retired shard has no keys that could be out of service.
        reported.retainAll(present);
        for (ShardList.Shard shard : list.shards()) {
            if (shard.leader() == null) {
                long since = sinceNanos.computeIfAbsent(shard.id(), _ -> nowNanos);
                if (inCharge && nowNanos - since >= OUTAGE_NANOS && reported.add(shard.id())) {
                    begun.computeIfAbsent(new Outage(since, cause(shard)), _ -> new ArrayList<>())
                            .add(shard.id());
                }
            } else {
                Long since = sinceNanos.remove(shard.id());
                if (reported.remove(shard.id()) && since != null) {
                    ended.computeIfAbsent(since, _ -> new ArrayList<>()).add(shard.id());
                }
            }
        }
        begun.forEach((outage, shards) ->
                listener.leaderless(shards, Duration.ofNanos(nowNanos - outage.sinceNanos), outage.cause));
        ended.forEach((since, shards) -> listener.led(shards, Duration.ofNanos(nowNanos - since)));
    }

    private static String cause(ShardList.Shard shard) {
        String cause = Stream.of(
                        nodes(shard, ShardList.State.SILENT, "does not answer", "do not answer"),
                        nodes(shard, ShardList.State.MISSING, "runs without the data", "run without the data"),
                        nodes(
                                shard,
                                ShardList.State.FETCHING,
                                "has yet to fetch the data",
                                "have yet to fetch the data"),
                        nodes(shard, ShardList.State.OPENING, "opens its replica", "open their replicas"),
                        nodes(shard, ShardList.State.FAILED, "has a failed replica", "have failed replicas"))
                .filter(words -> !words.isEmpty())
                .collect(Collectors.joining(", and "));
        return cause.isEmpty() ? "no election succeeds, although all replicas run" : cause;
    }

    private static String nodes(ShardList.Shard shard, ShardList.State state, String ofOne, String ofSeveral) {
        List<String> nodes = shard.replicas().stream()
                .filter(replica -> replica.state() == state)
                .map(ShardList.Replica::node)
                .toList();
        return nodes.isEmpty() ? "" : String.join(" and ", nodes) + " " + (nodes.size() == 1 ? ofOne : ofSeveral);
    }
}
