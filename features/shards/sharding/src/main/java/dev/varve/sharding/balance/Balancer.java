package dev.varve.sharding.balance;

import static java.util.Comparator.comparingDouble;
import static java.util.Comparator.comparingInt;
import static java.util.Comparator.comparingLong;

import dev.varve.sharding.balance.ClusterPicture.Shard;
import dev.varve.sharding.balance.Plan.Cause;
import dev.varve.storage.io.ByteSizes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the next splits, merges, moves and transfers. The {@linkplain Rule rules} take their turns in order. So a
 * later rule gets only the shards and nodes that the earlier ones have left idle.
 *
 * <p>The rules cannot undo each other. No move of a working replica adds to the replicas that share a zone. Only a full
 * disk is relieved, by a node that stays emptier, and the rules that even things out fill no disk that far.
 */
public final class Balancer {

    /** A disk is relieved only by one that is emptier by this part. Otherwise every write could cause a move. */
    private static final double LEAST_GAP = 0.05;

    /** A node blames empty shards for its limit if they are this fraction (1/4) of its replicas. */
    private static final int EMPTY_PARTS = 4;

    private final Draft draft;
    private final LeaderRule leaders;
    private final List<Shard> shards;
    private final int replicas;
    private final Set<Integer> empty;

    /** True if an urgent move waits for a busy node. Moves that can wait must then not take its turn. */
    private boolean waiting;

    private Balancer(ClusterPicture picture, Trends trends) {
        this.draft = new Draft(picture, trends);
        this.leaders = new LeaderRule(draft);
        this.shards = picture.shards();
        this.replicas = picture.replicas();
        this.empty = picture.emptyShards().stream().map(Shard::id).collect(Collectors.toSet());
    }

    /** Returns the steps that can begin now. Equal arguments give equal plans. */
    public static Plan plan(ClusterPicture picture, Trends trends) {
        return new Balancer(picture, trends).plan();
    }

    private Plan plan() {
        RootVotes.plan(draft);
        Set<Integer> inTheWay = Places.inTheWay(draft);
        Predicate<Shard> hasKeys = shard -> !shard.retires();
        replace(hasKeys);
        count(hasKeys);
        zones();
        drain(hasKeys);
        if (!waiting) {
            Predicate<Shard> retired = shard -> shard.retires() && !inTheWay.contains(shard.id());
            replace(retired);
            count(retired);
            drain(retired);
        }
        draft.hosts.stream().filter(host -> host.draining).forEach(leaders::drain);
        KeepRule.plan(draft);
        MergeRule.plan(draft);
        size();
        space();
        LoadRule.plan(draft);
        if (!waiting) {
            spread();
        }
        leaders.plan();
        return draft.plan();
    }

    // ---- The rules ----

    private void replace(Predicate<Shard> which) {
        List<Shard> damaged = fewestSurvivorsFirst(Stream.concat(
                        shardsOn(host -> host.lost),
                        shards.stream().filter(shard -> !shard.failed().isEmpty()))
                .filter(which)
                .distinct());
        if (!damaged.isEmpty() && draft.hasTooManySilent()) {
            draft.obstacle(
                    Rule.REPLACE,
                    Cause.TOO_MANY_SILENT,
                    0,
                    null,
                    () -> "More than a third of the nodes do not answer, so no replica is replaced. Start them, or run"
                            + " 'varve cluster drain' for each node that is gone for good.");
            return;
        }
        for (Shard shard : damaged) {
            draft.voters(shard).stream()
                    .filter(host -> host.lost || shard.failed().contains(host.name))
                    .forEach(host -> leave(Rule.REPLACE, shard, host));
        }
    }

    private void count(Predicate<Shard> which) {
        for (Shard shard : fewestSurvivorsFirst(
                shards.stream().filter(each -> each.voters().size() != replicas).filter(which))) {
            List<Host> voters = draft.voters(shard);
            if (draft.isIdle(shard) && voters.size() < replicas) {
                copy(Rule.COUNT, shard, null);
            } else if (draft.isIdle(shard)
                    && shard.isWhole()
                    && shard.past().resting().isEmpty()) {
                voters.stream()
                        .max(Comparator.<Host, Boolean>comparing(host -> host.draining)
                                .thenComparingInt(host -> host.neighbours(voters, host))
                                .thenComparingInt(Host::replicas))
                        .ifPresent(host -> draft.move(Rule.COUNT, shard, host, null));
            }
        }
    }

    private void zones() {
        List<Host> oneOfEach = List.copyOf(draft.usable.stream()
                .collect(Collectors.toMap(host -> host.zone, host -> host, (first, _) -> first))
                .values());
        for (Shard shard : shards) {
            List<Host> voters = draft.voters(shard);
            if (sharesZone(voters)
                    && !shard.retires()
                    && shard.isWhole()
                    && draft.isIdle(shard)
                    && voters.size() == replicas) {
                voters.stream()
                        .filter(from -> !rests(shard, from))
                        .filter(from -> oneOfEach.stream().anyMatch(to -> zoneCost(shard, from, to) < 0))
                        .filter(from ->
                                others(shard).stream().anyMatch(to -> to.isUsable() && zoneCost(shard, from, to) < 0))
                        .max(Comparator.<Host>comparingInt(from -> from.neighbours(voters, from))
                                .thenComparing(from -> from.draining)
                                .thenComparingInt(Host::replicas))
                        .ifPresent(from -> copy(Rule.ZONES, shard, from));
            }
        }
    }

    private static boolean sharesZone(List<Host> voters) {
        for (Host voter : voters) {
            if (voter.neighbours(voters, voter) > 0) {
                return true;
            }
        }
        return false;
    }

    private void drain(Predicate<Shard> which) {
        for (Shard shard : fewestSurvivorsFirst(shardsOn(host -> host.draining).filter(which))) {
            draft.voters(shard).stream()
                    .filter(host -> host.draining)
                    .sorted(Comparator.comparing(host -> host.answers))
                    .forEach(host -> leave(Rule.DRAIN, shard, host));
        }
    }

    private void size() {
        shards.stream()
                .filter(shard -> shard.ownBytes() > draft.splitBytes && shard.isWhole() && draft.isIdle(shard))
                .filter(shard -> !shard.retires() && !shard.past().splitRests())
                .sorted(comparingLong(Shard::ownBytes).reversed())
                .forEach(this::split);
    }

    /** A very large shard gives up small parts, since each of them needs little space, and can be moved. */
    private void split(Shard shard) {
        long childBytes = (shard.ownBytes() > 2 * draft.splitBytes ? draft.splitBytes : shard.ownBytes()) / 2;
        List<Host> voters = draft.voters(shard);
        if (shard.past().keyless()) {
            cannotSplit(
                    Cause.NO_KEY,
                    shard,
                    null,
                    "nearly all its data is one collection or one kept prefix. Spread the data over more keys, or run"
                            + " 'varve shards keep --stop'.");
            return;
        }
        for (Host host : voters) {
            if (host.held >= host.capacity.splitLimit()) {
                makePlace(shard, host);
                return;
            } else if (!host.hasRoomFor(childBytes)) {
                if (!host.splits && host.outgoingBytes == 0) {
                    cannotSplit(
                            Cause.NO_ROOM,
                            shard,
                            host,
                            "the disk of '" + host.name + "' is too full. " + retiredOn(List.of(host))
                                    + "Free some space there, or add a node.");
                }
                return;
            }
        }
        if (draft.isSound(shard)) {
            int parts = (int) (shard.ownBytes() / childBytes);
            String reason = "it has " + ByteSizes.show(shard.ownBytes()) + ", and the limit is "
                    + ByteSizes.show(draft.splitBytes);
            draft.splitUnlessBusy(new Plan.Split(Rule.SIZE, shard.id(), parts, childBytes, null, reason));
        }
    }

    /** Moves a replica away from a node that has no place for the child of a split. */
    private void makePlace(Shard shard, Host full) {
        List<Host> targets = targets(shard, full, Host.CROWDED).stream()
                .filter(Host::hasSparePlaces)
                .toList();
        if (full.splits || full.replicas() < full.capacity.splitLimit()) {
            return; // The next plan will know more.
        } else if (targets.isEmpty()) {
            long empties = full.shards.stream()
                    .filter(each -> empty.contains(each.id()))
                    .count();
            boolean blamed = empties * EMPTY_PARTS >= full.held;
            cannotSplit(
                    blamed ? Cause.EMPTY_SHARDS : Cause.REPLICA_LIMIT,
                    shard,
                    full,
                    "'" + full.name + "' has " + full.held + " replicas, and splits stop at "
                            + full.capacity.splitLimit() + ". "
                            + (blamed
                                    ? empties + " of them are empty. The balancer merges unpinned ones after three"
                                            + " rests, and 'varve shards merge' does so at once. "
                                    : "")
                            + retiredOn(List.of(full)) + "Add a node, or raise a small --memory.");
        } else if (!rests(shard, full)) {
            var _ = moveToBest(Rule.SIZE, shard, full, targets);
        }
    }

    private void cannotSplit(Cause cause, Shard shard, @Nullable Host host, String why) {
        draft.obstacle(
                Rule.SIZE,
                cause,
                shard.id(),
                host,
                () -> "Shard " + shard.id() + " is too large, and cannot be split: " + why);
    }

    private void space() {
        for (Host from : sorted(draft.usable, comparingDouble(host -> -host.fullness(0)))) {
            if (from.fullness(0) > Host.CROWDED && !relieve(from) && from.outgoingBytes == 0) {
                draft.obstacle(
                        Rule.SPACE,
                        Cause.NO_TARGET,
                        0,
                        from,
                        () -> "The disk of '" + from.name + "' is " + Math.round(100 * from.fullness(0))
                                + " % full, and no emptier node can take one of its replicas. Add a node.");
            }
        }
    }

    /** Moves the largest replica that leaves a node the fuller one. Returns false if none could, not even later. */
    private boolean relieve(Host from) {
        List<Host> emptier = draft.usable.stream()
                .filter(to -> to.fullness(0) + LEAST_GAP <= from.fullness(0))
                .toList();
        boolean possible = false;
        for (Shard shard : sorted(from.shards, comparingLong(each -> -each.sizeBytes()))) {
            List<Host> targets = emptier.stream()
                    .filter(to -> to.fullness(shard.sizeBytes()) <= from.fullness(-shard.sizeBytes()))
                    .filter(to -> accepts(shard, from, to, Host.FULL))
                    .toList();
            if (!targets.isEmpty() && !draft.isTiny(shard) && !shard.retires()) {
                possible = true;
                if (mayMove(shard, from) && moveToBest(Rule.SPACE, shard, from, targets)) {
                    break;
                }
            }
        }
        return possible;
    }

    private void spread() {
        // Most pairs of nodes differ in their zones, and have no replica to exchange. That is found out only once.
        record Way(Host from, String zone) {}
        Map<Way, List<Shard>> candidates = new HashMap<>();
        List<Host> sources = sorted(draft.usable, comparingInt(host -> -host.replicas()));
        for (Host to : sorted(draft.usable, comparingInt(Host::replicas))) {
            if (to.hasSparePlaces() && to.staysBelow(Host.ROOMY, 0)) {
                for (Host from : sources) {
                    if (!to.receives && from.replicas() >= to.replicas() + 2) {
                        spread(
                                from,
                                to,
                                candidates.computeIfAbsent(
                                        new Way(from, to.zone),
                                        _ -> from.shards.stream()
                                                .filter(shard -> zoneCost(shard, from, to) <= 0)
                                                .toList()));
                    }
                }
            }
        }
        for (Host to : draft.usable) {
            String why = to.receives ? null : whyPassedOver(to, sources);
            if (why != null) {
                draft.obstacle(
                        Rule.SPREAD,
                        Cause.NO_TARGET,
                        0,
                        to,
                        () -> "'" + to.name + "' has fewer replicas than other nodes, and gets no more, because "
                                + why);
            }
        }
    }

    /** Returns the cause and the remedy; null if a node has its share of replicas, or only waits for its turn. */
    private @Nullable String whyPassedOver(Host to, List<Host> sources) {
        record Offer(Shard shard, Host from) {}
        List<Host> richer = sources.stream()
                .filter(from -> from.replicas() >= to.replicas() + 2)
                .toList();
        String byHand = ", or give it a replica with 'varve shards move'.";
        if (richer.isEmpty()) {
            return null;
        } else if (!to.hasSparePlaces() && to.leaving > 0) {
            return null;
        } else if (!to.hasSparePlaces()) {
            return "its memory allows no more beside those for splits. Raise its --memory.";
        } else if (!to.staysBelow(Host.ROOMY, 0)) {
            return "its disk is " + Math.round(100 * to.fullness(to.outgoingBytes)) + " % full, and the limit for such"
                    + " moves is 60 %. Free some space there" + byHand;
        }
        List<Offer> offers = richer.stream()
                .flatMap(from -> from.shards.stream().map(shard -> new Offer(shard, from)))
                .filter(offer -> !offer.shard.retires())
                .filter(offer -> !offer.shard.voters().contains(to.name) && zoneCost(offer.shard, offer.from, to) <= 0)
                .toList();
        List<Offer> fitting = offers.stream()
                .filter(offer -> to.staysBelow(Host.ROOMY, offer.shard.sizeBytes()))
                .toList();
        if (offers.isEmpty()) {
            return "each of their shards has a replica in its zone already. Give all zones equally many nodes.";
        } else if (fitting.isEmpty()) {
            return "each of their replicas would fill its disk beyond 60 %. Free some space there" + byHand;
        } else if (fitting.stream()
                .anyMatch(offer -> draft.isBusy(offer.shard)
                        || (mayMove(offer.shard, offer.from) && to.refusal(offer.shard) == null))) {
            return null;
        }
        Offer first = fitting.getFirst();
        return "no shard may move there now: shard " + first.shard.id() + " " + hindrance(first.shard, first.from)
                + ". Wait" + byHand;
    }

    /** Returns why a shard without a job does not move to a node that has room for it. */
    private String hindrance(Shard shard, Host from) {
        if (!shard.isWhole()) {
            return "lacks a leader or a replica";
        } else if (!shard.leftovers().isEmpty()) {
            return "has yet to delete an old replica";
        } else if (draft.isUncollected(shard)) {
            return "has yet to free the space of deleted or moved keys";
        }
        return rests(shard, from) ? "rests after its last job (--rest)" : "rests after a cancelled move (--rest)";
    }

    /** Takes a replica of such a size that the disks even out together with the numbers. */
    private void spread(Host from, Host to, List<Shard> candidates) {
        long idealBytes = (from.usedBytes() - to.usedBytes()) / (from.replicas() - to.replicas());
        candidates.stream()
                .filter(shard -> mayMove(shard, from) && draft.canCopy(shard, to))
                .filter(shard -> accepts(shard, from, to, Host.ROOMY))
                .min(comparingLong(shard -> Math.abs(shard.sizeBytes() - idealBytes)))
                .ifPresent(shard -> draft.move(Rule.SPREAD, shard, from, to));
    }

    // ---- Their steps ----

    /** Takes away a replica that has failed, or whose node is lost or drained. A surplus one needs no replacement. */
    private void leave(Rule rule, Shard shard, Host from) {
        int count = shard.voters().size();
        int others = shard.running().size() - (shard.running().contains(from.name) ? 1 : 0);
        if (shard.leader() == null && shard.running().size() <= count / 2) {
            draft.obstacle(
                    rule,
                    Cause.NO_MAJORITY,
                    shard.id(),
                    from,
                    () -> "The replica of shard " + shard.id() + " on '" + from.name + "' cannot be replaced, since"
                            + " too few replicas of that shard run. Run 'varve doctor'.");
        } else if (!draft.isIdle(shard) || others + 1 <= count / 2) {
            return;
        } else if (count > replicas && others > (count - 1) / 2 && (shard.isUselessOn(from) || others >= replicas)) {
            draft.move(rule, shard, from, null);
        } else {
            copy(rule, shard, from);
        }
    }

    /** Gives a shard a new replica that it needs, in the zone that has the fewest. Waits if those nodes are busy. */
    private void copy(Rule rule, Shard shard, @Nullable Host from) {
        boolean repairs = from == null || shard.isUselessOn(from);
        int costMax = rule == Rule.ZONES ? -1 : repairs ? Integer.MAX_VALUE : 0;
        List<Host> targets = others(shard).stream()
                .filter(to -> to.refusal(shard) == null && zoneCost(shard, from, to) <= costMax)
                .toList();
        if (targets.isEmpty() && repairs) { // The target of a cancelled move is better than none.
            targets = others(shard).stream()
                    .filter(to -> to.inability(shard) == null)
                    .toList();
        }
        int least =
                targets.stream().mapToInt(to -> zoneCost(shard, from, to)).min().orElse(0);
        if (targets.isEmpty()) {
            draft.obstacle(rule, Cause.NO_TARGET, shard.id(), from, () -> noTarget(shard, from));
        } else {
            boolean waits = !moveToBest(
                    rule,
                    shard,
                    from,
                    targets.stream()
                            .filter(to -> zoneCost(shard, from, to) == least)
                            .toList());
            waiting |= waits;
            draft.repairWaits |= waits && repairs && !shard.retires();
        }
    }

    /** Returns a sentence about the retired shards of some full nodes, or no words. */
    private static String retiredOn(List<Host> full) {
        List<Integer> ids = full.stream()
                .filter(Host::isUsable)
                .flatMap(host -> host.retired().stream())
                .distinct()
                .sorted()
                .toList();
        return ids.isEmpty()
                ? ""
                : "The cluster has yet to delete " + Places.retired(ids) + "; 'varve shards list' says why. ";
    }

    private String noTarget(Shard shard, @Nullable Host from) {
        Map<String, List<String>> byReason = new LinkedHashMap<>();
        for (Host host : sorted(others(shard), Comparator.comparing(host -> host.refusal(shard) == null))) {
            String reason = Objects.requireNonNullElse(host.refusal(shard), "is in the zone of another replica");
            byReason.computeIfAbsent(reason, _ -> new ArrayList<>()).add("'" + host.name + "'");
        }
        List<String> reasons = byReason.entrySet().stream()
                .map(each -> (each.getValue().size() > 1 ? "each of " : "") + String.join(", ", each.getValue()) + " "
                        + each.getKey())
                .toList();
        return "No node can take "
                + (from == null
                        ? "a further replica of shard " + shard.id()
                        : "the replica of shard " + shard.id() + " from '" + from.name + "'")
                + ": "
                + (reasons.isEmpty() ? "all nodes have one" : String.join(", ", reasons))
                + ". "
                + (shard.retires()
                        ? "The shard is retired, so wait until it is deleted."
                        : retiredOn(others(shard)) + "Add a node, or choose one with 'varve shards move'.");
    }

    /** Prefers a roomy disk, and then few replicas. Returns false if all targets are busy. */
    private boolean moveToBest(Rule rule, Shard shard, @Nullable Host from, List<Host> targets) {
        Host best = targets.stream()
                .filter(to -> draft.canCopy(shard, to))
                .min(Comparator.<Host>comparingDouble(to -> Math.max(Host.ROOMY, to.fullness(shard.sizeBytes())))
                        .thenComparingInt(Host::replicas)
                        .thenComparingDouble(to -> to.fullness(shard.sizeBytes())))
                .orElse(null);
        if (best != null) {
            draft.move(rule, shard, from, best);
        }
        return best != null;
    }

    // ---- Their limits ----

    /** Returns whether a replica may move although its shard does not need that. */
    private boolean mayMove(Shard shard, Host from) {
        return shard.isWhole()
                && !shard.retires()
                && draft.isIdle(shard)
                && shard.leftovers().isEmpty()
                && !rests(shard, from)
                && !draft.isUncollected(shard);
    }

    private static boolean rests(Shard shard, Host host) {
        return shard.past().resting().contains(host.name);
    }

    private List<Host> targets(Shard shard, Host from, double fullnessMax) {
        return draft.usable.stream()
                .filter(to -> accepts(shard, from, to, fullnessMax))
                .toList();
    }

    private boolean accepts(Shard shard, Host from, Host to, double fullnessMax) {
        return to.staysBelow(fullnessMax, shard.sizeBytes())
                && to.refusal(shard) == null
                && !shard.voters().contains(to.name)
                && zoneCost(shard, from, to) <= 0;
    }

    /** Returns by how much a move raises the number of pairs of replicas that share a zone. */
    private int zoneCost(Shard shard, @Nullable Host from, Host to) {
        List<Host> voters = draft.voters(shard);
        return to.neighbours(voters, from) - (from == null ? 0 : from.neighbours(voters, from));
    }

    private List<Host> others(Shard shard) {
        return draft.hosts.stream()
                .filter(host -> !shard.voters().contains(host.name))
                .toList();
    }

    private Stream<Shard> shardsOn(Predicate<Host> filter) {
        return draft.hosts.stream()
                .filter(filter)
                .flatMap(host -> host.shards.stream())
                .distinct();
    }

    private static List<Shard> fewestSurvivorsFirst(Stream<Shard> some) {
        return some.sorted(
                        Comparator.<Shard>comparingInt(shard -> shard.running().size())
                                .thenComparingLong(shard -> -shard.sizeBytes()))
                .toList();
    }

    private static <T> List<T> sorted(List<T> all, Comparator<T> order) {
        return all.stream().sorted(order).toList();
    }
}
