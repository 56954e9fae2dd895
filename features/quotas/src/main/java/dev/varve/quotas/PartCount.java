package dev.varve.quotas;

import dev.varve.replication.node.Replica;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.quotas.LastReads;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.Stored;
import dev.varve.storage.engine.KeySample;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Counts a part from a {@link KeySample}, as {@code varve du} does with a large folder. If the part may have to lose
 * keys, the count also picks some hundred of them at random, each by its size, and finds their last uses.
 *
 * <p>If the quota evicts only keys with a deadline, the count picks only those. It also finds the size of the others,
 * and the {@link LastingRuns}.
 */
final class PartCount implements QuotaJob, KeySample.Visitor {

    private static final int STEP_ENTRIES = 4096;

    /** The sample skips at most this part of what it has counted before. The error is then about 3 %. */
    private static final int GAP_DIVISOR = 512;

    /** The sample skips nothing among so many keys and rows, so the count of a small part is exact. */
    private static final int EXACT_ENTRIES = 20_000;

    private static final int PICKS = 512;

    /** A pick keeps only so much of its key. */
    private static final int PLACE_BYTES = 512;

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Pick(long hash, long revision, byte[] place) {}

    /** @param bytes those of its own entry, times the weight. Both are 0 if the sample has skipped that entry */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Owner(byte[] key, long bytes, int weight, boolean expires) {}

    private final Store store;
    private final KeyRange range;
    private final Quota quota;
    private final KeySample sample;
    private final Function<long[], CompletableFuture<long[]>> lastReads;
    private final RandomGenerator random;
    private final List<Pick> picks = new ArrayList<>();
    private final LastingRuns runs = new LastingRuns();
    private long keys;
    private long bytes;
    private long evictableBytes;
    private long entries;

    /** The key of the last entry, if the quota evicts only keys with a deadline. */
    private @Nullable Owner owner;

    /** The mean distance between two picks, in bytes; 0 if the count picks nothing. */
    private double spacing;

    /** The place of the next pick among the evictable bytes. */
    private double nextPick;

    /** Null until the sample has ended. */
    private @Nullable CompletableFuture<long[]> reads;

    /**
     * @param expectedBytes about the evictable size of the part if the count is to find the last uses; otherwise 0
     * @param lastReads asks all nodes when they last read the keys with some hashes
     */
    PartCount(
            Replica replica,
            KeyRange range,
            Quota quota,
            long expectedBytes,
            Function<long[], CompletableFuture<long[]>> lastReads,
            RandomGenerator random) {
        this.store = replica.store();
        this.range = range;
        this.quota = quota;
        this.lastReads = lastReads;
        this.random = random;
        this.spacing = (double) expectedBytes / PICKS;
        this.nextPick = spacing * random.nextExponential();
        long expiredMicros = replica.overdue().latestMicros(Consistency.STALE);
        this.sample = store.state().sample(Descriptor.start(range), range.end(), expiredMicros, this);
    }

    @Override
    public Next step() {
        if (reads == null) {
            if (store.reader().read(sample, STEP_ENTRIES)) {
                return Next.STEP;
            }
            reads = lastReads.apply(picks.stream().mapToLong(Pick::hash).toArray());
        }
        return reads.isDone() ? Next.NOTHING : Next.ANSWER;
    }

    /** Returns the result, after the last step. */
    QuotaPart part() {
        long[] uses = IntStream.range(0, picks.size())
                .mapToLong(this::lastUse)
                .sorted()
                .toArray();
        long[] slices = new long[uses.length == 0 ? 0 : QuotaPart.SLICES];
        Arrays.setAll(slices, i -> uses[Math.ceilDiv((i + 1) * uses.length, QuotaPart.SLICES) - 1]);
        return new QuotaPart(range, bytes, bytes - evictableBytes, keys, 0, slices);
    }

    /** Returns the quota for which the part was counted. */
    Quota quota() {
        return quota;
    }

    /** Returns ranges in which the sample has found nothing to evict, in order. */
    List<KeyRange> lastingRuns() {
        return runs.ranges();
    }

    /** Returns a place in the part that is at, or shortly before, the pick with the oldest use. */
    byte[] oldestPlace() {
        return IntStream.range(0, picks.size())
                .boxed()
                .min(Comparator.comparingLong(this::lastUse))
                .map(oldest -> picks.get(oldest).place)
                .filter(range::contains)
                .orElse(Descriptor.start(range));
    }

    private long lastUse(int pick) {
        return Math.max(Objects.requireNonNull(reads).join()[pick], picks.get(pick).revision);
    }

    @Override
    public void key(byte[] key, long keyBytes, int weight) {
        keys += weight;
        bytes += weight * keyBytes;
        entries++;
        if (quota.evictsOnlyExpiring()) {
            enter(new Owner(key, weight * keyBytes, weight, false));
        } else {
            addEvictable(key, weight * keyBytes);
        }
    }

    @Override
    public void deadline(long deadlineMicros, int weight) {
        if (owner != null) {
            owner = new Owner(owner.key, owner.bytes, weight, true);
            addEvictable(owner.key, owner.bytes);
        }
    }

    @Override
    public void row(byte[] key, long rowBytes, int weight) {
        bytes += weight * rowBytes;
        entries++;
        if (!quota.evictsOnlyExpiring() || expires(key)) {
            addEvictable(key, weight * rowBytes);
        }
    }

    /** Returns whether the key of a row has a deadline. */
    private boolean expires(byte[] key) {
        if (owner != null && Arrays.equals(owner.key, key)) {
            return owner.expires;
        }
        Stored head = store.reader().newest().find(key, false);
        boolean expires = head != null && head.deadlineMicros() != 0;
        enter(new Owner(key, 0, 0, expires));
        return expires;
    }

    /** Goes on to the next key. Only now is it certain that the last one has no deadline. */
    private void enter(Owner next) {
        if (owner != null && !owner.expires) {
            runs.extend(owner.key, owner.weight);
        } else {
            runs.end();
        }
        owner = next;
    }

    private void addEvictable(byte[] key, long more) {
        evictableBytes += more;
        if (spacing > 0 && nextPick < evictableBytes) {
            pick(key);
        }
    }

    /** Picks a key as often as its bytes are hit. Beyond a limit, half of the picks go and the spacing doubles. */
    private void pick(byte[] key) {
        Stored stored = store.reader().newest().find(key, false);
        byte[] place = Arrays.copyOf(key, Math.min(key.length, PLACE_BYTES));
        for (; nextPick < evictableBytes; nextPick += spacing * random.nextExponential()) {
            if (stored != null) {
                picks.add(new Pick(LastReads.hash(key), stored.revision(), place));
            }
            if (picks.size() >= 2 * PICKS) {
                picks.removeIf(_ -> random.nextBoolean());
                spacing *= 2;
            }
        }
    }

    @Override
    public KeySample.@Nullable Gap gap() {
        return entries < EXACT_ENTRIES ? null : new KeySample.Gap(keys / GAP_DIVISOR, bytes / GAP_DIVISOR, null);
    }
}
