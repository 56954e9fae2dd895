package dev.varve.service.quotas;

import dev.varve.commands.Consistency;
import dev.varve.commands.quotas.LastReads;
import dev.varve.commands.shards.Descriptor;
import dev.varve.replication.node.Replica;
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
 */
final class PartCount implements Job, KeySample.Visitor {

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

    private final Store store;
    private final KeyRange range;
    private final KeySample sample;
    private final Function<long[], CompletableFuture<long[]>> lastReads;
    private final RandomGenerator random;
    private final List<Pick> picks = new ArrayList<>();
    private long keys;
    private long bytes;
    private long entries;

    /** The mean distance between two picks, in bytes; 0 if the count picks nothing. */
    private double spacing;

    /** The place of the next pick among the counted bytes. */
    private double nextPick;

    /** Null until the sample has ended. */
    private @Nullable CompletableFuture<long[]> reads;

    /**
     * @param expectedBytes about the size of the part if the count is to find the last uses; otherwise 0
     * @param lastReads asks all nodes when they last read the keys with some hashes
     */
    PartCount(
            Replica replica,
            KeyRange range,
            long expectedBytes,
            Function<long[], CompletableFuture<long[]>> lastReads,
            RandomGenerator random) {
        this.store = replica.store();
        this.range = range;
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
    Part part() {
        long[] uses = IntStream.range(0, picks.size())
                .mapToLong(this::lastUse)
                .sorted()
                .toArray();
        long[] slices = new long[uses.length == 0 ? 0 : Part.SLICES];
        Arrays.setAll(slices, i -> uses[Math.ceilDiv((i + 1) * uses.length, Part.SLICES) - 1]);
        return new Part(range, bytes, keys, 0, slices);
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
        row(key, keyBytes, weight);
    }

    @Override
    public void row(byte[] key, long rowBytes, int weight) {
        bytes += weight * rowBytes;
        entries++;
        if (spacing > 0 && nextPick < bytes) {
            pick(key);
        }
    }

    /** Picks a key as often as its bytes are hit. Beyond a limit, half of the picks go and the spacing doubles. */
    private void pick(byte[] key) {
        Stored stored = store.reader().newest().find(key, false);
        byte[] place = Arrays.copyOf(key, Math.min(key.length, PLACE_BYTES));
        for (; nextPick < bytes; nextPick += spacing * random.nextExponential()) {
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
