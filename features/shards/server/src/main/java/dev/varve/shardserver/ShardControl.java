package dev.varve.shardserver;

import dev.varve.protocol.Event;
import dev.varve.protocol.RecoveryCopy;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardRecovery;
import dev.varve.protocol.ShardRestore;
import dev.varve.protocol.ShardRestoreAnswer;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import dev.varve.replication.node.ReplicaCopy;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.shards.Merge;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Gap;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.ArchiverLevels;
import dev.varve.sharding.jobs.BalancerChange;
import dev.varve.sharding.jobs.BalancerReport;
import dev.varve.sharding.jobs.LossPlan;
import dev.varve.sharding.jobs.ShardList;
import dev.varve.sharding.replicas.LostShards;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lists and changes the shards for a client. No call blocks. A call throws a {@link ServiceException} if a right is
 * missing; the future of a change fails with one, on any thread. A job is answered when it has begun. Thread-safe.
 */
public final class ShardControl {

    private final Shards shards;
    private final AuditLog audit;
    private final ShardEvents events;

    /** The result or the plan of a recovery, with the copies of the replicas that it changes. */
    public record Recovered<T>(T result, List<RecoveryCopy> copies) {}

    public ShardControl(Shards shards, AuditLog audit, ShardEvents events) {
        this.shards = shards;
        this.audit = audit;
        this.events = events;
    }

    /** Returns how many shards this node knows; 0 if the cluster has none. */
    public int count() {
        return shards.map().shards().size();
    }

    /** Returns how many shards are retired, and not deleted yet. */
    public int retiredCount() {
        return shards.map().catalogue().retired().size();
    }

    /** Returns how many prefixes are kept. */
    public int keptCount() {
        return shards.map().catalogue().keptPrefixes().size();
    }

    /** Asks all nodes for their replicas. A boundary can be a user's key, so only its readers see it. */
    public CompletableFuture<ShardStatus> list(Caller caller) {
        caller.require(Permission.MONITOR);
        return shards.admin().list().thenApply(list -> of(list).shownIf(caller.current()::mayReadUnder));
    }

    /** Enables shards, if the caller confirms it. Otherwise one stray request could do that for good. */
    public CompletableFuture<ShardJob> enable(
            Caller caller, int replicas, boolean confirmed, boolean paused, long deadlineNanos) {
        caller.require(Permission.ADMIN);
        return job(
                caller,
                "shards-enable",
                replicas + " replicas",
                confirmed
                        ? shards.admin().enable(replicas, paused, caller.sender(), deadlineNanos)
                        : invalid("shards cannot be disabled again", "To accept that, add confirm=true"));
    }

    /** Splits at a key, or a shard near its middle. Exactly one of them must be given. */
    public CompletableFuture<ShardJob> split(
            Caller caller, byte @Nullable [] key, @Nullable Integer shard, long deadlineNanos) {
        caller.require(Permission.ADMIN);
        CompletableFuture<Job> begun;
        if (key != null && shard == null) {
            begun = shards.admin().splitAt(key, caller.sender(), deadlineNanos);
        } else if (key == null && shard != null) {
            begun = shards.admin().split(shard, caller.sender(), deadlineNanos);
        } else {
            begun = invalid("a split needs either a key or a shard", "Give one of them");
        }
        String target = key != null ? "at " + ShownKey.shortened(key) : shard != null ? "shard " + shard : "";
        return job(caller, "shards-split", target, begun);
    }

    /** Merges two neighbours. The note of the answer warns if that stops an archiver. */
    public CompletableFuture<ShardJob> merge(Caller caller, int shard, int other, long deadlineNanos) {
        caller.require(Permission.ADMIN);
        return audited(
                caller,
                "shards-merge",
                "shards " + shard + " and " + other,
                shards.admin().merge(shard, other, caller.sender(), deadlineNanos),
                job -> of(job, 0, 0, mergeWarning()));
    }

    private String mergeWarning() {
        String cause = ArchiverLevels.stoppedByMerge(shards.host());
        return cause == null ? "" : "this merge stops a log archive, since " + cause + ". Upgrade that command";
    }

    /**
     * Moves the replica of a shard.
     *
     * @param from null to add a replica
     * @param to null to remove one
     */
    public CompletableFuture<ShardJob> move(
            Caller caller, int shard, @Nullable String from, @Nullable String to, long deadlineNanos) {
        caller.require(Permission.ADMIN);
        return job(
                caller,
                "shards-move",
                "shard " + shard + (from == null ? "" : " from " + from) + (to == null ? "" : " to " + to),
                shards.admin().move(shard, from, to, caller.sender(), deadlineNanos));
    }

    /** Begins to cancel a move, a split or a merge. */
    public CompletableFuture<ShardJob> cancel(Caller caller, long job, long deadlineNanos) {
        caller.require(Permission.ADMIN);
        return job(caller, "shards-cancel", "job " + job, shards.admin().cancel(job, caller.sender(), deadlineNanos));
    }

    /**
     * Recovers a shard, or the root for 0, from the replica on one node. Answers when that replica leads.
     *
     * @param from null to choose the best replica, for a check
     * @param confirmed false to only check the recovery
     */
    public CompletableFuture<Recovered<ShardRecovery>> recover(
            Caller caller, int shard, @Nullable String from, boolean confirmed, long deadlineNanos) {
        caller.require(Permission.ADMIN);
        AtomicReference<List<ReplicaCopy>> saved = new AtomicReference<>(List.of());
        return audited(
                caller,
                confirmed ? "shards-recover" : "shards-recover-check",
                "shard " + shard + (from == null ? "" : " from " + from),
                shards.admin().recover(shard, from, confirmed, caller.sender(), deadlineNanos, saved::set),
                plan -> new Recovered<>(
                        new ShardRecovery(
                                plan.shard(),
                                plan.survivor().node(),
                                plan.epoch(),
                                time(plan.survivor().lastMicros()),
                                plan.lostNodes(),
                                confirmed),
                        copies(saved)));
    }

    /**
     * Recovers a shard that has no usable replica, from a restored store or without keys. Answers when it has a leader.
     *
     * @param confirmed false to only check the recovery
     */
    public CompletableFuture<Recovered<ShardRestoreAnswer>> restore(
            Caller caller, int shard, @Nullable String from, boolean isEmpty, boolean confirmed, long deadlineNanos) {
        caller.require(Permission.ADMIN);
        AtomicReference<List<ReplicaCopy>> saved = new AtomicReference<>(List.of());
        return audited(
                caller,
                confirmed ? "shards-restore" : "shards-restore-check",
                "shard " + shard + (from == null ? "" : " on " + from)
                        + (isEmpty ? " without keys" : " from its archive"),
                shards.admin().recoverLost(shard, from, isEmpty, confirmed, caller.sender(), deadlineNanos, saved::set),
                plan -> new Recovered<>(
                        new ShardRestoreAnswer(
                                of(plan, confirmed),
                                plan.missing().stream()
                                        .map(keys ->
                                                new Event.Range(bound(keys.start(), caller), bound(keys.end(), caller)))
                                        .toList()),
                        copies(saved)));
    }

    private static List<RecoveryCopy> copies(AtomicReference<List<ReplicaCopy>> saved) {
        return Objects.requireNonNull(saved.get()).stream()
                .map(copy -> new RecoveryCopy(
                        copy.shard(), copy.node(), copy.path(), copy.sizeBytes(), copy.roomBytes(), copy.trouble()))
                .toList();
    }

    private static @Nullable ShownKey bound(byte @Nullable [] key, Caller reader) {
        return key == null || key.length == 0 ? null : ShownKey.shortened(key).shownIf(reader::mayReadUnder);
    }

    /** Forbids splits inside a prefix, or allows them again. The result repeats {@code kept}. */
    public CompletableFuture<Boolean> keep(Caller caller, byte[] prefix, boolean kept, long deadlineNanos) {
        caller.require(Permission.ADMIN);
        return audited(
                caller,
                kept ? "shards-keep" : "shards-keep-stop",
                ShownKey.shortened(prefix).toString(),
                kept
                        ? shards.admin().keep(prefix, caller.sender(), deadlineNanos)
                        : shards.admin().unkeep(prefix, caller.sender(), deadlineNanos),
                done -> kept);
    }

    /** Changes those settings of the balancer that are not null. */
    public CompletableFuture<Boolean> setBalancer(
            Caller caller,
            @Nullable Boolean paused,
            @Nullable Long maxShardBytes,
            @Nullable Duration replaceAfter,
            @Nullable Duration rest,
            long deadlineNanos) {
        caller.require(Permission.ADMIN);
        String target = Stream.of(
                        paused == null ? "" : paused ? "pause" : "resume",
                        maxShardBytes == null ? "" : "shards of " + maxShardBytes + " bytes",
                        replaceAfter == null ? "" : "replace after " + replaceAfter.toSeconds() + " s",
                        rest == null ? "" : "rest " + rest.toSeconds() + " s")
                .filter(words -> !words.isEmpty())
                .collect(Collectors.joining(", "));
        BalancerChange change = new BalancerChange(paused, maxShardBytes, replaceAfter, rest);
        return audited(
                caller,
                "shards-balancer",
                target,
                shards.admin().setBalancer(change, caller.sender(), deadlineNanos),
                done -> true);
    }

    /** Begins to drain a node, or stops that. The result repeats {@code drained}. */
    public CompletableFuture<Boolean> drain(Caller caller, String node, boolean drained, long deadlineNanos) {
        caller.require(Permission.ADMIN);
        return audited(
                caller,
                drained ? "shards-drain" : "shards-drain-stop",
                node,
                shards.admin().drain(node, drained, caller.sender(), deadlineNanos),
                done -> drained);
    }

    private static CompletableFuture<Job> invalid(String cause, String remedy) {
        return CompletableFuture.failedFuture(new ServiceException(
                ServiceException.Kind.INVALID_ARGUMENT, cause + "; nothing was changed. " + remedy));
    }

    private CompletableFuture<ShardJob> job(Caller caller, String action, String target, CompletableFuture<Job> begun) {
        return audited(caller, action, target, begun, job -> of(job, 0, 0, ""));
    }

    private <T extends @Nullable Object, R> CompletableFuture<R> audited(
            Caller caller, String action, String target, CompletableFuture<T> change, Function<T, R> answer) {
        CompletableFuture<R> result = new CompletableFuture<>();
        var _ = change.thenApply(answer).whenComplete((value, failure) -> {
            ServiceException known = failure == null ? null : ServiceException.ofRead(Tasks.unwrap(failure));
            audit.done(caller, action, target, known);
            events.ordered(caller.name(), action, target, known);
            var _ = known == null ? result.complete(value) : result.completeExceptionally(known);
        });
        return result;
    }

    // ---- Records for clients ----

    private ShardStatus of(ShardList list) {
        return new ShardStatus(
                list.replicas(),
                list.shards().stream()
                        .map(shard -> of(shard, shards.newShards().isStarting(shard)))
                        .toList(),
                list.keptPrefixes().stream().map(ShownKey::shortened).toList(),
                list.jobs().stream()
                        .map(each -> of(each.job(), each.doneBytes(), each.totalBytes(), each.waiting()))
                        .toList(),
                list.nodes().stream().map(ShardControl::of).toList(),
                list.replicas() == 0 ? null : of(list.balancing(), list.balancer()),
                list.retired().stream()
                        .map(old -> new ShardStatus.Retired(
                                of(old.shard(), false), old.mergedInto(), unlessEmpty(old.waiting())))
                        .toList(),
                list.gaps().stream().map(gap -> of(gap, list.retired())).toList());
    }

    private static ShardStatus.Gap of(Gap gap, List<ShardList.Retired> retired) {
        Integer newest = retired.stream()
                .map(ShardList.Retired::shard)
                .filter(shard -> shard.range().overlaps(gap.range()))
                .map(ShardList.Shard::id)
                .max(Integer::compare)
                .orElse(null);
        return new ShardStatus.Gap(
                shown(gap.range().start()), shown(gap.range().end()), gap.previous(), gap.next(), newest);
    }

    private static ShardRestore of(LossPlan plan, boolean recovered) {
        LostShards.Archive archive = plan.archive();
        Merge merge = plan.row().descriptor().mergedInto();
        return new ShardRestore(
                plan.row().id(),
                plan.node(),
                plan.row().epoch(),
                archive == null ? null : archive.descriptor().id(),
                archive == null ? null : time(archive.lastMicros()),
                plan.isPartial(),
                merge == null ? null : merge.merged(),
                recovered);
    }

    private static ShardStatus.Node of(ShardList.Node node) {
        return new ShardStatus.Node(
                node.name(),
                node.answers(),
                node.replicas(),
                node.replicaLimit(),
                node.roomBytes(),
                node.diskBytes(),
                unlessEmpty(node.zone()),
                node.draining(),
                node.votes(),
                node.silence().toSeconds());
    }

    private static ShardStatus.Balancer of(Catalogue.Balancing settings, BalancerReport report) {
        return new ShardStatus.Balancer(
                settings.paused(),
                settings.maxShardBytes(),
                report.splitBytes() == 0
                        ? settings.maxShardBytes()
                        : Math.min(settings.maxShardBytes(), report.splitBytes()),
                settings.replaceAfter().toSeconds(),
                settings.rest().toSeconds(),
                report.emptyShards(),
                report.obstacles().stream()
                        .map(obstacle -> new ShardStatus.Obstacle(
                                obstacle.rule().label(),
                                label(obstacle.cause()).replace('_', '-'),
                                obstacle.shard() == 0 ? null : obstacle.shard(),
                                obstacle.node(),
                                obstacle.text()))
                        .toList());
    }

    private static ShardStatus.Shard of(ShardList.Shard shard, boolean starting) {
        return new ShardStatus.Shard(
                shard.id(),
                shown(shard.range().start()),
                shown(shard.range().end()),
                shard.leader(),
                shard.sizeBytes(),
                shard.liveBytes(),
                shard.dataBytes() < 0 ? null : shard.dataBytes(),
                shard.replicas().stream()
                        .map(replica -> new ShardStatus.Replica(
                                replica.node(),
                                label(replica.state()),
                                replica.sizeBytes(),
                                replica.lag(),
                                unlessEmpty(replica.trouble())))
                        .toList(),
                shard.pinned(),
                starting);
    }

    private static ShardJob of(Job job, long doneBytes, long totalBytes, String waiting) {
        return new ShardJob(
                job.number(),
                label(job.kind()),
                label(job.step()),
                job.shard(),
                job.child() == 0 ? null : job.child(),
                shown(job.key()),
                job.from(),
                job.to(),
                time(job.startedMicros()),
                job.isRunning() ? null : time(job.endedMicros()),
                doneBytes,
                totalBytes,
                note(job, waiting),
                unlessEmpty(job.rule()),
                unlessEmpty(job.reason()),
                job.partner() == 0 ? null : job.partner());
    }

    private static @Nullable String note(Job job, String waiting) {
        if (job.isCancelling()) {
            return "it is being cancelled" + (waiting.isEmpty() ? "" : "; " + waiting);
        }
        return unlessEmpty(job.isRunning() ? waiting : job.note());
    }

    private static @Nullable ShownKey shown(byte @Nullable [] key) {
        return key == null || key.length == 0 ? null : ShownKey.shortened(key);
    }

    private static String label(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT);
    }

    private static @Nullable String unlessEmpty(String text) {
        return text.isEmpty() ? null : text;
    }

    private static Instant time(long micros) {
        return Instant.EPOCH.plus(micros, ChronoUnit.MICROS).truncatedTo(ChronoUnit.MILLIS);
    }
}
