package dev.varve.sharding.balance;

import dev.varve.sharding.balance.ModelCluster.Node;
import dev.varve.sharding.balance.ModelCluster.Shard;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The promises of the documents about the balancer, written without its code. For the steps of one plan. */
final class Limits {

    /** Nodes report whole requests. So the balancer may or may not act on a rate that is this near to a threshold. */
    private static final double ROUNDING = 0.1;

    /** The same for a threshold that depends on the rates of all shards. */
    private static final double TOTAL_ROUNDING = 1;

    private final ModelCluster cluster;
    private final long splitBytes;
    private final int lastId;
    private final Set<Integer> groups = new HashSet<>();

    Limits(ModelCluster cluster) {
        this.cluster = cluster;
        this.lastId = cluster.shards.isEmpty() ? 0 : cluster.shards.getLast().id;
        this.splitBytes = cluster.nodes.values().stream()
                .filter(Node::isUsable)
                .mapToLong(node -> node.diskBytes / 8)
                .reduce(cluster.settings.maxShardBytes(), Math::min);
    }

    private void require(boolean holds, String promise, Object subject) {
        if (!holds) {
            String shard = subject instanceof Plan.Step step && step.shard() != 0 ? ", " + cluster.shard(step) : "";
            throw new AssertionError("broken: " + promise + ", at " + cluster.now + " s: " + subject + shard + "\n"
                    + cluster.nodes.values() + "\n" + cluster.plan);
        }
    }

    /** Checks a step before it begins. */
    void check(Plan.Step step) {
        require(groups.add(step.shard()), "a group has one step", step);
        require(
                step.shard() == 0 || (cluster.shard(step).copy == null && cluster.shard(step).leader != null),
                "the shard is idle",
                step);
        require(step.rule() != Rule.REPLACE || !hasTooManySilent(), "at most a third is silent", step);
        require(
                step.shard() == 0
                        || !cluster.shard(step).isRetired()
                        || step.rule().compareTo(Rule.DRAIN) <= 0,
                "a retired shard is only repaired and drained",
                step);
        switch (step) {
            case Plan.Merge merge -> check(merge, cluster.shard(step), cluster.shard(merge.source()));
            case Plan.Move move -> check(move, cluster.shard(step));
            case Plan.Split split -> {
                Shard shard = cluster.shard(step);
                require(
                        split.rule() == Rule.LOAD
                                ? isHot(shard, TOTAL_ROUNDING)
                                        && shard.voters.stream().allMatch(node -> node.held < node.replicaLimit / 2)
                                : shard.bytes() > splitBytes && !shard.keyless,
                        "only a large shard is split, or one whose load a split divides",
                        step);
                for (Node node : shard.voters) {
                    require(node.answers() && node.held < node.splitLimit(), "the nodes have a place", step);
                    require(node.fullness(split.childBytes()) < 1, "the nodes have room", step);
                }
            }
            case Plan.Lead lead -> {
                List<Node> voters = lead.shard() == 0 ? cluster.voters() : cluster.shard(step).voters;
                Node to = cluster.node(lead.to());
                require(to.isUsable() && voters.contains(to), "a running voter leads", step);
                require(
                        lead.rule() == Rule.DRAIN
                                ? cluster.node(lead.from()).draining
                                : (!lead.reason().isEmpty() || leads(cluster.node(lead.from())) >= leads(to) + 2)
                                        && cluster.now - cluster.shard(step).transferred >= ModelCluster.REST,
                        "a transfer has a reason",
                        step);
            }
            case Plan.Vote vote -> {
                Node node = cluster.node(vote.node());
                List<Node> after = changed(cluster.voters(), vote.votes() ? null : node, vote.votes() ? node : null);
                require(node.votes != vote.votes() && !node.name.equals(cluster.rootLeader), "a vote changes", step);
                require(
                        vote.votes() ? node.isUsable() && after.size() <= 5 : after.size() >= 3,
                        "3 to 5 nodes vote",
                        step);
                require(hasMajority(after), "the root keeps its majority", step);
            }
        }
    }

    /** Checks a plan whose steps have begun. */
    void checkOrder() {
        for (Plan.Step step : cluster.plan.steps()) {
            if (step instanceof Plan.Merge
                    || (step instanceof Plan.Move && cluster.shard(step).isRetired())) {
                require(
                        cluster.shards.stream().noneMatch(this::awaitsRepair),
                        "shards with keys are repaired first",
                        step);
            }
        }
    }

    private boolean awaitsRepair(Shard shard) {
        return isDamaged(shard)
                && shard.copy == null
                && !shard.merges()
                && !groups.contains(shard.id)
                && shard.id <= lastId
                && cluster.nodes.values().stream().anyMatch(to -> mayTake(to, shard, null, 0.8));
    }

    /** Returns whether a shard with keys is due for a new replica. */
    private boolean isDamaged(Shard shard) {
        return !shard.isRetired()
                && shard.leader != null
                && shard.running() < cluster.replicas
                && (shard.voters.size() < cluster.replicas
                        || shard.voters.stream()
                                .anyMatch(node ->
                                        (node.isLost() && !hasTooManySilent()) || (node.draining && !node.answers())));
    }

    private List<Shard> retiredOn(Node node) {
        return cluster.shards.stream()
                .filter(shard -> shard.isRetired() && shard.voters.contains(node))
                .toList();
    }

    /** A merge of this plan gives its places only to the repairs of the next one. */
    private long retiredBeforePlan(Node node) {
        return retiredOn(node).stream()
                .filter(shard -> !shard.merges() || !groups.contains(shard.id))
                .count();
    }

    /** Growth may wait for a retired shard without an obstacle. The list of shards says why that one stays. */
    private boolean awaitsDeletion(Shard shard) {
        return shard.voters.stream().anyMatch(node -> !retiredOn(node).isEmpty());
    }

    private void check(Plan.Merge merge, Shard target, Shard source) {
        require(groups.add(source.id) && source.copy == null, "the source is idle", merge);
        require(
                isSmallAndIdle(target, source, ROUNDING) || isSmallAndIdle(source, target, ROUNDING),
                "only small, idle neighbours without a pin are merged",
                merge);
        require(target.bytes() >= source.bytes(), "the larger shard copies", merge);
        require(target.voters.stream().allMatch(node -> node.held < node.replicaLimit), "it has a place", merge);
        require(
                target.voters.stream()
                        .allMatch(node -> node.held <= node.splitLimit()
                                || retiredOn(node).isEmpty()),
                "merges borrow one place for repairs at a time",
                merge);
        for (Shard other : cluster.shards) {
            require(
                    !other.merges()
                            || other.leader == null
                            || other.voters.stream()
                                    .noneMatch(node -> target.voters.contains(node) || source.voters.contains(node)),
                    "a node takes part in one merge",
                    merge);
        }
    }

    private boolean isSmallAndIdle(Shard lower, Shard upper, double slack) {
        return upper.equals(lower.next)
                && !lower.pinned
                && lower.bytes() + upper.bytes() < splitBytes / 4
                && lower.rate + upper.rate < 250 + slack;
    }

    private boolean isHot(Shard shard, double slack) {
        double total = cluster.shards.stream().mapToDouble(each -> each.rate).sum();
        long nodes = cluster.nodes.values().stream().filter(Node::answers).count();
        return shard.pattern == ModelCluster.Pattern.EVEN
                && shard.rate > 1000
                && shard.rate + slack >= Math.min(total / 2, 2 * total / nodes);
    }

    private double ledRate(Node node) {
        return cluster.shards.stream()
                .filter(shard -> node.equals(shard.leader))
                .mapToDouble(shard -> shard.rate)
                .sum();
    }

    /** Returns the load above which a leader is relieved. */
    private double overload() {
        double total =
                cluster.nodes.values().stream().mapToDouble(this::ledRate).sum();
        long nodes = cluster.nodes.values().stream().filter(Node::isUsable).count();
        return Math.max(1000, 1.25 * total / nodes);
    }

    private void check(Plan.Move move, Shard shard) {
        Node from = move.from() == null ? null : cluster.node(move.from());
        Node to = move.to() == null ? null : cluster.node(move.to());
        List<Node> after = changed(shard.voters, from, to);
        require(from == null || shard.voters.contains(from), "the source has a replica", move);
        require(hasMajority(after), "the shard keeps its majority", move);
        require(
                Math.abs(after.size() - cluster.replicas) <= Math.abs(shard.voters.size() - cluster.replicas),
                "the number of replicas gets no worse",
                move);
        if (to != null) {
            require(mayTake(to, shard, from, 0.8), "the target may take the replica", move);
            for (Shard other : cluster.shards) {
                require(
                        other.copy == null
                                || other.leader == null
                                || (!to.equals(other.copy.to()) && !other.leader.equals(shard.leader)),
                        "a node sends one move, and receives one",
                        move);
            }
        }
        if (from == null || to == null) {
            return;
        }
        long bytes = shard.bytes();
        boolean hasReason = switch (move.rule()) {
            case REPLACE -> from.isLost();
            case DRAIN -> from.draining;
            case ZONES -> pairs(after) < pairs(shard.voters);
            case SIZE -> bytes > splitBytes && from.held >= from.splitLimit();
            case SPACE -> fullness(from, 0) > 0.7 && fullness(from, -bytes) >= fullness(to, bytes);
            case SPREAD -> replicas(from) >= replicas(to) + 2 && to.fullness(bytes) <= 0.6;
            case COUNT, KEEP, MERGE, LOAD, LEADERS -> false;
        };
        require(hasReason, "a move has the reason of its rule", move);
        require(
                move.rule() == Rule.REPLACE
                        || move.rule() == Rule.DRAIN
                        || (!shard.rests(from) && shard.running() == shard.voters.size()),
                "only an urgent move takes a resting replica, or one of a damaged shard",
                move);
    }

    /** Checks a cluster that has had no step for the time of a rest. What is still wrong must be beyond help. */
    void checkStable() {
        for (Shard shard : cluster.shards) {
            if (shard.isRetired()) {
                continue;
            }
            for (Node to : cluster.nodes.values()) {
                require(
                        !isDamaged(shard)
                                || !to.isUsable()
                                || shard.voters.contains(to)
                                || retiredOn(to).stream().noneMatch(Shard::mayBeDeleted),
                        "retired shards give way to a repair",
                        shard);
            }
            List<Node> voters = shard.voters;
            boolean isWhole = shard.running() == voters.size();
            require(voters.size() <= cluster.replicas || !isWhole, "no replica is surplus", shard);
            if (voters.size() < cluster.replicas && shard.leader != null) {
                requireNoMove(Rule.COUNT, shard, null);
            }
            if (shard.bytes() > splitBytes && isWhole && !awaitsDeletion(shard)) {
                requireObstacle(Rule.SIZE, shard);
            }
            if (isHot(shard, -TOTAL_ROUNDING) && isWhole && !awaitsDeletion(shard)) {
                requireObstacle(Rule.LOAD, shard);
            }
            Shard next = shard.next;
            if (next != null
                    && !awaitsDeletion(shard)
                    && !awaitsDeletion(next)
                    && isSmallAndIdle(shard, next, -ROUNDING)
                    && voters.stream().allMatch(Node::isUsable)
                    && next.voters.stream().allMatch(Node::isUsable)) {
                requireObstacle(Rule.MERGE, shard);
            }
            for (Node from : voters) {
                if (from.isLost() && (hasTooManySilent() || shard.leader == null)) {
                    requireObstacle(Rule.REPLACE, shard);
                } else if (from.isLost()) {
                    requireNoMove(Rule.REPLACE, shard, from);
                }
                if (from.draining && shard.leader != null) {
                    requireNoMove(Rule.DRAIN, shard, from);
                } else if (isWhole) {
                    checkStable(shard, from);
                }
            }
        }
        List<Node> voters = cluster.voters();
        require(
                voters.size() >= 5 || cluster.nodes.values().stream().noneMatch(node -> node.isUsable() && !node.votes),
                "five nodes vote",
                voters);
        require(
                voters.size() <= 3 || hasTooManySilent() || voters.stream().allMatch(Node::isUsable),
                "only usable nodes vote",
                voters);
    }

    private void checkStable(Shard shard, Node from) {
        long bytes = shard.bytes();
        for (Node to : cluster.nodes.values()) {
            boolean improvesZones = pairs(changed(shard.voters, from, to)) < pairs(shard.voters);
            require(
                    !improvesZones || shard.voters.size() != cluster.replicas || !mayTake(to, shard, from, 0.8),
                    "the zones differ, for " + to,
                    shard);
            require(
                    replicas(from) < replicas(to) + 2
                            || to.held + 1 >= to.splitLimit()
                            || !mayTake(to, shard, from, 0.6),
                    "the replicas are spread, for " + to,
                    shard);
            require(
                    from.fullness(0) <= 0.7
                            || from.fullness(0) < to.fullness(0) + 0.05
                            || bytes < splitBytes / 1024
                            || from.fullness(-bytes) < to.fullness(bytes)
                            || !mayTake(to, shard, from, 0.8),
                    "a full disk is relieved, by " + to,
                    shard);
            if (from.equals(shard.leader) && shard.voters.contains(to) && !to.draining && to.fullness(0) <= 0.8) {
                require(
                        leads(from) < leads(to) + 2 || ledRate(to) + shard.rate + 1 > overload(),
                        "the leaders are spread, for " + to,
                        shard);
                require(
                        ledRate(from) - 1 <= overload()
                                || shard.rate - 1 < ledRate(from) / 50
                                || 2 * shard.rate + 1 > ledRate(from) - ledRate(to),
                        "an overloaded leader is relieved, by " + to,
                        shard);
            }
        }
    }

    private void requireNoMove(Rule rule, Shard shard, @Nullable Node from) {
        require(
                cluster.nodes.values().stream().noneMatch(to -> mayTake(to, shard, from, 0.8)),
                rule + " does what it can",
                shard);
        requireObstacle(rule, shard);
    }

    private void requireObstacle(Rule rule, Shard shard) {
        List<Plan.Obstacle> obstacles = cluster.plan.obstacles();
        require(
                obstacles.size() == Draft.OBSTACLES_MAX || obstacles.stream().anyMatch(each -> each.rule() == rule),
                rule + " names its obstacle",
                shard);
    }

    private boolean mayTake(Node to, Shard shard, @Nullable Node from, double fullnessMax) {
        boolean isRepair = !shard.isRetired() && shard.running() < cluster.replicas;
        return to.isUsable()
                && !shard.voters.contains(to)
                && to.held - (isRepair ? retiredBeforePlan(to) : 0)
                        < (shard.isRetired() ? to.splitLimit() : to.replicaLimit)
                && to.fullness(shard.bytes()) <= fullnessMax
                && (from == null || !from.answers() || pairs(changed(shard.voters, from, to)) <= pairs(shard.voters));
    }

    private boolean hasTooManySilent() {
        List<Node> counted = cluster.nodes.values().stream()
                .filter(node -> node.held > 0 || !node.isLost())
                .toList();
        return counted.stream().filter(node -> !node.answers()).count() > counted.size() / 3;
    }

    private List<Shard> leaving(Node node) {
        return cluster.shards.stream()
                .filter(shard -> shard.copy != null && shard.leader != null && node.equals(shard.copy.from()))
                .toList();
    }

    private int replicas(Node node) {
        long retired = cluster.shards.stream()
                .filter(shard -> shard.isRetired()
                        && (shard.voters.contains(node) || (shard.copy != null && node.equals(shard.copy.to()))))
                .count();
        return node.held
                - (int) (retired
                        + leaving(node).stream()
                                .filter(shard -> !shard.isRetired())
                                .count());
    }

    private double fullness(Node node, long moreBytes) {
        return node.fullness(
                moreBytes - leaving(node).stream().mapToLong(Shard::bytes).sum());
    }

    private long leads(Node node) {
        return cluster.shards.stream()
                .filter(shard -> node.equals(shard.leader) && !shard.isRetired())
                .count();
    }

    private static boolean hasMajority(List<Node> voters) {
        return voters.stream().filter(Node::answers).count() > voters.size() / 2;
    }

    private static List<Node> changed(List<Node> voters, @Nullable Node from, @Nullable Node to) {
        List<Node> after = new ArrayList<>(voters);
        after.remove(from);
        if (to != null) {
            after.add(to);
        }
        return after;
    }

    /** Returns how many pairs of some nodes share a zone. */
    static int pairs(List<Node> nodes) {
        int pairs = 0;
        for (int i = 0; i < nodes.size(); i++) {
            for (int k = 0; k < i; k++) {
                pairs += !nodes.get(i).zone.isEmpty() && nodes.get(i).zone.equals(nodes.get(k).zone) ? 1 : 0;
            }
        }
        return pairs;
    }
}
