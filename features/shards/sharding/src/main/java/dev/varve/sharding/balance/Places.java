package dev.varve.sharding.balance;

import dev.varve.sharding.balance.ClusterPicture.Shard;
import dev.varve.sharding.balance.ClusterPicture.Work;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Keeps merges and retired shards out of the way of repairs, as pure functions. A node has one place for each replica.
 * The places beyond the limit for splits are meant for repairs. A repair also takes the places of retired replicas,
 * without waiting for their deletion.
 */
public final class Places {

    /** The longest rest of a retired shard whose place is needed. Reads and watches can leave it meanwhile. */
    public static final Duration SHORT_REST = Duration.ofSeconds(30);

    private static final int NAMED_MAX = 8;

    private Places() {}

    /**
     * Returns whether a node has a place for a merged shard. Merges borrow one place for repairs at a time, since a
     * node at the limit for splits could otherwise never merge.
     *
     * @param getsPlacesBack true if some of its replicas are about to be deleted
     */
    public static boolean allowMerge(int held, boolean getsPlacesBack, int splitLimit, int replicaLimit) {
        return held < replicaLimit && (held <= splitLimit || !getsPlacesBack);
    }

    /** Returns the retired shards that have a place, the room or the turn that a shard with keys needs. */
    public static Set<Integer> inTheWay(ClusterPicture picture) {
        return inTheWay(new Draft(picture, Trends.NONE));
    }

    /** @param draft has no step for a shard yet */
    static Set<Integer> inTheWay(Draft draft) {
        List<Shard> retired =
                draft.picture.shards().stream().filter(Shard::retires).toList();
        Set<Integer> found = new TreeSet<>();
        for (Shard shard : draft.picture.shards()) {
            if (retired.isEmpty() || shard.retires() || !draft.isIdle(shard) || !needsReplica(draft, shard)) {
                continue;
            }
            List<Host> others = draft.usable.stream()
                    .filter(host -> !shard.voters().contains(host.name))
                    .toList();
            List<Host> able = others.stream()
                    .filter(host -> host.inability(shard) == null)
                    .toList();
            if (able.isEmpty()) {
                others.forEach(host -> found.addAll(host.retired()));
            } else if (isDue(draft, shard)) {
                retired.stream().filter(old -> hasTurn(old, shard, able)).forEach(old -> found.add(old.id()));
            }
        }
        return found;
    }

    /** An operator may replace a replica long before the balancer would. */
    private static boolean needsReplica(Draft draft, Shard shard) {
        return shard.running().stream()
                        .filter(node -> !draft.host(node).draining)
                        .count()
                < draft.picture.replicas();
    }

    /** Returns whether the balancer repairs a shard as soon as it has its turn. */
    private static boolean isDue(Draft draft, Shard shard) {
        List<Host> voters = draft.voters(shard);
        boolean isReplaced = !shard.failed().isEmpty() || voters.stream().anyMatch(host -> host.lost);
        return !draft.picture.settings().paused()
                && (voters.size() < draft.picture.replicas()
                        || voters.stream().anyMatch(host -> host.draining && !host.answers)
                        || (isReplaced && !draft.hasTooManySilent()));
    }

    /** Returns whether the move of a retired shard occupies the sender of a repair, or one of its targets. */
    private static boolean hasTurn(Shard retired, Shard damaged, List<Host> targets) {
        Work move = retired.job();
        String to = move == null ? null : move.to();
        return to != null
                && (Objects.equals(retired.leader(), damaged.leader())
                        || targets.stream().anyMatch(host -> host.name.equals(to)));
    }

    /** Returns words such as "the retired shards 1, 2 and 5", for at least one id. */
    public static String retired(List<Integer> ids) {
        if (ids.size() == 1) {
            return "the retired shard " + ids.getFirst();
        }
        int first = Math.min(ids.size(), NAMED_MAX) - 1;
        return "the retired shards "
                + ids.stream().limit(first).map(String::valueOf).collect(Collectors.joining(", ")) + " and "
                + (ids.size() > NAMED_MAX
                        ? (ids.size() - first) + " more"
                        : ids.getLast().toString());
    }
}
