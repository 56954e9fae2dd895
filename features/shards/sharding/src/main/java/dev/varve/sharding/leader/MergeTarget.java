package dev.varve.sharding.leader;

import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.Proposer;
import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.copy.PageBuilder;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Intake.Position;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.protocol.MergeHost;
import dev.varve.sharding.protocol.MergeStatus;
import dev.varve.sharding.protocol.MergeStatus.State;
import dev.varve.sharding.protocol.PageReply;
import dev.varve.sharding.protocol.PageReply.Page;
import dev.varve.sharding.protocol.PageRequest;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.Frames;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The target's side of merges during one epoch: {@code docs/design/shards.md}. It keeps the {@link Intake}, pulls
 * the pages of the source, and starts a {@link MergeAttempt} when the job asks for it.
 *
 * <p>At most one write of the intake row is in flight, and a page is written only if no other write or request has
 * followed its request. So the row always describes the copy. Guarded by the sequencer's lock.
 *
 * <p>While the intake is open, the target refuses splits and trims, and logs no swept time. Expiry and the sweeps pass
 * over the source's range, which they would otherwise delete as foreign. Pages skip quotas, and claim space as puts do.
 * A cancel that meets a decision in flight waits for it, and reports that the shards are merged.
 */
final class MergeTarget {

    /** The pause between two pages once the copy has caught up. */
    private static final long CURRENT_MILLIS = 50;

    private static final long RETRY_MILLIS = 250;

    /** The copy restarts after so many such answers in a row. A replica with a longer log may be away for a moment. */
    private static final int COMPACTED_MAX = 4;

    /** An attempt that fails sooner has hardly delayed a client. This node may have lacked the source's leader. */
    private static final long HARMLESS_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private static final long FIRST_BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long LAST_BACKOFF_NANOS = TimeUnit.MINUTES.toNanos(5);

    private final ShardLeader leader;
    private final ShardSteps steps;
    private final Coordinator coordinator;

    /** The committed row. */
    private @Nullable Intake intake;

    /** The source's range while an open row is committed or in flight, and otherwise null. Any thread may read it. */
    private volatile @Nullable KeyRange copied;

    private boolean isWriting;
    private boolean hasEnded;

    /** The orders that wait for the end of a write. */
    private final List<Runnable> afterWrite = new ArrayList<>();

    /** The order that waits for the end of its attempt. */
    private final List<Runnable> afterAttempt = new ArrayList<>();

    /** Grows with each request for a page, and with each write. */
    private long round;

    private @Nullable MergeAttempt attempt;
    private Copy copy = new Copy();

    /** What this leader has learnt about the open intake. */
    private static final class Copy {
        boolean isCurrent;
        boolean hasChanged;
        int compacted;
        long expiryMicros;
        String pageTrouble = "";
        String attemptTrouble = "";

        /** When the last attempt began. */
        long attemptNanos;

        /** The pause after the last attempt that has delayed clients, or 0; and when that attempt has ended. */
        long backoffNanos;

        long failedNanos;
    }

    MergeTarget(ShardLeader leader, Coordinator coordinator, @Nullable Intake intake) {
        this.leader = leader;
        this.steps = leader.steps;
        this.coordinator = coordinator;
        adopt(intake);
    }

    private void adopt(@Nullable Intake row) {
        intake = row;
        copied = row != null && row.isOpen() ? row.plan().source().range() : null;
    }

    @Nullable
    KeyRange copied() {
        return copied;
    }

    /** Returns the command of a decision that is in flight, or null. */
    @Nullable
    PendingCommand decision() {
        return attempt != null && attempt.isProposed() ? attempt.command : null;
    }

    void suspend(StoreException reason) {
        hasEnded = true;
        round++;
        if (attempt != null) {
            attempt.giveUp(String.valueOf(reason.getMessage()));
        }
    }

    // ---- Orders ----

    /** Returns what this leader knows of a job. */
    MergeStatus status(MergePlan plan) {
        Merge retirement = leader.descriptor().mergedInto();
        Intake row = intake;
        if (retirement != null) {
            return MergeStatus.of(retirement.merged() == plan.merged() ? State.MERGED : State.CANCELLED);
        } else if (row == null || row.plan().job() < plan.job()) {
            return MergeStatus.of(
                    leader.descriptor().version() == plan.targetVersion() ? State.COPYING : State.CHANGED);
        } else if (row.plan().job() > plan.job() || !row.isOpen()) {
            return MergeStatus.of(State.CANCELLED);
        }
        return new MergeStatus(
                copy.hasChanged ? State.CHANGED : copy.isCurrent ? State.READY : State.COPYING,
                row.copiedBytes(),
                row.restarts(),
                copy.pageTrouble.isEmpty() ? copy.attemptTrouble : copy.pageTrouble);
    }

    /** Returns whether {@link #open} would write. */
    boolean isNew(MergePlan plan) {
        return status(plan).state() == State.COPYING
                && (intake == null || intake.plan().job() < plan.job());
    }

    /** Defers an order while a write of the intake row or a decision is in flight. Returns whether it has done so. */
    boolean defers(Runnable order) {
        return (isWriting || decision() != null) && afterWrite.add(order);
    }

    /** Opens the intake for a {@linkplain #isNew new} plan. */
    void open(MergePlan plan, Consumer<@Nullable StoreException> ended) {
        var _ = leader.descriptor().mergeWith(plan.source(), plan.merged()); // No key of this shard may be deleted.
        leader.requireNoSplit();
        requireNoIntake();
        copy = new Copy();
        copied = plan.source().range();
        steps.dropSlowRuns(); // A sweep that has begun takes the range as foreign.
        clear(new Intake(plan, true, Position.START, 0, 0), ended);
    }

    void requireNoIntake() {
        if (copied != null) {
            throw new StoreException(
                    StoreException.Kind.OVERLOADED,
                    "shard " + leader.id + " copies a neighbour for a merge; wait for that job, or cancel it");
        }
    }

    /** Makes an attempt if the time is right. The action runs under the lock when that has ended, or at once. */
    void commit(MergePlan plan, List<String> members, Runnable then) {
        long now = steps.state().nanos();
        long aheadMillis =
                TimeUnit.MICROSECONDS.toMillis(copy.expiryMicros - steps.state().clusterMicros());
        if (attempt != null
                || status(plan).state() != State.READY
                || (copy.backoffNanos > 0 && now - copy.failedNanos < copy.backoffNanos)) {
            then.run();
        } else if (aheadMillis > MergeAttempt.FROZEN_MILLIS / 2) {
            copy.attemptTrouble = "the clock of shard " + plan.source().id() + " is " + aheadMillis + " ms ahead";
            then.run();
        } else {
            MergePlan stored = Objects.requireNonNull(intake).plan();
            MergeAttempt next = new MergeAttempt(leader, coordinator, this, stored, members);
            attempt = next;
            copy.attemptNanos = now;
            afterAttempt.add(then);
            next.start();
        }
    }

    /** Closes the intake up to a job that is neither merged nor cancelled. */
    void cancel(MergePlan plan, Consumer<@Nullable StoreException> ended) {
        if (attempt != null) {
            attempt.giveUp("the merge was cancelled");
        }
        clear(new Intake(plan, false, Position.START, 0, 0), failure -> {
            steps.checkDeadlines(); // Expiry has passed over the deadline rows of the copy.
            ended.accept(failure);
        });
    }

    // ---- Attempts ----

    void sourceChanged() {
        copy.hasChanged = true;
    }

    /** @param retired the descriptor if the merge is committed */
    void attemptEnded(@Nullable Descriptor retired, @Nullable StoreException failure) {
        attempt = null;
        if (!hasEnded) {
            leader.decided(retired, failure);
        }
        long now = steps.state().nanos();
        copy.attemptTrouble = failure == null ? "" : String.valueOf(failure.getMessage());
        if (failure == null) {
            adopt(null);
        } else if (now - copy.attemptNanos > HARMLESS_NANOS) {
            copy.backoffNanos = Math.clamp(2 * copy.backoffNanos, FIRST_BACKOFF_NANOS, LAST_BACKOFF_NANOS);
            copy.failedNanos = now;
        }
        HeldLock.take(afterAttempt).forEach(Runnable::run);
        resumeOrders();
        pullAfter(CURRENT_MILLIS);
    }

    private void resumeOrders() {
        HeldLock.take(afterWrite).forEach(Runnable::run);
    }

    // ---- Pages ----

    private void pullAfter(long millis) {
        long asked = ++round;
        if (copied != null && !hasEnded) {
            leader.after(drainsTo() == 0 ? millis : Math.min(millis, CURRENT_MILLIS), () -> ifIn(asked, this::pull));
        }
    }

    private void ifIn(long asked, Runnable step) {
        if (round == asked) {
            step.run();
        }
    }

    private long drainsTo() {
        return attempt == null ? 0 : attempt.drainsTo();
    }

    /** The merged shard would inherit a page that shares the entry of the decision. */
    private boolean mayWrite() {
        return !isWriting
                && !hasEnded
                && decision() == null
                && !leader.descriptor().isRetired();
    }

    /** Asks for the next page, and forgets the earlier requests. The end of a write that is in flight asks again. */
    void pull() {
        Intake from = intake;
        MergeHost host = leader.mergeHost();
        if (from == null || !from.isOpen() || copy.hasChanged || !mayWrite()) {
            return;
        } else if (host == null) {
            pullAfter(CURRENT_MILLIS);
            return;
        }
        long asked = ++round;
        PageRequest request = new PageRequest(from.plan(), from.position(), drainsTo());
        steps.later(() -> host.fetch(request, (reply, free) -> {
            if (reply instanceof Page page) {
                NavigableMap<byte[], PageBuilder.Change> requests = PageWrite.requestsIn(page.changes());
                long pauseMillis = host.pauseMillis(page.changes().frames().length);
                Runnable copiedPage = () -> copied(request, page, pauseMillis);
                Consumer<@Nullable StoreException> reached = failure -> {
                    if (failure == null && round == asked) {
                        received(from, page, requests, free, copiedPage);
                    } else {
                        free.run();
                        ifIn(asked, () -> retry(Objects.requireNonNull(failure)));
                    }
                };
                host.reach(
                        page.needs().level(),
                        page.needs().usersRevision(),
                        failure -> steps.locked(() -> reached.accept(failure)));
            } else {
                steps.locked(() -> ifIn(asked, () -> missed(from, reply)));
            }
        }));
    }

    private void missed(Intake from, PageReply reply) {
        copy.compacted = reply instanceof PageReply.Compacted ? copy.compacted + 1 : 0;
        if (reply instanceof PageReply.Changed) {
            sourceChanged();
        } else if (reply instanceof PageReply.Unavailable unavailable) {
            retry(unavailable.reason());
        } else if (copy.compacted < COMPACTED_MAX || attempt != null) {
            retry("no replica of shard " + from.plan().source().id() + " has the log that the copy needs");
        } else {
            copy.compacted = 0;
            clear(new Intake(from.plan(), true, Position.START, 0, from.restarts() + 1), _ -> {});
        }
    }

    private void retry(StoreException failure) {
        retry(String.valueOf(failure.getMessage()));
    }

    private void retry(String trouble) {
        copy.isCurrent = false;
        copy.pageTrouble = trouble;
        pullAfter(RETRY_MILLIS);
    }

    /** @param free releases the memory of the page */
    private void received(
            Intake from,
            Page page,
            NavigableMap<byte[], PageBuilder.Change> requests,
            Runnable free,
            Runnable copiedPage) {
        copy.compacted = 0;
        if (isSame(from.position(), page.next())) {
            free.run();
            copiedPage.run();
            return;
        }
        long asked = round;
        Intake next =
                new Intake(from.plan(), true, page.next(), from.copiedBytes() + page.scannedBytes(), from.restarts());
        PageWrite.start(
                leader,
                requests,
                (rows, endClaims) -> {
                    Runnable release = () -> {
                        endClaims.run();
                        free.run();
                    };
                    if (round == asked && mayWrite()) {
                        writePage(next, page.changes(), rows, release, copiedPage);
                    } else {
                        release.run();
                    }
                },
                failure -> {
                    free.run();
                    ifIn(asked, () -> retry(failure));
                });
    }

    private static boolean isSame(Position one, Position other) {
        return one.revision() == other.revision()
                && one.part() == other.part()
                && Arrays.equals(one.cursor(), other.cursor());
    }

    private void writePage(Intake next, Slice page, Slice rows, Runnable release, Runnable then) {
        Proposer log = steps.proposer();
        int bytes = page.frames().length + rows.frames().length;
        try {
            log.reserve(page.claim(), bytes);
        } catch (StoreException e) {
            release.run();
            retry(e);
            return;
        }
        write(next, frames -> PageWrite.addTo(frames, page, rows), failure -> {
            release.run();
            if (failure == null && !hasEnded) {
                then.run();
            }
        });
        log.release(bytes); // The log counts the write by now.
    }

    /** Called when the copy has a page. */
    private void copied(PageRequest request, Page page, long pauseMillis) {
        copy.isCurrent = page.isCurrent();
        copy.expiryMicros = page.needs().expiryMicros();
        copy.pageTrouble = "";
        long wanted = drainsTo();
        if (attempt == null || wanted == 0) {
            pullAfter(Math.max(pauseMillis, page.isCurrent() ? CURRENT_MILLIS : 0));
        } else if (request.least() == wanted
                && page.next().revision() >= wanted
                && page.next().isScanned()) {
            round++;
            attempt.drained(page.needs());
        } else {
            pull();
        }
    }

    // ---- Writes ----

    /** Writes the row, and deletes the copy if there may be one. */
    private void clear(Intake next, Consumer<@Nullable StoreException> ended) {
        KeyRange range = copied;
        copy.isCurrent = false;
        SystemRows delete = frames -> {
            if (range != null) {
                Slice.addRangeDelete(frames, Frames.USER, range);
            }
            return frames;
        };
        write(next, delete, ended);
    }

    private void write(Intake next, SystemRows changes, Consumer<@Nullable StoreException> ended) {
        isWriting = true;
        round++;
        steps.write(frames -> changes.addTo(next.addTo(frames)), Long.MAX_VALUE, write -> {
            StoreException failure = write.failure();
            isWriting = false;
            if (failure == null || !failure.outcomeUnknown()) {
                adopt(failure == null ? next : intake);
            }
            if (failure == null) {
                pullAfter(0);
            } else {
                retry(failure);
            }
            if (!hasEnded) {
                leader.decided(null, failure);
            }
            ended.accept(failure);
            resumeOrders();
        });
    }
}
