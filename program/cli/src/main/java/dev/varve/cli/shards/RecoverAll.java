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
import dev.varve.sequencer.failures.FailureReason;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Recovers the root and all shards that have lost their majority, each from its best replica. It keeps no state: after
 * an interruption, the next plan has the rest. One recovery can make another one possible or needless, so it works in
 * rounds. It changes no shard that its plan has left out, unless that shard is retired by now. For one thread.
 */
final class RecoverAll {

    private static final int ROOT = 0;

    /** A refusal is final if it has lasted for so many looks. The root's leader needs a moment to list lost jobs. */
    private static final int FINAL_LOOKS = 10;

    /**
     * Why the cluster refuses to recover a group.
     *
     * @param shard the shard that needs a backup. It can be a younger one that the root has lost, and no list shows
     */
    private record Refusal(String message, @Nullable FailureReason reason, int shard) {

        static Refusal of(int id, Failure failure) {
            String message = String.valueOf(failure.getMessage());
            return failure.getCause() instanceof RefusedException refused
                    ? new Refusal(
                            message, FailureReason.ofCode(refused.reason()), refused.shard() < 0 ? id : refused.shard())
                    : new Refusal(message, null, id);
        }
    }

    private final ShardClient shards;
    private final Console console;
    private final boolean asks;

    /**
     * By the ascending ids of the requests, so the root goes first, and a parent before its children. The plan for a
     * range without a shard has the id of its new shard.
     */
    private final SortedMap<Integer, ShardRecovery> recoveries = new TreeMap<>();

    /** The retired shards that lack their merge. They are removed when other shards serve their keys. */
    private final SortedSet<Integer> removals = new TreeSet<>();

    /** The shards that have served at the time of the plan, or that it has left out. Their nodes may just restart. */
    private final Set<Integer> untouched = new TreeSet<>();

    /** The groups whose recovery has failed, or was left to another request. */
    private final Set<Integer> tried = new TreeSet<>();

    private final Map<Integer, Refusal> refusals = new TreeMap<>();

    /** The groups without a leader at the last look. */
    private SortedSet<Integer> leaderless = new TreeSet<>();

    /** Those of them that the job of a recovered shard has yet to create or to give up. */
    private final Set<Integer> awaited = new TreeSet<>();

    /** The retired shards that are left as they are. */
    private final Set<Integer> blocked = new TreeSet<>();

    private List<ShardStatus.Gap> gaps = List.of();
    private int unusedId = 1;
    private int finalLooks;
    private boolean isConfirmed;
    private boolean isDeclined;

    /** @param asks whether a later round asks before it goes without a copy */
    RecoverAll(ShardClient shards, Console console, boolean asks) {
        this.asks = asks;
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
        if (status.replicas() == 0 && recoveries.isEmpty()) {
            throw new Failure("The cluster has no shards. Nothing was changed.");
        }
        status.shards().stream().filter(shard -> shard.leader() != null).forEach(shard -> untouched.add(shard.id()));
        look(status, recoveries.containsKey(ROOT)).forEach(this::check);
        refusals.keySet().retainAll(leaderless);
        show(status);
        refusals.keySet().stream().filter(this::needsBackup).forEach(untouched::add);
    }

    /** Notes what lacks a leader or a shard. Returns the shards to check. */
    private SortedSet<Integer> look(ShardStatus status, boolean withRoot) {
        leaderless = leaderless(status, withRoot);
        gaps = status.gaps();
        blocked.clear();
        SortedSet<Integer> ids = new TreeSet<>(leaderless.tailSet(ROOT + 1));
        ids.removeAll(untouched);
        status.shards().forEach(shard -> unusedId = Math.max(unusedId, shard.id() + 1));
        status.jobs().forEach(job -> unusedId = Math.max(unusedId, Objects.requireNonNullElse(job.child(), 0) + 1));
        for (ShardStatus.Retired retired : status.retired()) {
            unusedId = Math.max(unusedId, retired.mergedInto());
            boolean lacksHeir = leaderless.contains(retired.mergedInto());
            if (lacksHeir
                    ? !untouched.contains(retired.mergedInto())
                    : retired.shard().leader() == null || !gaps.isEmpty()) {
                ids.add(retired.shard().id());
            } else {
                ids.remove(retired.shard().id());
                blocked.add(retired.shard().id());
            }
        }
        if (gaps.stream().anyMatch(gap -> gap.retired() == null)) { // A gone shard may still have a replica.
            ids.add(unusedId);
        }
        return ids;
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
            Refusal refusal = Objects.requireNonNull(refusals.remove(ROOT));
            if (refusal.reason == FailureReason.NO_SHARDS) {
                throw new Failure(refusal.message);
            }
            var _ = shards.await(
                    "The root has no leader, and cannot be recovered: " + refusal.message.replaceFirst("\\.$", ""),
                    _ -> !shards.rootLacksLeader());
        }
    }

    /** The list lacks the child of a split that no replica has applied. */
    private SortedSet<Integer> leaderless(ShardStatus status, boolean withRoot) {
        SortedSet<Integer> ids = new TreeSet<>(withRoot ? Set.of(ROOT) : Set.of());
        awaited.clear();
        Stream.concat(status.shards().stream(), status.retired().stream().map(ShardStatus.Retired::shard))
                .filter(shard -> shard.leader() == null)
                .forEach(shard -> ids.add(shard.id()));
        for (ShardJob job : status.jobs()) {
            Integer child = job.child();
            if (child == null || !job.isRunning() || status.shard(child) != null) {
                continue;
            }
            if (ids.contains(job.shard())) {
                ids.add(child);
            } else if (recoveries.containsKey(job.shard())) {
                ids.add(child);
                awaited.add(child);
            }
        }
        return ids;
    }

    /** Returns whether a group can be recovered. */
    private boolean check(int id) {
        try {
            removals.remove(id);
            recoveries.put(id, shards.recover(id, null, false));
            refusals.remove(id);
            return true;
        } catch (Failure e) {
            if (!is(e, ErrorCode.INVALID_ARGUMENT, ErrorCode.STORE_BLOCKED, ErrorCode.OVERLOADED)) {
                throw e;
            }
            refusals.put(id, Refusal.of(id, e));
            recoveries.computeIfPresent(id, (_, plan) -> plan.recovered() ? plan : null);
            if (isRefused(id, FailureReason.SHARD_MERGED)) {
                removals.add(id);
            }
            return false;
        }
    }

    private static boolean is(Failure failure, ErrorCode... codes) {
        return failure.getCause() instanceof RefusedException refused
                && Stream.of(codes).anyMatch(code -> code.code().equals(refused.code()));
    }

    private void show(ShardStatus status) {
        if (!recoveries.isEmpty()) {
            Table table = new Table().texts("SHARD", "FROM", "LAST ENTRY", "LOST VOTERS");
            recoveries.forEach((id, plan) -> table.add(
                    id == ROOT ? "root" : Integer.toString(plan.shard()),
                    Printable.of(plan.from()),
                    plan.lastEntry().truncatedTo(ChronoUnit.SECONDS).toString(),
                    Printable.line(String.join(" ", plan.lost()))));
            table.lines().forEach(console::say);
        }
        for (ShardJob job : status.jobs()) {
            Integer child = job.child();
            if (child != null
                    && job.isRunning()
                    && (recoveries.containsKey(job.shard()) || followsItsSource(job))
                    && refusals.remove(child) != null) {
                console.say("A running " + (job.kind().equals("merge") ? "merge" : "split") + " creates shard " + child
                        + ". It is recovered too, if it gets no leader.");
            }
        }
        refusals.forEach((id, why) -> console.say("Shard " + id
                + (isLeftOut(id)
                        ? " is left out. " + why.message
                        : removals.contains(id)
                                ? " is retired, and is removed once other shards serve its keys."
                                : " depends on the recovery of these.")));
        gaps.forEach(gap -> console.say("No shard has " + ShardText.keys(gap) + "."));
    }

    /** The source of a merge goes first if only its log has the merge. */
    private boolean followsItsSource(ShardJob job) {
        Integer source = job.partner();
        return source != null
                && recoveries.containsKey(source)
                && isRefused(job.shard(), FailureReason.OTHER_GROUP_FIRST);
    }

    private boolean isRefused(int id, FailureReason reason) {
        Refusal refusal = refusals.get(id);
        return refusal != null && refusal.reason == reason;
    }

    private boolean waitsForAnother(int id) {
        return removals.contains(id) || isRefused(id, FailureReason.OTHER_GROUP_FIRST);
    }

    private boolean isLeftOut(int id) {
        return !removals.contains(id) && (!waitsForAnother(id) || recoveries.isEmpty());
    }

    /** Returns the ids of the groups that can be recovered or removed. */
    Set<Integer> planned() {
        Set<Integer> ids = new TreeSet<>(recoveries.keySet());
        ids.addAll(removals);
        return ids;
    }

    /** Returns the names of the {@link #planned} groups. */
    String plannedNames() {
        return planned().stream().map(this::name).collect(Collectors.joining(", "));
    }

    private String name(int id) {
        ShardRecovery plan = recoveries.get(id);
        return RecoverCommand.name(plan == null ? id : plan.shard());
    }

    /** Warns of each shard that gets its keys from older replicas. */
    void warnOfDonors() {
        recoveries.keySet().forEach(this::warnOfDonors);
    }

    private void warnOfDonors(int id) {
        ShardRecovery plan = recoveries.get(id);
        if (plan != null) {
            shards.copies().donorWarnings(id, plan).forEach(console::say);
        }
    }

    /** Returns whether the plan leaves a shard without a leader, or a range without a shard. */
    boolean hasRefusals() {
        return refusals.keySet().stream().anyMatch(this::isLeftOut)
                || gaps.stream()
                        .anyMatch(gap -> !recoveries.containsKey(Objects.requireNonNullElse(gap.retired(), unusedId)));
    }

    /** Carries out the plan. A shard that fails does not hold up the others. */
    void carryOut() {
        List<Integer> ids = List.copyOf(recoveries.keySet());
        for (int i = 0; i < ids.size(); i++) {
            int id = ids.get(i);
            // The plan is older than the recoveries before this one.
            if ((id == ROOT || check(id)) && !recover(id, " (" + (i + 1) + " of " + ids.size() + ")") && id == ROOT) {
                return;
            }
        }
        isConfirmed = true;
    }

    /** Takes a step that the earlier ones have made possible. Returns false if there is none. */
    private boolean goOn(ShardStatus status, Set<Integer> ids) {
        boolean servesAllKeys = gaps.isEmpty() && status.shards().stream().allMatch(shard -> shard.leader() != null);
        for (int id : ids) {
            if (!isDeclined
                    && !tried.contains(id)
                    && (check(id)
                            ? mayLackCopies(id) && recover(id, "")
                            : servesAllKeys && removals.contains(id) && remove(id))) {
                return true;
            }
        }
        return false;
    }

    /** The first plan cannot check the copies of a shard that depends on others. */
    private boolean mayLackCopies(int id) {
        warnOfDonors(id);
        List<String> warnings = shards.copies().planWarnings(id);
        warnings.forEach(console::say);
        try {
            if (warnings.isEmpty() || !asks || console.confirm("Go on with " + name(id) + " without these copies?")) {
                return true;
            }
        } catch (IOException e) {
            console.say("Cannot read the answer: " + e.getMessage());
        }
        isDeclined = true;
        return false;
    }

    private boolean remove(int id) {
        try {
            var _ = shards.restore(id, null, true, false);
            if (!mayLackCopies(id)) {
                return false;
            }
            var _ = shards.restore(id, null, true, true); // Without a node, no shard with keys can be emptied.
            console.say("Removed the retired shard " + id + ".");
            return tried.add(id);
        } catch (Failure e) {
            refusals.put(id, Refusal.of(id, e));
            return false;
        }
    }

    private boolean recover(int id, String count) {
        ShardRecovery plan = Objects.requireNonNull(recoveries.get(id));
        String name = name(id);
        console.say("Recovering " + name + " from node " + Printable.of(plan.from()) + count + "...");
        try {
            recoveries.put(id, shards.recover(id, plan.from(), true));
            tried.removeIf(other -> isRefused(other, FailureReason.OTHER_GROUP_FIRST));
            return true;
        } catch (Failure e) {
            Refusal why = Refusal.of(id, e);
            if (why.reason == FailureReason.RECOVERY_RUNNING || why.reason == FailureReason.HAS_MAJORITY) {
                recoveries.remove(id);
                console.say("Skipping " + name + ": another request recovers it, or it has a majority again.");
            } else {
                refusals.put(id, why);
                console.say("The recovery of " + name + (waitsForAnother(id) ? " must wait. " : " has failed. ")
                        + why.message);
            }
            tried.add(id);
            return false;
        }
    }

    /** Returns whether no running node has a replica from which a group could be recovered. */
    private boolean needsBackup(int id) {
        return (isRefused(id, FailureReason.NEEDS_BACKUP) || isRefused(id, FailureReason.ONLY_OLDER_REPLICAS))
                && !waitsForAnother(id)
                && !awaited.contains(id);
    }

    /**
     * Waits for the leaders of all groups that can get one, and continues a confirmed plan meanwhile. Returns whether
     * the root and all shards have a leader, and each key has a shard.
     */
    boolean awaitLeaders() throws IOException {
        AtomicBoolean hasGoneOn = new AtomicBoolean(true);
        try {
            while (hasGoneOn.getAndSet(false)) {
                finalLooks = 0;
                var _ = shards.await("Some shards have no leader", status -> {
                    Set<Integer> ids = look(status, shards.rootLacksLeader());
                    hasGoneOn.set(isConfirmed && goOn(status, ids));
                    finalLooks = isStuck() ? finalLooks + 1 : 0;
                    return hasGoneOn.get() || isDeclined || isWhole() || finalLooks >= FINAL_LOOKS;
                });
            }
            if (isConfirmed) {
                renewRefusals();
            }
            return isWhole();
        } catch (Failure e) {
            return false;
        }
    }

    /** The recovered groups may know more of a shard that the plan has left out. */
    private void renewRefusals() {
        for (int id : leaderless) {
            if (untouched.contains(id) && needsBackup(id) && check(id)) {
                recoveries.remove(id);
            }
        }
    }

    private boolean isWhole() {
        return leaderless.isEmpty() && gaps.isEmpty();
    }

    /** Returns whether all that is left waits for data that no running node has. */
    private boolean isStuck() {
        return (!gaps.isEmpty() || leaderless.stream().anyMatch(this::needsBackup))
                && leaderless.stream().allMatch(id -> needsBackup(id) || waitsForAnother(id) || blocked.contains(id));
    }

    /** Names the groups without a leader at the last look, and their remedies. */
    String remedies() {
        String lost = names(leaderless.stream().filter(this::needsBackup).map(id -> refusal(id).shard));
        String open = names(leaderless.stream().filter(id -> !needsBackup(id)));
        List<String> sentences = new ArrayList<>();
        if (!lost.isEmpty()) {
            sentences.add("No running node can recover " + lost + ". Start a node that has the data, or restore a"
                    + " backup. 'varve restore --shard' restores a shard alone; see"
                    + " docs/manual/backup.md#one-shard-is-lost.");
        }
        leaderless.stream()
                .filter(id -> needsBackup(id) && isRefused(id, FailureReason.ONLY_OLDER_REPLICAS))
                .map(id -> refusal(id).message)
                .distinct()
                .forEach(sentences::add);
        gaps.forEach(gap -> sentences.add("No shard has " + ShardText.keys(gap) + "."));
        if (!gaps.isEmpty()) {
            sentences.add(
                    "Start a node that had them, and run the command again. Or give them an empty shard with 'varve shards recover "
                            + unusedId
                            + " --from NODE --empty', and fill it with 'varve restore --into'.");
        }
        if (!open.isEmpty() || sentences.isEmpty()) {
            sentences.add("No leader is confirmed for " + (open.isEmpty() ? "the recovered groups" : open)
                    + ". Run the command again for a new plan, or see 'varve doctor'.");
        }
        return String.join(" ", sentences);
    }

    private Refusal refusal(int id) {
        return Objects.requireNonNull(refusals.get(id));
    }

    private static String names(Stream<Integer> ids) {
        return ids.distinct().sorted().map(RecoverCommand::name).collect(Collectors.joining(", "));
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
