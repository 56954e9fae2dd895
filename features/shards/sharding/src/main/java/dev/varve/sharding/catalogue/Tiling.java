package dev.varve.sharding.catalogue;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.storage.KeyRange;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Descriptors that together have each key exactly once. Newer descriptors change them only in ways that keep this true:
 * a split divides one range, and a merge replaces two whole ones. Not thread-safe.
 */
final class Tiling {

    private final Map<Integer, Descriptor> newest;
    private final Map<Integer, Descriptor> tiles = new HashMap<>();

    private Tiling(Map<Integer, Descriptor> newest) {
        this.newest = newest;
    }

    /**
     * Returns the latest tiling that some descriptors lead to, in the order of keys. It has no retired descriptor. A
     * retired shard keeps its former range until its partner's former range is known too.
     *
     * @param earlier the start if the catalogue has no tiling, such as before the first shard is listed
     * @param newest the newest known descriptor of each shard
     */
    static List<Descriptor> latest(Catalogue catalogue, List<Descriptor> earlier, Map<Integer, Descriptor> newest) {
        Tiling tiling = new Tiling(newest);
        List<Descriptor> listed = listedIn(catalogue);
        (isTiling(listed) || hasLostRanges(listed, catalogue) ? listed : earlier).forEach(tiling::addWithSplits);
        newest.values().stream()
                .flatMap(shard -> Stream.of(shard.mergedFrom(), shard.mergedInto()))
                .filter(Objects::nonNull)
                .filter(merge -> !catalogue.isGone(merge.merged()))
                .sorted(Comparator.comparingInt(Merge::merged)) // Both partners have lower ids.
                .forEach(tiling::apply);
        return filled(tiling.tiles.values(), catalogue);
    }

    /** Gives each range without a shard to an id that is gone, so that requests for its keys fail. */
    private static List<Descriptor> filled(Collection<Descriptor> shards, Catalogue catalogue) {
        List<Descriptor> all = new ArrayList<>(shards);
        for (Gap gap : Gap.between(shards)) {
            all.add(new Descriptor(catalogue.gone().highest(), 0, gap.range(), Descriptor.NO_PARENT, List.of()));
        }
        return ordered(all);
    }

    /** Returns whether the catalogue lacks only ranges that no merge is about to list. */
    private static boolean hasLostRanges(List<Descriptor> listed, Catalogue catalogue) {
        List<Gap> gaps = Gap.between(listed);
        return catalogue.gone().highest() > 0
                && isTiling(filled(listed, catalogue))
                && catalogue.retired().stream()
                        .map(Catalogue.Listed::descriptor)
                        .filter(shard -> !catalogue.isGone(
                                Objects.requireNonNull(shard.mergedInto()).merged()))
                        .noneMatch(shard ->
                                gaps.stream().anyMatch(gap -> gap.range().overlaps(shard.lastRange())));
    }

    /** Returns the listed shards, and those of their children that are yet to be listed. */
    private static List<Descriptor> listedIn(Catalogue catalogue) {
        List<Descriptor> listed =
                catalogue.listed().stream().map(Catalogue.Listed::descriptor).toList();
        List<Descriptor> all = new ArrayList<>(listed);
        for (Catalogue.Listed row : catalogue.rows()) {
            for (Descriptor.Child child : row.descriptor().children()) {
                if (catalogue.listed(child.id()) == null
                        && !catalogue.isGone(child.id())
                        && listed.stream().noneMatch(other -> replaces(other, child))) {
                    all.add(row.descriptor().first(child));
                }
            }
        }
        return ordered(all);
    }

    /** The shards that have had a key have ascending ids. */
    private static boolean replaces(Descriptor shard, Descriptor.Child child) {
        return shard.id() > child.id() && shard.range().overlaps(child.range());
    }

    private static List<Descriptor> ordered(Collection<Descriptor> shards) {
        return shards.stream()
                .sorted(Comparator.comparing(shard -> Descriptor.start(shard.range()), Arrays::compareUnsigned))
                .toList();
    }

    private static boolean isTiling(List<Descriptor> ordered) {
        byte[] next = {};
        for (Descriptor shard : ordered) {
            if (!Arrays.equals(next, Descriptor.start(shard.range()))) {
                return false;
            }
            next = shard.range().end();
        }
        return next == null;
    }

    /** Adds the range of a descriptor, divided by the later splits that are known. */
    private void addWithSplits(Descriptor tile) {
        Deque<Descriptor> open = new ArrayDeque<>(List.of(tile));
        while (!open.isEmpty()) {
            Descriptor old = open.remove();
            Descriptor now = old.newer(beforeRetirement(newest.getOrDefault(old.id(), old)));
            tiles.put(now.id(), now);
            now.children().stream().skip(old.children().size()).map(now::first).forEach(open::add);
        }
    }

    private static Descriptor beforeRetirement(Descriptor shard) {
        Merge merge = shard.mergedInto();
        if (merge == null) {
            return shard;
        }
        List<Descriptor.Child> split = shard.children().stream()
                .filter(child -> child.id() != merge.merged())
                .toList();
        return new Descriptor(
                shard.id(), shard.version() - 1, shard.lastRange(), shard.parent(), split, shard.mergedFrom(), null);
    }

    private void apply(Merge merge) {
        if (has(merge.target(), merge.targetRange()) && has(merge.source(), merge.sourceRange())) {
            tiles.remove(merge.target());
            tiles.remove(merge.source());
            addWithSplits(merge.first());
        }
    }

    private boolean has(int shard, KeyRange range) {
        Descriptor tile = tiles.get(shard);
        return tile != null && tile.range().equals(range);
    }
}
