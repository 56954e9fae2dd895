package dev.varve.sharding.balance;

import dev.varve.sharding.catalogue.Catalogue;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A random sample of requested keys, as a weighted reservoir (Chao, 1982). It shows where a split would divide the
 * load. Not thread-safe.
 */
public final class SampledKeys {

    /** Fewer keys say nothing about the load. */
    private static final int KEYS_MIN = 32;

    /** A split is worth it if each side gets this part of the requests. */
    private static final double SIDE_MIN = 0.2;

    private final int keysMax;
    private final List<byte[]> keys = new ArrayList<>();
    private double requests;

    /** A key, with the number or rate of requests for which it stands. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Weighted(byte[] key, double requests) {}

    public SampledKeys(int keysMax) {
        this.keysMax = keysMax;
    }

    /** Offers a key that stands for so many requests. The caller must not change it afterwards. */
    public void add(byte[] key, double weight, RandomGenerator random) {
        requests += weight;
        if (keys.size() < keysMax) {
            keys.add(key);
        } else if (random.nextDouble() * requests < keysMax * weight) {
            keys.set(random.nextInt(keysMax), key);
        }
    }

    /** Returns the sample. Each key stands for an equal part of the requests. */
    public List<Weighted> keys() {
        return keys.stream()
                .map(key -> new Weighted(key, requests / keys.size()))
                .toList();
    }

    /**
     * Returns the boundary that divides some requests best, or null if none leaves a fifth on each side.
     *
     * @param kept the prefixes that it must not cut, in the order of keys
     */
    public static byte @Nullable [] middle(List<Weighted> keys, List<byte[]> kept) {
        if (keys.size() < KEYS_MIN) {
            return null;
        }
        SortedMap<byte[], Double> parts = new TreeMap<>(Arrays::compareUnsigned);
        keys.forEach(each -> parts.merge(boundary(each.key, kept), each.requests, Double::sum));
        double all = sum(keys);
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
        return best;
    }

    /** Returns whether a boundary leaves a fifth of some requests on each side. */
    static boolean divides(byte[] boundary, List<Weighted> keys) {
        double all = sum(keys);
        double below = sum(keys.stream()
                .filter(each -> Arrays.compareUnsigned(each.key, boundary) < 0)
                .toList());
        return keys.size() >= KEYS_MIN && Math.min(below, all - below) > SIDE_MIN * all;
    }

    private static double sum(List<Weighted> keys) {
        return keys.stream().mapToDouble(Weighted::requests).sum();
    }

    /** Returns the highest boundary that leaves a key in the upper shard. */
    private static byte[] boundary(byte[] key, List<byte[]> kept) {
        return kept.stream()
                .filter(prefix -> Catalogue.cuts(key, prefix))
                .findFirst()
                .orElse(key);
    }
}
