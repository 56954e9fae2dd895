package dev.varve.server.traffic;

import dev.varve.protocol.ShownKey;
import dev.varve.protocol.TopLoad;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.ShardMap;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The load of each shard in one slice of time, and a random sample of the requested keys. The keys show where a split
 * would divide the load of a busy shard. Not thread-safe.
 */
final class ShardSamples {

    /** The most shards in a report. */
    static final int LISTED = 64;

    private static final int KEYS_MAX = 64;

    /** A shard with fewer sampled keys in a window gets no middle. */
    private static final int KEYS_MIN = 32;

    /** A split is worth it if each side gets this part of the requests. */
    private static final double SIDE_MIN = 0.2;

    private final Map<Integer, Amounts> byShard = new HashMap<>();
    private final Amounts spanning = new Amounts();

    /** A weighted reservoir (Chao, 1982). Each key stands for an equal part of {@link #requests}. */
    private final List<ShownKey> keys = new ArrayList<>();

    private double requests;

    /** Adds a sample, whose first key lies in a shard. */
    void add(int shard, boolean spans, byte[] key, Amounts amounts, RandomGenerator random) {
        byShard.computeIfAbsent(shard, _ -> new Amounts()).add(amounts);
        if (spans) {
            spanning.add(amounts);
        }
        requests += amounts.requests();
        if (keys.size() < KEYS_MAX) {
            keys.add(ShownKey.shortened(key));
        } else if (random.nextDouble() * requests < KEYS_MAX * amounts.requests()) {
            keys.set(random.nextInt(KEYS_MAX), ShownKey.shortened(key));
        }
    }

    static TopLoad.Load spanning(List<ShardSamples> slices) {
        Amounts sum = new Amounts();
        slices.forEach(slice -> sum.add(slice.spanning));
        return sum.load();
    }

    /** Returns the busiest shards. Their middles lie in the ranges that they have now. */
    static List<TopLoad.Shard> busiest(List<ShardSamples> slices, ShardMap map) {
        Map<Integer, Amounts> sums = new TreeMap<>();
        Map<Integer, List<Weighted>> keys = new HashMap<>();
        for (ShardSamples slice : slices) {
            slice.byShard.forEach((shard, amounts) ->
                    sums.computeIfAbsent(shard, _ -> new Amounts()).add(amounts));
            for (ShownKey key : slice.keys) {
                keys.computeIfAbsent(map.shardWith(key.bytes()).id(), _ -> new ArrayList<>())
                        .add(new Weighted(key, slice.requests / slice.keys.size()));
            }
        }
        List<byte[]> kept = map.catalogue().keptPrefixes();
        return sums.entrySet().stream()
                .sorted(Comparator.comparingDouble(sum -> -sum.getValue().requests()))
                .limit(LISTED)
                .map(sum -> new TopLoad.Shard(
                        sum.getKey(), sum.getValue().load(), middle(keys.getOrDefault(sum.getKey(), List.of()), kept)))
                .toList();
    }

    private record Weighted(ShownKey key, double requests) {}

    private static @Nullable ShownKey middle(List<Weighted> keys, List<byte[]> kept) {
        if (keys.size() < KEYS_MIN) {
            return null;
        }
        SortedMap<byte[], Double> parts = new TreeMap<>(Arrays::compareUnsigned);
        keys.forEach(each -> parts.merge(boundary(each.key.bytes(), kept), each.requests, Double::sum));
        double all = keys.stream().mapToDouble(Weighted::requests).sum();
        byte[] best = null;
        double bestSide = SIDE_MIN * all;
        double below = 0;
        for (Map.Entry<byte[], Double> part : parts.entrySet()) {
            double smallerSide = Math.min(below, all - below);
            if (smallerSide > bestSide) {
                best = part.getKey();
                bestSide = smallerSide;
            }
            below += part.getValue();
        }
        return best == null ? null : ShownKey.of(best);
    }

    /** Returns the highest boundary that leaves a key in the upper shard. The prefixes are in the order of keys. */
    private static byte[] boundary(byte[] key, List<byte[]> kept) {
        return kept.stream()
                .filter(prefix -> Catalogue.cuts(key, prefix))
                .findFirst()
                .orElse(key);
    }
}
