package dev.varve.sharding.jobs;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.balance.Trends;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.BiFunction;

/** Finds the kept prefixes that lie in several shards, and measures the keys beside their ends. Not thread-safe. */
final class SplitPrefixes {

    private final BiFunction<Catalogue.Listed, KeyRange, CompletableFuture<Long>> measure;
    private Map<Part, CompletableFuture<Long>> sizes = Map.of();

    private record Part(int shard, KeyRange keys) {}

    /** @param measure begins to estimate the bytes that a shard has in a range */
    SplitPrefixes(BiFunction<Catalogue.Listed, KeyRange, CompletableFuture<Long>> measure) {
        this.measure = measure;
    }

    /** Returns the shards with keys, in the order of their keys. */
    static List<Catalogue.Listed> inOrder(Catalogue catalogue) {
        return catalogue.listed().stream()
                .sorted(Comparator.comparing(SplitPrefixes::start, Arrays::compareUnsigned))
                .toList();
    }

    private static byte[] start(Catalogue.Listed shard) {
        return Descriptor.start(shard.descriptor().range());
    }

    /** Returns those of some shards that can have keys with a prefix. */
    static List<Catalogue.Listed> pieces(List<Catalogue.Listed> shards, byte[] prefix) {
        KeyRange keys = KeyRange.prefix(prefix);
        return shards.stream()
                .filter(shard -> shard.descriptor().range().overlaps(keys))
                .toList();
    }

    /** Returns the split prefixes. One that lies inside another kept prefix is joined with that one. */
    List<Trends.SplitPrefix> find(Catalogue catalogue) {
        List<Catalogue.Listed> shards = inOrder(catalogue);
        Map<Part, CompletableFuture<Long>> needed = new HashMap<>();
        List<Trends.SplitPrefix> found = new ArrayList<>();
        byte[] outer = null;
        for (byte[] prefix : catalogue.keptPrefixes()) {
            if (outer == null || !Catalogue.cuts(prefix, outer)) {
                outer = prefix;
                List<Catalogue.Listed> pieces = pieces(shards, prefix);
                if (pieces.size() > 1) {
                    found.add(new Trends.SplitPrefix(
                            pieces.stream().map(Catalogue.Listed::id).toList(), ends(prefix, pieces, needed)));
                }
            }
        }
        sizes = needed;
        return found;
    }

    private List<Trends.End> ends(
            byte[] prefix, List<Catalogue.Listed> pieces, Map<Part, CompletableFuture<Long>> needed) {
        List<Trends.End> ends = new ArrayList<>();
        Catalogue.Listed first = pieces.getFirst();
        if (!Arrays.equals(start(first), prefix)) {
            KeyRange upper = new KeyRange(prefix, first.descriptor().range().end());
            ends.add(new Trends.End(first.id(), upper, bytes(first, new KeyRange(start(first), prefix), needed)));
        }
        Catalogue.Listed last = pieces.getLast();
        byte[] end = KeyRange.prefix(prefix).end();
        if (end != null && last.descriptor().has(end)) {
            KeyRange upper = new KeyRange(end, last.descriptor().range().end());
            ends.add(new Trends.End(last.id(), upper, bytes(last, upper, needed)));
        }
        return ends;
    }

    /** Returns -1 until the size is known. After a failure the next plan asks again. */
    private long bytes(Catalogue.Listed shard, KeyRange keys, Map<Part, CompletableFuture<Long>> needed) {
        Part part = new Part(shard.id(), keys);
        CompletableFuture<Long> size = sizes.get(part);
        if (size == null || size.isCompletedExceptionally()) {
            size = measure.apply(shard, keys);
        }
        needed.put(part, size);
        return size.state() == Future.State.SUCCESS ? size.resultNow() : -1;
    }
}
