package dev.varve.sharding.protocol;

import dev.varve.storage.Stored;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads named keys of several shards without locks. Round one reads all shards at once. When all have answered, round
 * two asks each replica whether its keys have changed since ({@link RecentWrites}). If none has, the keys had these
 * values between the rounds. This class has no thread, and knows no network.
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public final class TwoRounds {

    private static final int TRIES = 2;

    /** A message has at most so many keys, and takes no further key beyond that size. */
    private static final int PART_KEYS = 1024;

    private static final int PART_BYTES = 256 << 10;

    /** A key to read. A value above the length is left out, unless it is a head. */
    public record Wanted(byte[] key, int lengthMax) {}

    /**
     * The state that round one has read in one replica.
     *
     * @param replica the id of its {@link RecentWrites}
     * @param earliestMicros the earliest deadline of the keys that exist, or {@link Long#MAX_VALUE}
     */
    public record Mark(long replica, long revision, long earliestMicros) {}

    /**
     * An answer in round one.
     *
     * @param valueBytes the size of the wanted values
     * @param keys one for each wanted key, and null if it is absent. Empty if the values are larger than was allowed
     * @param timeMicros no absent key has expired after this time. 0 from a replica of version 0.6.0
     */
    public record Shown(Mark mark, long valueBytes, List<@Nullable Stored> keys, long timeMicros) {

        public Shown(Mark mark, long valueBytes, List<@Nullable Stored> keys) {
            this(mark, valueBytes, keys, 0);
        }

        /** Returns this answer with the time of its replica. */
        public Shown at(long micros) {
            return new Shown(mark, valueBytes, keys, micros);
        }
    }

    /** Carries the questions to replicas. The keys of a question lie in one shard. A failed future ends the read. */
    public interface Replicas {

        /** Returns the shard of a key, as far as this node knows. */
        int shardOf(byte[] key);

        /** Asks for {@link RecentWrites#show}. The result has all keys, or is empty if the try has failed. */
        CompletableFuture<Optional<Shown>> show(List<Wanted> keys);

        /** Asks for {@link RecentWrites#isUnchanged}, after a ReadIndex round that begins after this call. */
        CompletableFuture<Boolean> isUnchanged(List<byte[]> keys, Mark mark);

        /** A try has failed, and its values need no memory any more. */
        default void dropValues() {}
    }

    /** The keys of one question, and their positions in the read. */
    private static final class Part {
        final List<Wanted> keys = new ArrayList<>();
        final List<Integer> positions = new ArrayList<>();
        long keyBytes;
    }

    private final List<Wanted> keys;
    private final Replicas replicas;

    private TwoRounds(List<Wanted> keys, Replicas replicas) {
        this.keys = keys;
        this.replicas = replicas;
    }

    /**
     * Reads keys as of one moment. The future completes when no question is under way, also if it fails.
     *
     * @return the keys in their order, with null for absent ones. Empty after two tries: the read must then take locks
     */
    public static CompletableFuture<Optional<List<@Nullable Stored>>> read(List<Wanted> keys, Replicas replicas) {
        return CompletableFuture.completedFuture(TRIES).thenCompose(new TwoRounds(keys, replicas)::attempt);
    }

    private CompletableFuture<Optional<List<@Nullable Stored>>> attempt(int triesLeft) {
        List<Part> parts = divide();
        return all(parts.stream().map(part -> replicas.show(part.keys)).toList())
                .thenCompose(shown -> roundTwo(parts, shown).thenCompose(holds -> {
                    if (holds) {
                        return CompletableFuture.completedFuture(Optional.of(join(parts, shown)));
                    }
                    replicas.dropValues();
                    return triesLeft > 1 ? attempt(triesLeft - 1) : CompletableFuture.completedFuture(Optional.empty());
                }));
    }

    private List<Part> divide() {
        List<Part> parts = new ArrayList<>();
        Map<Integer, Part> latest = new HashMap<>();
        for (int i = 0; i < keys.size(); i++) {
            Wanted key = keys.get(i);
            int shard = replicas.shardOf(key.key);
            Part part = latest.get(shard);
            if (part == null || part.keys.size() >= PART_KEYS || part.keyBytes >= PART_BYTES) {
                part = new Part();
                parts.add(part);
                latest.put(shard, part);
            }
            part.keys.add(key);
            part.positions.add(i);
            part.keyBytes += key.key.length;
        }
        return parts;
    }

    private CompletableFuture<Boolean> roundTwo(List<Part> parts, List<Optional<Shown>> shown) {
        if (shown.stream().anyMatch(Optional::isEmpty) || mixesTimes(shown)) {
            return CompletableFuture.completedFuture(false);
        }
        List<CompletableFuture<Boolean>> answers = IntStream.range(0, parts.size())
                .mapToObj(i -> replicas.isUnchanged(
                        parts.get(i).keys.stream().map(Wanted::key).toList(),
                        shown.get(i).orElseThrow().mark))
                .toList();
        return all(answers).thenApply(unchanged -> !unchanged.contains(false));
    }

    /** Returns whether one replica has shown a key that has expired by the time of another one. */
    private static boolean mixesTimes(List<Optional<Shown>> shown) {
        long latestMicros = 0;
        long earliestMicros = Long.MAX_VALUE;
        for (Optional<Shown> each : shown) {
            latestMicros = Math.max(latestMicros, each.orElseThrow().timeMicros);
            earliestMicros = Math.min(earliestMicros, each.orElseThrow().mark.earliestMicros);
        }
        return earliestMicros <= latestMicros;
    }

    private List<@Nullable Stored> join(List<Part> parts, List<Optional<Shown>> shown) {
        List<@Nullable Stored> found = new ArrayList<>(Collections.nCopies(keys.size(), Stored.COLD));
        for (int i = 0; i < parts.size(); i++) {
            List<Integer> positions = parts.get(i).positions;
            List<@Nullable Stored> own = shown.get(i).orElseThrow().keys;
            for (int j = 0; j < positions.size(); j++) {
                found.set(positions.get(j), own.get(j));
            }
        }
        return found;
    }

    /** Returns some results in their order, once all have ended. */
    private static <T> CompletableFuture<List<T>> all(List<CompletableFuture<T>> results) {
        return CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
                .thenApply(_ -> results.stream().map(CompletableFuture::join).toList());
    }
}
