package dev.varve.sharding.balance;

import dev.varve.sharding.balance.ClusterPicture.Capacity;
import dev.varve.sharding.catalogue.Catalogue.Balancing;
import dev.varve.storage.KeyRange;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A cluster of numbers, which carries out the plans of the balancer. Its time is in seconds. A move copies 32 MiB a
 * second, and so does a merge. A split frees its space at once. The real {@link Observer} gets the load, with one
 * period for each plan. {@link Limits} checks each step.
 */
final class ModelCluster {

    static final long GIB = 1L << 30;
    static final long REST = Balancing.DEFAULT.rest().toSeconds();
    static final long REPLACE_AFTER = Balancing.DEFAULT.replaceAfter().toSeconds();

    private static final long BYTES_PER_SECOND = 32 << 20;
    private static final long PLAN_SECONDS = 5;

    final int replicas;
    final Map<String, Node> nodes = new LinkedHashMap<>();
    final List<Shard> shards = new ArrayList<>();
    final Map<Rule, Long> movedBytes = new HashMap<>();
    Balancing settings = Balancing.DEFAULT;
    Plan plan = new Plan(List.of(), List.of());
    String rootLeader = "";
    long now;
    long moves;

    /** The bytes for each unit of the range of evenly spread keys. */
    double density = 1;

    /** The bytes of all ascending keys so far, and of those that have expired. */
    double ascendedBytes;

    double expiredBytes;

    Observer observer = new Observer(Observer.BUSY_RATE);
    Trends trends = Trends.NONE;
    final Map<Rule, Integer> stepCounts = new HashMap<>();

    private final Map<Integer, Shard> byId = new HashMap<>();
    private final SplittableRandom random = new SplittableRandom(1);
    private int named;

    /** Where the requests of a shard go. */
    enum Pattern {
        EVEN,
        ASCENDING,
        ONE_KEY,
        SEVERAL_KEYS
    }

    final class Node {
        final String name = "n" + ++named;
        final String zone;
        final long diskBytes;
        int replicaLimit = 64;
        long silentSince = -1;
        boolean draining;
        boolean votes;

        /** These figures include the running moves to the node, and are set by {@link #measure}. */
        int held;

        long usedBytes;
        long incomingBytes;

        Node(String zone, long diskBytes) {
            this.zone = zone;
            this.diskBytes = diskBytes;
        }

        boolean answers() {
            return silentSince < 0;
        }

        boolean isUsable() {
            return answers() && !draining;
        }

        boolean isLost() {
            return !answers() && now - silentSince >= REPLACE_AFTER;
        }

        int splitLimit() {
            return replicaLimit * 3 / 4;
        }

        /** Data may outgrow a disk here. The balancer sees such a disk as full, and so does this. */
        double fullness(long moreBytes) {
            return (double) (Math.min(usedBytes, diskBytes) + incomingBytes + moreBytes) / diskBytes;
        }

        @Override
        public String toString() {
            return "%s (%s, %d of %d, %.3f%s%s%s)"
                    .formatted(
                            name,
                            zone,
                            held,
                            replicaLimit,
                            fullness(0),
                            answers() ? "" : ", silent",
                            draining ? ", drained" : "",
                            votes ? ", votes" : "");
        }
    }

    /** The keys from {@code low} to {@code high}. For ascending keys these count the bytes that were written before. */
    final class Shard {
        final int id = byId.size() + 1;
        final List<Node> voters;
        final boolean ascends;
        final double low;
        final Map<Node, Long> arrived = new HashMap<>();
        double high;
        long transferred = -REST;
        boolean keyless;

        /** True if the boundary at its end is pinned. */
        boolean pinned;

        /** The keys that requests name, as numbers. */
        long firstKey;

        long endKey = 1L << 50;
        double rate;
        Pattern pattern = Pattern.EVEN;

        /** The bytes that it keeps once it is retired; negative before. */
        long retiredBytes = -1;

        /** The shards that have its keys, once it is retired. */
        final Set<Shard> heirs = new HashSet<>();

        /** True if it is retired, and a backup keeps it for ever. */
        boolean backedUp;

        /** True if it was seen retired on a node beyond the limit for splits. */
        boolean crowds;

        /** The end of its last merge. */
        long mergedAt = -1;

        /** The shard that follows it. */
        @Nullable
        Shard next;

        @Nullable
        Node leader;

        @Nullable
        Copy copy;

        Shard(List<Node> voters, boolean ascends, double low, double high) {
            this.voters = new ArrayList<>(voters);
            this.ascends = ascends;
            this.low = low;
            this.high = high;
            this.leader = voters.getFirst();
        }

        boolean isRetired() {
            return retiredBytes >= 0;
        }

        boolean mayBeDeleted() {
            return isRetired() && !backedUp && leader != null && heirs.stream().allMatch(heir -> heir.leader != null);
        }

        boolean merges() {
            return now < mergedAt;
        }

        long bytes() {
            if (isRetired()) {
                return retiredBytes;
            }
            return (long)
                    (ascends
                            ? Math.max(0, Math.min(high, ascendedBytes) - Math.max(low, expiredBytes))
                            : (high - low) * density);
        }

        int running() {
            int running = 0;
            for (Node node : voters) {
                running += node.answers() ? 1 : 0;
            }
            return running;
        }

        boolean rests(Node node) {
            return now - arrived.getOrDefault(node, -REST) < REST;
        }

        @Override
        public String toString() {
            return "shard " + id + " of " + (bytes() >> 20) + " MiB on " + voters;
        }
    }

    record Copy(@Nullable Node from, Node to, long end) {}

    ModelCluster(int replicas) {
        this.replicas = replicas;
    }

    Node addNode(String zone, long diskBytes) {
        Node node = new Node(zone, diskBytes);
        node.votes = voters().size() < 5;
        nodes.put(node.name, node);
        return node;
    }

    Shard addShard(List<Node> voters, boolean ascends, double low, double high) {
        Shard shard = new Shard(voters, ascends, low, high);
        shards.add(shard);
        byId.put(shard.id, shard);
        return shard;
    }

    Node node(@Nullable String name) {
        return Objects.requireNonNull(nodes.get(name), name);
    }

    List<Node> voters() {
        return nodes.values().stream().filter(node -> node.votes).toList();
    }

    boolean isCopying() {
        return shards.stream()
                .anyMatch(shard -> shard.copy != null || (shard.isRetired() && now <= shard.mergedAt + REST));
    }

    /** Returns the time at which the next plan may differ, but no later than a limit. */
    long nextChange(long limit) {
        long next = plan.steps().isEmpty() ? limit : Math.min(limit, now + PLAN_SECONDS);
        for (Shard shard : shards) {
            next = shard.copy == null ? next : Math.min(next, Math.max(now + 1, shard.copy.end));
            next = shard.merges() ? Math.min(next, shard.mergedAt) : next;
        }
        for (Node node : nodes.values()) {
            next = node.answers() || node.isLost() ? next : Math.min(next, node.silentSince + REPLACE_AFTER);
        }
        return next;
    }

    /** Ends the moves that are due, makes a plan, and begins its steps. A root without a leader makes none. */
    void step() {
        shards.forEach(this::update);
        measure();
        List<Node> running = voters().stream().filter(Node::answers).toList();
        if (running.size() <= voters().size() / 2) {
            plan = new Plan(List.of(), List.of());
            return;
        } else if (running.stream().noneMatch(node -> node.name.equals(rootLeader))) {
            rootLeader = running.getFirst().name;
            observer = new Observer(Observer.BUSY_RATE);
        }
        deleteRetired();
        ClusterPicture picture = picture();
        trends = observe(picture);
        plan = Balancer.plan(picture, trends);
        Limits limits = new Limits(this);
        for (Plan.Step step : plan.steps()) {
            limits.check(step);
            begin(step);
            stepCounts.merge(step.rule(), 1, Integer::sum);
            measure();
        }
        limits.checkOrder();
    }

    /** Follows the rules of the jobs for retired shards. */
    private void deleteRetired() {
        List<Shard> retired = shards.stream()
                .filter(shard -> shard.isRetired() && !shard.merges())
                .toList();
        Set<Integer> inTheWay = retired.isEmpty() ? Set.of() : Places.inTheWay(picture());
        for (Shard shard : retired) {
            boolean givesWay = inTheWay.contains(shard.id);
            shard.crowds |= shard.voters.stream().anyMatch(node -> node.answers() && node.held > node.splitLimit());
            if (givesWay && shard.leader != null) {
                shard.copy = null;
            }
            if (shard.copy == null
                    && shard.mayBeDeleted()
                    && now >= shard.mergedAt + (givesWay || shard.crowds ? Places.SHORT_REST.toSeconds() : REST)
                    && (givesWay || shard.heirs.stream().allMatch(heir -> heir.running() >= replicas))) {
                shards.remove(shard);
            }
        }
        measure();
    }

    /** All clients use one node. */
    private Trends observe(ClusterPicture picture) {
        Map<Integer, KeyRange> ranges = new HashMap<>();
        List<LoadReport.Shard> loads = new ArrayList<>();
        List<Trends.Pair> pairs = new ArrayList<>();
        List<Integer> watched = observer.watched();
        for (Shard shard : shards) {
            if (shard.rate > 0) {
                long requests = Math.round(60 * shard.rate);
                ranges.put(shard.id, new KeyRange(key(shard.firstKey), key(shard.endKey)));
                loads.add(new LoadReport.Shard(
                        shard.id,
                        requests,
                        shard.pattern == Pattern.SEVERAL_KEYS ? requests / 3 : 0,
                        Stream.generate(() -> requested(shard))
                                .limit(watched.contains(shard.id) ? 128 : 0)
                                .toList()));
            }
            if (shard.next != null && !shard.pinned) {
                pairs.add(new Trends.Pair(shard.id, shard.next.id));
            }
        }
        List<LoadReport> reports = new ArrayList<>(List.of(new LoadReport(60_000, loads)));
        nodes.values().stream()
                .filter(Node::answers)
                .skip(1)
                .forEach(_ -> reports.add(new LoadReport(60_000, List.of())));
        observer.add(reports, ranges, List.of());
        return observer.trends(picture, pairs, List.of(), ranges, TimeUnit.SECONDS.toNanos(now));
    }

    private byte[] requested(Shard shard) {
        return key(
                switch (shard.pattern) {
                    case EVEN, SEVERAL_KEYS -> random.nextLong(shard.firstKey, shard.endKey);
                    case ASCENDING -> shard.firstKey + 1000 * now + random.nextInt(1000);
                    case ONE_KEY ->
                        random.nextInt(20) == 0
                                ? random.nextLong(shard.firstKey, shard.endKey)
                                : (shard.firstKey + shard.endKey) / 2;
                });
    }

    private static byte[] key(long number) {
        return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
    }

    private void update(Shard shard) {
        Copy copy = shard.copy;
        boolean hasMajority = shard.running() > shard.voters.size() / 2;
        if (copy != null && now >= copy.end) {
            shard.copy = null;
            if (copy.to.answers() && hasMajority) {
                shard.voters.remove(copy.from);
                shard.voters.add(copy.to);
                shard.arrived.put(copy.to, now);
            }
        }
        if (shard.running() <= shard.voters.size() / 2) {
            shard.leader = null;
        } else if (shard.leader == null || !shard.leader.answers() || !shard.voters.contains(shard.leader)) {
            shard.leader =
                    shard.voters.stream().filter(Node::answers).findFirst().orElseThrow();
        }
    }

    void measure() {
        for (Node node : nodes.values()) {
            node.held = 0;
            node.usedBytes = 0;
            node.incomingBytes = 0;
        }
        for (Shard shard : shards) {
            long bytes = shard.bytes();
            for (Node node : shard.voters) {
                node.held++;
                node.usedBytes += bytes;
            }
            if (shard.copy != null) {
                shard.copy.to.held++;
                shard.copy.to.incomingBytes += shard.leader == null ? 0 : bytes;
            }
        }
    }

    ClusterPicture picture() {
        return new ClusterPicture(
                settings,
                replicas,
                nodes.values().stream().map(this::picture).toList(),
                new ClusterPicture.Root(
                        rootLeader,
                        voters().stream().map(node -> node.name).toList(),
                        nodes.values().stream()
                                .filter(Node::answers)
                                .map(node -> node.name)
                                .collect(Collectors.toSet()),
                        false),
                shards.stream().map(this::picture).toList());
    }

    private ClusterPicture.Node picture(Node node) {
        long freeBytes = Math.max(0, node.diskBytes - node.usedBytes);
        return new ClusterPicture.Node(
                node.name,
                node.zone,
                node.answers() ? null : Duration.ofSeconds(now - node.silentSince),
                node.draining,
                node.held,
                node.answers()
                        ? new Capacity(node.diskBytes, freeBytes, freeBytes, node.replicaLimit, node.splitLimit())
                        : Capacity.UNKNOWN);
    }

    private ClusterPicture.Shard picture(Shard shard) {
        List<String> voters = new ArrayList<>();
        Set<String> running = new HashSet<>();
        for (Node node : shard.voters) { // A year has many millions of these.
            voters.add(node.name);
            if (node.answers()) {
                running.add(node.name);
            }
        }
        shard.arrived.keySet().removeIf(node -> !shard.rests(node));
        Copy copy = shard.copy;
        return new ClusterPicture.Shard(
                shard.id,
                voters,
                running,
                running,
                Set.of(),
                Set.of(),
                shard.leader == null ? null : shard.leader.name,
                shard.bytes(),
                shard.bytes(),
                copy == null
                        ? shard.merges() ? new ClusterPicture.Work(null, null, 0, true) : null
                        : new ClusterPicture.Work(
                                copy.from == null ? null : copy.from.name, copy.to.name, shard.bytes()),
                new ClusterPicture.Past(
                        shard.arrived.isEmpty()
                                ? Set.of()
                                : shard.arrived.keySet().stream()
                                        .map(node -> node.name)
                                        .collect(Collectors.toSet()),
                        Set.of(),
                        now - shard.transferred < REST,
                        shard.keyless),
                shard.isRetired());
    }

    private void begin(Plan.Step step) {
        switch (step) {
            case Plan.Vote vote -> node(vote.node()).votes = vote.votes();
            case Plan.Lead lead when lead.shard() == 0 -> rootLeader = lead.to();
            case Plan.Lead lead -> {
                shard(step).leader = node(lead.to());
                shard(step).transferred = now;
            }
            case Plan.Move move when move.to() == null -> shard(step).voters.remove(node(move.from()));
            case Plan.Move move -> {
                long bytes = shard(step).bytes();
                Node from = move.from() == null ? null : node(move.from());
                shard(step).copy = new Copy(from, node(move.to()), now + PLAN_SECONDS + bytes / BYTES_PER_SECOND);
                movedBytes.merge(move.rule(), bytes, Long::sum);
                moves++;
            }
            case Plan.Split split -> split(shard(step), split);
            case Plan.Merge merge -> merge(shard(step), shard(merge.source()));
        }
    }

    /** A key by size lies anywhere within a third of the wanted size, as the shortest key does. */
    private void split(Shard parent, Plan.Split split) {
        KeyRange keys = split.childKeys();
        double width = (double) (parent.endKey - parent.firstKey);
        double part = keys == null
                ? (2.0 / 3 + 2.0 / 3 * (byId.size() * 0.618_034 % 1)) / split.parts()
                : (parent.endKey - ByteBuffer.wrap(keys.start()).getLong()) / width;
        double childBytes = part * parent.bytes();
        double key =
                parent.ascends ? Math.min(parent.high, ascendedBytes) - childBytes : parent.high - childBytes / density;
        Shard child = addShard(parent.voters, parent.ascends, key, parent.high);
        shards.stream().filter(old -> old.heirs.contains(parent)).forEach(old -> old.heirs.add(child));
        child.leader = parent.leader;
        child.next = parent.next;
        child.pinned = parent.pinned;
        child.pattern = parent.pattern;
        child.endKey = parent.endKey;
        child.firstKey = parent.endKey - (long) (part * width);
        child.rate =
                parent.rate * (parent.pattern == Pattern.ASCENDING || parent.pattern == Pattern.ONE_KEY ? 1 : part);
        parent.high = key;
        parent.next = child;
        parent.pinned = false;
        parent.endKey = child.firstKey;
        parent.rate -= child.rate;
    }

    /** The merged shard takes over the files of the target. */
    void merge(Shard target, Shard source) {
        Shard lower = source.equals(target.next) ? target : source;
        Shard upper = source.equals(target.next) ? source : target;
        Shard merged = addShard(
                target.voters,
                target.ascends,
                lower.low,
                target.ascends ? upper.high : lower.high + upper.high - upper.low);
        merged.leader = target.leader;
        merged.next = upper.next;
        merged.pinned = upper.pinned;
        merged.rate = target.rate + source.rate;
        merged.mergedAt = now + PLAN_SECONDS + source.bytes() / BYTES_PER_SECOND;
        shards.stream().filter(shard -> lower.equals(shard.next)).forEach(shard -> shard.next = merged);
        source.retiredBytes = source.bytes();
        target.retiredBytes = 0;
        for (Shard retired : List.of(target, source)) {
            for (Shard old : shards) {
                if (old.heirs.remove(retired) || old.equals(retired)) {
                    old.heirs.add(merged);
                }
            }
            retired.next = null;
            retired.rate = 0;
            retired.mergedAt = merged.mergedAt;
        }
    }

    Shard shard(int id) {
        return Objects.requireNonNull(byId.get(id));
    }

    Shard shard(Plan.Step step) {
        return shard(step.shard());
    }
}
