package dev.varve.sharding.catalogue;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A range of keys that has no shard. A sound cluster has none.
 *
 * @param previous the shard that ends at its start, or null
 * @param next the shard that begins at its end, or null
 */
public record Gap(
        KeyRange range,
        @Nullable Integer previous,
        @Nullable Integer next) {

    /**
     * Returns the gaps that one node can see without asking others. Neither a row of the catalogue nor a newer
     * descriptor has their keys, so a split or merge that the node knows only in part leaves none.
     *
     * @param retired the shards that have no keys, whatever their rows say
     */
    public static List<Gap> in(ShardMap map, Set<Integer> retired) {
        return between(Stream.concat(
                        map.catalogue().listed().stream().map(Catalogue.Listed::descriptor), map.descriptors().stream())
                .filter(shard -> !retired.contains(shard.id()))
                .toList());
    }

    /** Returns the ranges that none of some shards has, in the order of keys. The shards may overlap. */
    public static List<Gap> between(Collection<Descriptor> shards) {
        List<Descriptor> ordered = shards.stream()
                .filter(shard -> !shard.range().isEmpty())
                .sorted(Comparator.comparing(shard -> Descriptor.start(shard.range()), Arrays::compareUnsigned))
                .toList();
        List<Gap> gaps = new ArrayList<>();
        KeyRange rest = KeyRange.all();
        Integer previous = null;
        for (Descriptor shard : ordered) {
            byte[] start = Descriptor.start(shard.range());
            byte[] end = shard.range().end();
            if (Arrays.compareUnsigned(Descriptor.start(rest), start) < 0) {
                gaps.add(new Gap(rest.before(start), previous, shard.id()));
            }
            if (end == null) {
                return gaps;
            } else if (rest.contains(end)) {
                rest = KeyRange.atLeast(end);
                previous = shard.id();
            }
        }
        gaps.add(new Gap(rest, previous, null));
        return gaps;
    }
}
