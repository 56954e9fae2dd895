package dev.varve.quotas;

import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.WhenFull;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A part whose store this node leads. It decides when to count and when to evict, and does one of these at a time. An
 * eviction always follows a fresh count. Used by the keeper's thread.
 */
final class LedPart {

    private static final Logger logger = LoggerFactory.getLogger(LedPart.class);

    /** A prefix that may be full is counted again when this part of its limit has been written. */
    private static final int LAG_DIVISOR = 16;

    /** An eviction needs a count that has ended within this time. */
    private static final long FRESH_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** The pause after an eviction that has found too little. */
    private static final long SHORT_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** How soon a part needs a job. */
    enum Need {
        /** Writers wait for it, or will soon. */
        URGENT,
        /** The part has no count. */
        FIRST,
        /** The count is outdated, but the limit is not at stake. */
        LATER,
        NONE
    }

    final Ledger ledger;
    final Replica replica;
    final KeyRange range;
    private final QuotaKeeper keeper;

    /** Where the last count has found the oldest use. */
    private byte[] oldestPlace;

    /** The lasting runs of the last count, while an eviction can follow it. */
    private List<KeyRange> lastingRuns = List.of();

    /** The action of the quota when the last count began. It decides which keys the count has picked. */
    private @Nullable WhenFull countedFor;

    private @Nullable QuotaJob job;

    /** Where the last count began; in the ledger, and in the store. */
    private Ledger.Mark begin = new Ledger.Mark(0, 0);

    private long beginRevision;
    private long countedNanos;

    /** Whether the last count may have missed the share of a spanning write. */
    private boolean isProvisional;

    private boolean hasEvictedSinceCount;
    private boolean hasFallenShort;
    private boolean hasFailed;
    private long pausedUntilNanos;

    LedPart(QuotaKeeper keeper, Ledger ledger, Replica replica, KeyRange range) {
        this.keeper = keeper;
        this.ledger = ledger;
        this.replica = replica;
        this.range = range;
        this.oldestPlace = Descriptor.start(range);
        this.pausedUntilNanos = keeper.nanos();
    }

    /** Returns the keys that a replica has if this node leads it, or null. */
    static @Nullable KeyRange ledKeys(Replica replica) {
        if (!(replica instanceof ShardReplica group)) {
            return KeyRange.all();
        }
        return group.requests().decides() && group.follower().knowsKeys()
                ? group.descriptor().range()
                : null;
    }

    boolean isBusy() {
        return job != null;
    }

    boolean awaitsFirstCount() {
        return !hasFailed && ledger.own(range) == null;
    }

    long countedNanos() {
        return countedNanos;
    }

    Need need(long nowNanos) {
        if (job != null || nowNanos - pausedUntilNanos < 0) {
            return Need.NONE;
        }
        QuotaPart part = ledger.own(range);
        if (part == null) {
            return ledger.meter.hasWaiters() ? Need.URGENT : Need.FIRST;
        }
        Quota quota = ledger.meter.quota();
        Ledger.Mark mark = ledger.mark();
        boolean lags = mark.writtenBytes() - begin.writtenBytes() >= quota.maxBytes() / LAG_DIVISOR;
        boolean isOver = quota.evicts() && ledger.usedBytes() > quota.maxBytes();
        if (countedFor != quota.whenFull()
                || (lags && ledger.mayBeFull(nowNanos))
                || (isOver && (part.lacksUses() || ledger.shareBytes(range, nowNanos) > 0))) {
            return Need.URGENT;
        }
        return mark.changes() != begin.changes() || isProvisional ? Need.LATER : Need.NONE;
    }

    /** Starts the job that the part needs. */
    void start(long nowNanos) {
        if (!startEviction(nowNanos)) {
            QuotaPart part = ledger.own(range);
            Quota quota = ledger.meter.quota();
            boolean wantsUses = quota.evicts() && ledger.mayBeFull(nowNanos);
            long expectedBytes = part != null && wantsUses ? Math.max(1, part.evictableBytes()) : 0;
            begin = ledger.mark();
            beginRevision = replica.store().revision();
            job = new PartCount(replica, range, quota, expectedBytes, this::lastReads, keeper.random);
        }
    }

    private boolean startEviction(long nowNanos) {
        Quota quota = ledger.meter.quota();
        QuotaPart part = ledger.own(range);
        if (part == null || !quota.evicts() || countedFor != quota.whenFull() || !isFresh(nowNanos)) {
            return false;
        }
        long share = ledger.shareBytes(range, nowNanos);
        if (share > 0) {
            hasEvictedSinceCount = true;
            job = new Eviction(this, quota, share, part.cutoff(share), oldestPlace, lastingRuns, hasFallenShort);
        }
        return share > 0;
    }

    private boolean isFresh(long nowNanos) {
        return !hasEvictedSinceCount && nowNanos - countedNanos < FRESH_NANOS;
    }

    /** Takes a step of the job, if there is one. Returns whether another step can follow at once. */
    boolean step() {
        QuotaJob running = job;
        if (running == null) {
            if (!lastingRuns.isEmpty() && !isFresh(nanos())) {
                lastingRuns = List.of();
            }
            return false;
        }
        try {
            QuotaJob.Next next = running.step();
            if (next == QuotaJob.Next.NOTHING) {
                job = null;
                ended(running);
            }
            return next != QuotaJob.Next.ANSWER;
        } catch (RuntimeException e) { // Such as damage, a full disk, or a lost leadership.
            if (!hasFailed && isStillLed()) {
                logger.warn(
                        "cannot keep quota {}, and will try again: {}",
                        ledger.meter.quota().id(),
                        e.toString());
            }
            job = null;
            hasFailed = true;
            pausedUntilNanos = nanos() + RETRY_NANOS;
            if (running instanceof PartCount) {
                end();
            }
            return false;
        }
    }

    private void ended(QuotaJob done) {
        if (done instanceof Eviction eviction) {
            hasFailed = false;
            hasFallenShort = eviction.hasFallenShort();
            pausedUntilNanos = nanos() + (eviction.wasInVain() ? RETRY_NANOS : hasFallenShort ? SHORT_NANOS : 0);
        } else if (done instanceof PartCount count && isStillLed()) { // After a split it may have seen the trim.
            countedNanos = nanos();
            hasEvictedSinceCount = false;
            hasFailed &= ledger.own(range) != null;
            isProvisional =
                    replica instanceof ShardReplica group && !group.follower().isSettled(range, beginRevision);
            oldestPlace = count.oldestPlace();
            lastingRuns = count.lastingRuns();
            countedFor = count.quota().whenFull();
            ledger.counted(count.part(), begin, countedNanos);
            var _ = startEviction(countedNanos); // It keeps the place of the count, which would age in a queue.
        }
    }

    private boolean isStillLed() {
        KeyRange keys = ledKeys(replica);
        return keys != null && Descriptor.intersection(range, keys).equals(range);
    }

    /** Stops reporting the part. */
    void end() {
        ledger.disown(range, nanos());
        ledger.meter.forgetUploads(range);
    }

    // ---- For the jobs ----

    long nanos() {
        return keeper.nanos();
    }

    void evicted(int keys, long bytes) {
        keeper.evictedKeys.addAndGet(keys);
        ledger.meter.evicted(keys);
        ledger.evicted(range, keys, bytes);
    }

    CompletableFuture<long[]> lastReads(long[] hashes) {
        return keeper.waking(keeper.exchange.lastReads(ledger.meter, hashes));
    }

    /** Like {@link #lastReads}, but ends only when this node knows each change of the quotas that was made so far. */
    CompletableFuture<long[]> lastReadsAndQuotas(long[] hashes) {
        return keeper.waking(lastReads(hashes).thenCombine(keeper.catchUpWithRoot(), (reads, _) -> reads));
    }

    /** Lets the sequencer of this node decide an operation. It fails if another node leads by now. */
    CompletableFuture<Outcome> submit(Operation operation) {
        keeper.awaitMeters();
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        Command command = new Write().add(operation).command(Sender.SYSTEM);
        if (replica instanceof ShardReplica group) {
            group.requests().decide(command, outcome::complete);
        } else {
            replica.submit(command, Durability.MAJORITY, WriteSequencer.NO_DEADLINE, outcome::complete);
        }
        return keeper.waking(outcome);
    }
}
