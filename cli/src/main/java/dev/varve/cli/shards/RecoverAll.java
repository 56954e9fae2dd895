package dev.varve.cli.shards;

import dev.varve.cli.Console;
import dev.varve.cli.Failure;
import dev.varve.cli.Printable;
import dev.varve.cli.insight.Table;
import dev.varve.client.RefusedException;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardRecovery;
import dev.varve.protocol.ShardStatus;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Recovers the root and all shards that have lost their majority, each from its best replica. It keeps no state: after
 * an interruption, the next plan has the rest. It recovers no group that its plan has not shown. For one thread.
 */
final class RecoverAll {

    private static final int ROOT = 0;

    private final ShardClient shards;
    private final Console console;

    /** By ascending ids, so the root goes first, and a parent before its children. */
    private final SortedMap<Integer, ShardRecovery> recoveries = new TreeMap<>();

    /** The children of running splits that get their replica only when their parent is recovered. */
    private final SortedSet<Integer> children = new TreeSet<>();

    /** Those of them that a merge creates. */
    private final Set<Integer> merged = new TreeSet<>();

    /** Why the cluster refuses to recover a group. Servers have no codes for the causes, so their words decide. */
    private final Map<Integer, String> refusals = new TreeMap<>();

    /** The groups without a leader at the last look. */
    private SortedSet<Integer> leaderless = new TreeSet<>();

    RecoverAll(ShardClient shards, Console console) {
        this.shards = shards;
        this.console = console;
    }

    /** Checks the recovery of each group without a leader, and shows the result. Changes nothing. */
    void plan() throws IOException {
        if (shards.rootLacksLeader()) {
            RecoverCommand.announceCheckOfRoot(shards, console);
            planRoot();
        }
        ShardStatus status = firstStatus();
        if (status.replicas() == 0) {
            throw new Failure("The cluster has no shards. Nothing was changed.");
        }
        leaderless = leaderless(status, recoveries.containsKey(ROOT));
        leaderless.tailSet(ROOT + 1).forEach(this::check);
        for (ShardJob job : status.jobs()) {
            Integer child = job.child();
            if (child != null
                    && job.isRunning()
                    && recoveries.containsKey(job.shard())
                    && refusals.remove(child) != null) {
                children.add(child);
                if (job.kind().equals("merge")) {
                    merged.add(child);
                }
            }
        }
        show();
    }

    /** The list needs only the right {@code monitor}. If it is refused, a check names the right for a recovery. */
    private ShardStatus firstStatus() {
        try {
            return shards.status();
        } catch (Failure e) {
            var _ = check(ROOT);
            throw e;
        }
    }

    /** A root that needs no recovery soon has a leader, as after an interrupted recovery. */
    private void planRoot() throws IOException {
        if (!check(ROOT)) {
            String refusal = refusals.remove(ROOT);
            var _ = shards.await(
                    "The root has no leader, and cannot be recovered: " + withoutStop(refusal),
                    _ -> !shards.rootLacksLeader());
        }
    }

    private static String withoutStop(@Nullable String sentence) {
        return String.valueOf(sentence).replaceFirst("\\.$", "");
    }

    /** The list lacks the child of a split that no replica has applied. */
    private static SortedSet<Integer> leaderless(ShardStatus status, boolean withRoot) {
        SortedSet<Integer> ids = new TreeSet<>(withRoot ? Set.of(ROOT) : Set.of());
        status.shards().stream().filter(shard -> shard.leader() == null).forEach(shard -> ids.add(shard.id()));
        for (ShardJob job : status.jobs()) {
            Integer child = job.child();
            if (child != null && job.isRunning() && ids.contains(job.shard()) && status.shard(child) == null) {
                ids.add(child);
            }
        }
        return ids;
    }

    /** Returns whether a group can be recovered. */
    private boolean check(int id) {
        try {
            recoveries.put(id, shards.recover(id, null, false));
            refusals.remove(id);
            return true;
        } catch (Failure e) {
            if (is(e, ErrorCode.MISSING_PARAMETER)) {
                throw new Failure(
                        "The server is too old for --all. Recover each shard with 'varve shards recover SHARD --from"
                                + " NODE'. Nothing was changed.",
                        e);
            } else if (!is(e, ErrorCode.INVALID_ARGUMENT, ErrorCode.STORE_BLOCKED, ErrorCode.OVERLOADED)) {
                throw e;
            }
            refusals.put(id, String.valueOf(e.getMessage()));
            return false;
        }
    }

    private static boolean is(Failure failure, ErrorCode... codes) {
        return failure.getCause() instanceof RefusedException refused
                && Stream.of(codes).anyMatch(code -> code.code().equals(refused.code()));
    }

    private void show() {
        if (!recoveries.isEmpty()) {
            Table table = new Table().texts("SHARD", "FROM", "LAST ENTRY", "DO NOT RUN");
            recoveries.forEach((id, plan) -> table.add(
                    id == ROOT ? "root" : id.toString(),
                    Printable.of(plan.from()),
                    plan.lastEntry().truncatedTo(ChronoUnit.SECONDS).toString(),
                    Printable.line(String.join(" ", plan.lost()))));
            table.lines().forEach(console::say);
        }
        children.forEach(child -> console.say("A running " + (merged.contains(child) ? "merge" : "split")
                + " creates shard " + child + ". It is recovered too, if it gets no leader."));
        refusals.forEach((id, why) -> console.say("Shard " + id + " is left out. " + why));
    }

    /** Returns the ids of the groups that can be recovered. */
    Set<Integer> planned() {
        return recoveries.keySet();
    }

    boolean hasRefusals() {
        return !refusals.isEmpty();
    }

    /** A shard that fails does not hold up the others. */
    void carryOut() throws IOException {
        List<ShardRecovery> plans = List.copyOf(recoveries.values());
        for (int i = 0; i < plans.size(); i++) {
            ShardRecovery plan = plans.get(i);
            if (!recover(plan, " (" + (i + 1) + " of " + plans.size() + ")") && plan.shard() == ROOT) {
                return;
            }
        }
        for (int child : children) {
            try {
                var _ = shards.await(
                        "Shard " + child + " has neither a leader nor a replica",
                        status -> !lacksLeader(child, status) || check(child));
            } catch (Failure e) {
                console.say(String.valueOf(e.getMessage()));
            }
            ShardRecovery plan = recoveries.get(child);
            if (plan != null) {
                var _ = recover(plan, "");
            }
        }
    }

    private static boolean lacksLeader(int child, ShardStatus status) {
        ShardStatus.Shard listed = status.shard(child);
        return listed != null
                ? listed.leader() == null
                : status.jobs().stream()
                        .anyMatch(
                                job -> job.isRunning() && Integer.valueOf(child).equals(job.child()));
    }

    private boolean recover(ShardRecovery plan, String count) {
        String name = RecoverCommand.name(plan.shard());
        console.say("Recovering " + name + " from node " + Printable.of(plan.from()) + count + "...");
        try {
            recoveries.put(plan.shard(), shards.recover(plan.shard(), plan.from(), true));
            return true;
        } catch (Failure e) {
            String why = String.valueOf(e.getMessage());
            if (why.contains("nother request recovers") || why.contains("needs no recovery")) {
                recoveries.remove(plan.shard());
                console.say("Skipping " + name + ": another request recovers it, or it has a majority again.");
            } else {
                refusals.put(plan.shard(), why);
                console.say("The recovery of " + name + " has failed. " + why);
            }
            return false;
        }
    }

    /** Returns whether no running node has a replica from which a group could be recovered. */
    private boolean needsBackup(int id) {
        return refusals.getOrDefault(id, "").contains("restore a backup");
    }

    /** Waits for the leaders of all groups that can get one. Returns whether the root and all shards have a leader. */
    boolean awaitLeaders() throws IOException {
        try {
            var _ = shards.await("Some shards have no leader", status -> {
                leaderless = leaderless(status, shards.rootLacksLeader());
                return leaderless.stream().allMatch(this::needsBackup);
            });
            return leaderless.isEmpty();
        } catch (Failure e) {
            return false;
        }
    }

    /** Names the groups without a leader at the last look, and their remedies. */
    String remedies() {
        Map<Boolean, String> names = leaderless.stream()
                .collect(Collectors.partitioningBy(
                        this::needsBackup, Collectors.mapping(RecoverCommand::name, Collectors.joining(", "))));
        String lost = names.getOrDefault(true, "");
        String open = names.getOrDefault(false, "");
        List<String> sentences = new ArrayList<>();
        if (!lost.isEmpty()) {
            sentences.add(
                    "No running node can recover " + lost + ". Start a node that has the data, or restore a"
                            + " backup. 'varve restore --shard' restores a shard alone; see docs/operations/restore-shards.md.");
        }
        if (!open.isEmpty() || lost.isEmpty()) {
            sentences.add("No leader is confirmed for " + (open.isEmpty() ? "the recovered groups" : open)
                    + ". Run the command again for a new plan, or see 'varve doctor'.");
        }
        return String.join(" ", sentences);
    }

    /** Returns the names of the groups that were recovered. */
    List<String> recovered() {
        return recoveries.values().stream()
                .filter(ShardRecovery::recovered)
                .map(recovery -> RecoverCommand.name(recovery.shard()))
                .toList();
    }

    String toJson() {
        return recoveries.values().stream()
                        .map(recovery -> recovery.toJson().strip())
                        .collect(Collectors.joining(",", "{\"recoveries\":[", "],"))
                + leaderless.stream().map(String::valueOf).collect(Collectors.joining(",", "\"leaderless\":[", "]}"));
    }
}
