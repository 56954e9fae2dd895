package dev.varve.sharding.balance;

import dev.varve.sharding.balance.ClusterPicture.Shard;
import dev.varve.sharding.balance.ClusterPicture.Work;
import dev.varve.sharding.balance.Plan.Cause;
import dev.varve.sharding.balance.Plan.Obstacle;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A plan that is being made, with the nodes as they will be after its steps. Not thread-safe. */
final class Draft {

    static final int OBSTACLES_MAX = 32;

    final ClusterPicture picture;
    final Trends trends;
    final long splitBytes;
    final List<Host> hosts;

    /** The nodes that answer, and are not being drained. */
    final List<Host> usable;

    /** True if the repair of a shard with keys waits for a busy node. No merge may then take its place. */
    boolean repairWaits;

    private final Map<String, Host> byName = new HashMap<>();
    private final Map<Integer, Shard> byId = new HashMap<>();
    private final Map<Integer, List<Host>> voters = new HashMap<>();
    private final Set<Integer> planned = new HashSet<>();
    private final List<Plan.Step> steps = new ArrayList<>();
    private final List<Obstacle> obstacles = new ArrayList<>();

    Draft(ClusterPicture picture, Trends trends) {
        this.picture = picture;
        this.trends = trends;
        this.splitBytes = picture.splitBytes();
        this.hosts = picture.nodes().stream()
                .map(node -> new Host(node, picture.settings().replaceAfter(), picture.replicas()))
                .toList();
        this.usable = hosts.stream().filter(Host::isUsable).toList();
        hosts.forEach(host -> byName.put(host.name, host));
        picture.shards().forEach(this::count);
    }

    private void count(Shard shard) {
        List<Host> own = hosts(shard.voters());
        byId.put(shard.id(), shard);
        voters.put(shard.id(), own);
        for (Host host : own) {
            host.shards.add(shard);
            host.leaving += shard.retires() ? 1 : 0;
            host.retiring += shard.retires() ? 1 : 0;
            host.rewrittenBytes += isUncollected(shard) ? shard.ownBytes() : 0;
        }
        shard.leftovers().forEach(node -> host(node).outgoingBytes += shard.sizeBytes());
        String leader = shard.leader();
        Work job = shard.job();
        if (leader != null) {
            countLead(shard, host(leader), 1);
        }
        // A move goes on after an election. Without a majority it cannot, and must not hold up others.
        if (job != null && (leader != null || shard.running().size() > own.size() / 2)) {
            count(shard, job);
        }
    }

    private void count(Shard shard, Work move) {
        String from = move.from();
        String to = move.to();
        if (move.merges()) {
            for (Host host : voters(shard)) {
                host.merges = true;
                host.incomingBytes += move.missingBytes();
            }
        }
        if (to != null) {
            host(to).leaving += shard.retires() && !shard.voters().contains(to) ? 1 : 0;
            host(to).incomingBytes += move.missingBytes();
            host(to).receives = true;
            if (shard.leader() != null) {
                sender(shard).sends = true;
            }
        }
        if (from != null && !from.equals(to)) {
            host(from).outgoingBytes += shard.sizeBytes();
            host(from).leaving += shard.retires() ? 0 : 1;
        }
    }

    private void countLead(Shard shard, Host host, int sign) {
        host.leads += shard.retires() ? 0 : sign;
        host.ledRate += sign * trends.load().rate(shard.id());
    }

    Shard shard(int id) {
        return Objects.requireNonNull(byId.get(id));
    }

    Host host(String name) {
        return Objects.requireNonNull(byName.get(name), name);
    }

    List<Host> hosts(List<String> names) {
        return names.stream().map(this::host).toList();
    }

    List<Host> voters(Shard shard) {
        return Objects.requireNonNull(voters.get(shard.id()));
    }

    /** The target of a move fetches from the leader. */
    private Host sender(Shard shard) {
        return host(Objects.requireNonNull(shard.leader()));
    }

    /** Returns whether the files of a shard have mostly the keys of another one, as they have after a split. */
    boolean isUncollected(Shard shard) {
        return shard.ownBytes() >= 0 && shard.sizeBytes() > 2 * shard.ownBytes() + splitBytes;
    }

    /** Returns whether a shard is too small to relieve a disk. */
    boolean isTiny(Shard shard) {
        return shard.isBelow(splitBytes / ClusterPicture.EMPTY_PARTS);
    }

    /** Returns whether a shard has a leader, and neither a job nor a step. */
    boolean isIdle(Shard shard) {
        return shard.leader() != null && !isBusy(shard);
    }

    /** Returns whether a shard is idle, and all its replicas are up to date. A split or merge needs that. */
    boolean isSound(Shard shard) {
        return isIdle(shard) && shard.current().size() == shard.voters().size();
    }

    boolean isBusy(Shard shard) {
        return shard.job() != null || planned.contains(shard.id());
    }

    /** A node sends one move at a time, and receives one. */
    boolean canCopy(Shard shard, Host to) {
        return !sender(shard).sends && !to.receives && !shard.leftovers().contains(to.name);
    }

    /**
     * Returns whether more than a third of the nodes are silent. The cause is then rather a network, and the other
     * nodes could hardly hold everything. A node that has been replaced completely does not count.
     */
    boolean hasTooManySilent() {
        List<Host> counted =
                hosts.stream().filter(host -> !host.lost || host.held > 0).toList();
        return 3 * counted.stream().filter(host -> !host.answers).count() > counted.size();
    }

    void move(Rule rule, Shard shard, @Nullable Host from, @Nullable Host to) {
        Work move = new Work(from == null ? null : from.name, to == null ? null : to.name, shard.sizeBytes());
        count(shard, move);
        if (to != null) {
            to.held++;
        }
        add(new Plan.Move(rule, shard.id(), move.from(), move.to()));
    }

    /** A node takes part in one split of a plan. */
    void splitUnlessBusy(Plan.Split split) {
        Shard shard = shard(split.shard());
        if (voters(shard).stream().anyMatch(host -> host.splits)) {
            return;
        }
        for (Host host : voters(shard)) {
            host.held++;
            host.splits = true;
            host.rewrittenBytes += split.childBytes();
        }
        sender(shard).leads++;
        add(split);
    }

    void merge(Rule rule, Shard target, Shard source, String reason) {
        count(target, new Work(null, null, source.ownBytes(), true));
        count(source, new Work(null, null, 0, true));
        for (Host host : voters(target)) {
            host.held++;
            host.leaving++;
        }
        voters(source).forEach(host -> host.leaving++);
        sender(source).leads--;
        planned.add(source.id());
        add(new Plan.Merge(rule, target.id(), source.id(), reason));
    }

    void lead(Rule rule, Shard shard, Host from, Host to, String reason) {
        countLead(shard, from, -1);
        countLead(shard, to, 1);
        from.transfers = true;
        to.transfers = true;
        add(new Plan.Lead(rule, shard.id(), from.name, to.name, reason));
    }

    void add(Plan.Step step) {
        planned.add(step.shard());
        steps.add(step);
    }

    /** Notes the first obstacle of each kind on each node, and for kept prefixes on each shard. */
    void obstacle(Rule rule, Cause cause, int shard, @Nullable Host host, Supplier<String> text) {
        String node = host == null ? null : host.name;
        if (obstacles.size() < OBSTACLES_MAX
                && obstacles.stream()
                        .filter(old -> rule != Rule.KEEP || old.shard() == shard)
                        .noneMatch(old ->
                                old.rule() == rule && old.cause() == cause && Objects.equals(old.node(), node))) {
            obstacles.add(new Obstacle(rule, cause, shard, node, text.get()));
        }
    }

    /**
     * Returns the plan. A paused balancer only gives the root its voters back, since the pause may have come between
     * the two steps that move a vote. It names the first other urgent step as an obstacle.
     */
    Plan plan() {
        if (!picture.settings().paused()) {
            return new Plan(List.copyOf(steps), List.copyOf(obstacles));
        }
        List<Obstacle> all = new ArrayList<>();
        List<Plan.Step> promotions = steps.stream()
                .filter(step -> step instanceof Plan.Vote vote && vote.votes())
                .toList();
        steps.stream()
                .filter(step -> step.rule().compareTo(Rule.SPREAD) < 0 && !promotions.contains(step))
                .findFirst()
                .ifPresent(step -> all.add(new Obstacle(
                        step.rule(),
                        Cause.PAUSED,
                        step.shard(),
                        null,
                        "The balancer would " + step.describe() + ", but it is paused. Run 'varve shards resume'.")));
        all.addAll(obstacles);
        return new Plan(promotions, all.stream().limit(OBSTACLES_MAX).toList());
    }
}
