package dev.varve.service.quotas;

import dev.varve.commands.EvictKeys;
import dev.varve.commands.Outcome;
import dev.varve.commands.collections.Head;
import dev.varve.commands.quotas.LastReads;
import dev.varve.commands.quotas.Quota;
import dev.varve.commands.shards.Descriptor;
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
 */
final class Eviction implements Job {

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

    private byte[] hand;
    private boolean hasWrapped;
    private boolean hasTurned;
    private boolean insists;
    private long freedBytes;

    private List<EvictKeys.Victim> candidates = List.of();
    private @Nullable CompletableFuture<long[]> reads;
    private final List<Sent> sent = new ArrayList<>();

    private record Sent(List<EvictKeys.Victim> victims, CompletableFuture<Outcome> outcome) {}

    Eviction(LedPart part, Quota quota, long wantedBytes, long cutoff, byte[] origin, boolean mayInsist) {
        this.part = part;
        this.ledger = part.ledger;
        this.quota = quota;
        this.wantedBytes = wantedBytes;
        this.cutoff = cutoff;
        this.mayInsist = mayInsist;
        this.origin = origin;
        this.hand = origin;
    }

    /** Returns whether a whole turn has freed less than half of what was wanted. */
    boolean hasFallenShort() {
        return hasTurned && freedBytes < Math.ceilDiv(wantedBytes, 2);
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
        if (hasFallenShort() && mayInsist && !insists) {
            insists = true;
            hasWrapped = false;
            hasTurned = false;
        }
        if (hasTurned || leftBytes() <= 0 || !ledger.meter.isFor(quota)) {
            return Next.NOTHING;
        }
        candidates = walk();
        reads = part.lastReadsAndQuotas(candidates.stream()
                .mapToLong(each -> LastReads.hash(each.key()))
                .toArray());
        return Next.STEP;
    }

    private long leftBytes() {
        return Math.min(wantedBytes - freedBytes, ledger.excessBytes());
    }

    /** Moves the hand, and returns the candidates that it has passed. */
    private List<EvictKeys.Victim> walk() {
        List<EvictKeys.Victim> found = new ArrayList<>();
        KeyRange rest = new KeyRange(hand, hasWrapped ? origin : part.range.end());
        try (StoredCursor keys = part.replica.store().reader().newest().keys(rest, Order.ASCENDING, false)) {
            long keyBytes = 0;
            for (int seen = 0;
                    seen < STEP_KEYS && found.size() < STEP_CANDIDATES && keyBytes < STEP_KEY_BYTES;
                    seen++) {
                if (rest.isEmpty() || !keys.next()) {
                    hand = hasWrapped ? origin : Descriptor.start(part.range);
                    hasTurned = hasWrapped;
                    hasWrapped = true;
                    return found;
                } else if (insists || keys.revision() <= cutoff) {
                    keyBytes += keys.key().length;
                    addCandidate(keys, found);
                }
            }
            hand = KeyRange.successor(keys.key());
        }
        return found;
    }

    private static void addCandidate(StoredCursor at, List<EvictKeys.Victim> found) {
        try {
            long bytes = at.isHead() ? Head.decode(at.value()).storedBytes() : at.valueLength();
            found.add(new EvictKeys.Victim(at.key(), at.revision(), at.key().length + bytes));
        } catch (StoreException e) {
            // A damaged head must not stop the eviction of other keys. It may be repaired.
        }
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
