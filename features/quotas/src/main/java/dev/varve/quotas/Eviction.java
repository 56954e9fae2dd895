package dev.varve.quotas;

import dev.varve.sequencer.EvictKeys;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.quotas.LastReads;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredCursor;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Frees some bytes of a part. It walks the keys like the hand of a clock, and begins at a key with an old use. A key
 * whose revision is not after the cutoff is a candidate, and becomes a victim unless a node has read it since.
 *
 * <p>The node catches up with the root after it has found candidates. So however far it has lagged, a key that was
 * written after the removal of the quota is no victim.
 *
 * <p>A whole turn can find too little, if all keys are in constant use. The eviction may then <em>insist</em>, and take
 * any keys in a second turn.
 *
 * <p>A quota may evict only keys with a deadline. The hand then jumps over the {@link LastingRuns}. If the rest has too
 * few such keys, a further turn also walks the runs.
 */
final class Eviction implements QuotaJob {

    /** A step ends after so many keys, candidates, or bytes in the keys of the candidates. */
    private static final int STEP_KEYS = 8192;

    private static final int STEP_CANDIDATES = 2000;
    private static final int STEP_KEY_BYTES = 256 << 10;

    /** Other writers of its keys wait while a command runs. */
    private static final int COMMAND_KEYS = 250;

    /** The room that a victim takes in a write besides the copies of its key. */
    private static final int VICTIM_BYTES = 64;

    private final LedPart part;
    private final Ledger ledger;
    private final Quota quota;
    private final long wantedBytes;
    private final long cutoff;
    private final boolean mayInsist;

    /** The key at which the turn began. */
    private final byte[] origin;

    /** The ranges that the hand jumps over, in order. */
    private List<KeyRange> lastingRuns;

    /** The bytes of the evictable keys that the hand has passed, whatever their use. */
    private long passedBytes;

    private byte[] hand;
    private boolean hasWrapped;
    private boolean hasTurned;
    private boolean insists;
    private long freedBytes;

    private List<EvictKeys.Victim> candidates = List.of();
    private @Nullable CompletableFuture<long[]> reads;
    private final List<Sent> sent = new ArrayList<>();

    private record Sent(List<EvictKeys.Victim> victims, CompletableFuture<Outcome> outcome) {}

    Eviction(
            LedPart part,
            Quota quota,
            long wantedBytes,
            long cutoff,
            byte[] origin,
            List<KeyRange> lastingRuns,
            boolean mayInsist) {
        this.part = part;
        this.ledger = part.ledger;
        this.quota = quota;
        this.wantedBytes = wantedBytes;
        this.cutoff = cutoff;
        this.mayInsist = mayInsist;
        this.origin = origin;
        this.lastingRuns = lastingRuns;
        this.hand = origin;
    }

    /** Returns whether a whole turn has freed less than half of what was wanted. */
    boolean hasFallenShort() {
        return hasTurned && freedBytes < Math.ceilDiv(wantedBytes, 2);
    }

    /** Returns whether even insisting has freed nothing, as when the only evictable key is damaged. */
    boolean wasInVain() {
        return insists && hasTurned && freedBytes == 0;
    }

    @Override
    public Next step() {
        if ((reads != null && !reads.isDone()) || sent.stream().anyMatch(each -> !each.outcome.isDone())) {
            return Next.ANSWER;
        } else if (reads != null) {
            delete(choose(reads.join()));
            reads = null;
            return Next.STEP;
        }
        book();
        if (hasFallenShort() && !lastingRuns.isEmpty() && passedBytes < Math.ceilDiv(wantedBytes, 2)) {
            lastingRuns = List.of();
            turnAgain();
        } else if (hasFallenShort() && mayInsist && !insists) {
            insists = true;
            turnAgain();
        }
        if (hasTurned || leftBytes() <= 0 || !ledger.meter.isFor(quota)) {
            return Next.NOTHING;
        }
        candidates = walk();
        if (!candidates.isEmpty()) {
            reads = part.lastReadsAndQuotas(candidates.stream()
                    .mapToLong(each -> LastReads.hash(each.key()))
                    .toArray());
        }
        return Next.STEP;
    }

    private void turnAgain() {
        hasWrapped = false;
        hasTurned = false;
    }

    private long leftBytes() {
        return Math.min(wantedBytes - freedBytes, ledger.excessBytes());
    }

    /** Moves the hand, and returns the candidates that it has passed. */
    private List<EvictKeys.Victim> walk() {
        List<EvictKeys.Victim> found = new ArrayList<>();
        KeyRange rest = new KeyRange(hand, hasWrapped ? origin : part.range.end());
        KeyRange run = lastingRuns.stream().filter(rest::overlaps).findFirst().orElse(null);
        KeyRange stretch = run == null ? rest : rest.before(Descriptor.start(run));
        if (!stretch.isEmpty() && !walk(stretch, found)) {
            return found;
        } else if (run != null) {
            hand = Objects.requireNonNull(run.end());
        } else {
            hand = hasWrapped ? origin : Descriptor.start(part.range);
            hasTurned = hasWrapped;
            hasWrapped = true;
        }
        return found;
    }

    /** Returns whether the step has reached the end of a range. Otherwise it moves the hand to where it has ended. */
    private boolean walk(KeyRange stretch, List<EvictKeys.Victim> found) {
        try (StoredCursor keys = part.replica.store().reader().newest().keys(stretch, Order.ASCENDING, false)) {
            long keyBytes = 0;
            for (int seen = 0;
                    seen < STEP_KEYS && found.size() < STEP_CANDIDATES && keyBytes < STEP_KEY_BYTES;
                    seen++) {
                if (!keys.next()) {
                    return true;
                } else if (quota.whenFull().mayEvict(keys.deadlineMicros())) {
                    keyBytes += pass(keys, found);
                }
            }
            hand = KeyRange.successor(keys.key());
            return false;
        }
    }

    /** Passes an evictable key. Returns its length if it is a candidate, and otherwise 0. */
    private int pass(StoredCursor at, List<EvictKeys.Victim> found) {
        boolean isCandidate = insists || at.revision() <= cutoff;
        if (!isCandidate && lastingRuns.isEmpty()) {
            return 0; // Its size does not matter.
        }
        try {
            long bytes =
                    at.key().length + (at.isHead() ? Head.decode(at.value()).storedBytes() : at.valueLength());
            passedBytes += bytes;
            if (isCandidate) {
                found.add(new EvictKeys.Victim(at.key(), at.revision(), bytes));
            }
        } catch (StoreException e) {
            // A damaged head must not stop the eviction of other keys. It may be repaired.
        }
        return isCandidate ? at.key().length : 0;
    }

    /** Returns as many victims as are needed. The hand goes back to the first candidate that is not. */
    private List<EvictKeys.Victim> choose(long[] lastReads) {
        List<EvictKeys.Victim> victims = new ArrayList<>();
        long left = leftBytes();
        for (int i = 0; i < candidates.size(); i++) {
            EvictKeys.Victim candidate = candidates.get(i);
            if (left <= 0) {
                hand = candidate.key();
                hasWrapped = Arrays.compareUnsigned(hand, origin) < 0;
                hasTurned = false;
                break;
            } else if (insists || lastReads[i] <= cutoff) {
                victims.add(candidate);
                left -= candidate.sizeBytes();
            }
        }
        return victims;
    }

    private void delete(List<EvictKeys.Victim> victims) {
        // A key is in its delete, in its deadline row, in the deletes of its rows, and in two events.
        long bytesMax = part.replica.store().options().maxBatchBytes() / 8;
        long bytes = 0;
        for (int from = 0, to = 1; to <= victims.size(); to++) {
            bytes += VICTIM_BYTES + victims.get(to - 1).key().length;
            if (to == victims.size() || to - from == COMMAND_KEYS || bytes >= bytesMax) {
                List<EvictKeys.Victim> some = victims.subList(from, to);
                sent.add(new Sent(some, part.submit(new EvictKeys(ledger.meter, quota, some, insists))));
                from = to;
                bytes = 0;
            }
        }
        if (insists && !victims.isEmpty()) {
            ledger.meter.hurry(part.nanos());
        }
    }

    /** Enters the outcomes of the commands. Throws the first failure. */
    private void book() {
        StoreException failure = null;
        for (Sent each : sent) {
            if (each.outcome.join() instanceof Outcome.Committed done) {
                BitSet deleted = BitSet.valueOf(
                        Objects.requireNonNull(done.results().getFirst().value()));
                long bytes = deleted.stream()
                        .mapToLong(i -> each.victims.get(i).sizeBytes())
                        .sum();
                freedBytes += bytes;
                part.evicted(deleted.cardinality(), bytes);
            } else if (failure == null && each.outcome.join() instanceof Outcome.Failed failed) {
                failure = failed.failure();
            }
        }
        sent.clear();
        if (failure != null) {
            throw failure;
        }
    }
}
