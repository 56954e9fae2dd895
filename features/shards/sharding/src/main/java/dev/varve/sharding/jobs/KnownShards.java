package dev.varve.sharding.jobs;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The newest descriptors that the catalogue or any node has. Each was committed, so a split or merge that they name
 * stands. The exception is one that a recovery has undone, and that a returning node remembers. Immutable.
 */
public final class KnownShards {

    private final Map<Integer, Descriptor> newest = new TreeMap<>();

    /** The merge that has retired a shard, by its id. */
    private final Map<Integer, Merge> merges = new HashMap<>();

    public KnownShards(Catalogue catalogue, Collection<Descriptor> seen) {
        catalogue.rows().forEach(row -> add(row.descriptor(), catalogue));
        seen.stream().filter(shard -> !isUndone(shard, catalogue)).forEach(shard -> add(shard, catalogue));
        newest.keySet().removeIf(catalogue::isGone);
    }

    private static boolean isUndone(Descriptor shard, Catalogue catalogue) {
        Catalogue.Listed row = catalogue.listed(shard.id());
        Merge into = shard.mergedInto();
        if (catalogue.isGone(shard.id())) {
            return true;
        } else if (row != null && row.descriptor().version() >= shard.version()) {
            return false;
        } else if (row != null && into != null && catalogue.isGone(into.merged())) {
            return true;
        }
        return catalogue.jobs().stream()
                .filter(job -> job.step() == Job.Step.CANCELLED && job.kind() == Job.Kind.SPLIT)
                .anyMatch(job -> job.child() == shard.id()
                        || shard.children().stream().anyMatch(child -> child.id() == job.child()));
    }

    private void add(Descriptor shard, Catalogue catalogue) {
        newest.merge(shard.id(), shard, Descriptor::newer);
        shard.children().forEach(child -> newest.merge(child.id(), shard.first(child), Descriptor::newer));
        for (Merge merge : mergesIn(shard)) {
            newest.merge(merge.merged(), merge.first(), Descriptor::newer);
            // If the merged shard is gone, a recovery may have cancelled the merge for the other partner.
            for (int partner :
                    catalogue.isGone(merge.merged()) ? List.of(shard.id()) : List.of(merge.target(), merge.source())) {
                merges.merge(partner, merge, (one, other) -> one.revision() != 0 ? one : other);
            }
        }
    }

    /** Returns the merges that have made or retired a shard. */
    public static List<Merge> mergesIn(Descriptor shard) {
        return Stream.of(shard.mergedFrom(), shard.mergedInto())
                .filter(Objects::nonNull)
                .toList();
    }

    /** Returns null if the shard is unknown or gone. */
    public @Nullable Descriptor descriptor(int shard) {
        return newest.get(shard);
    }

    /** Returns the descriptors of all shards, by ascending ids. */
    List<Descriptor> shards() {
        return newest.values().stream()
                .filter(shard -> shard.id() != Descriptor.ROOT)
                .toList();
    }

    /** Returns the merge that has retired a shard, also if the shard does not know it yet; or null. */
    public @Nullable Merge mergeOf(int shard) {
        return merges.get(shard);
    }

    /** Returns a shard and its known ancestors, the youngest first and without the root. */
    public List<Integer> line(int shard) {
        List<Integer> line = new ArrayList<>();
        for (int id = shard; id > Descriptor.ROOT; ) {
            line.add(id);
            Descriptor known = newest.get(id);
            id = known == null ? Descriptor.ROOT : known.parent();
        }
        return line;
    }

    /**
     * Returns whether a shard has been retired, even by an unknown merge. A shard keeps its first key until then, and
     * the shards that have had a key have ascending ids.
     */
    boolean isReplaced(Descriptor shard) {
        byte[] first = Descriptor.start(shard.lastRange());
        return merges.containsKey(shard.id())
                || newest.values().stream()
                        .anyMatch(other ->
                                other.id() > shard.id() && other.lastRange().contains(first));
    }

    /**
     * Returns the descriptor of a partner after its merge.
     *
     * @param members the first members of the merged shard, or a guess. They are only a hint
     */
    static Descriptor retired(Descriptor partner, Merge merge, List<String> members) {
        if (partner.isRetired()) {
            return partner;
        }
        return partner.id() == merge.target()
                ? partner.retiredAsTarget(merge, members)
                : partner.retiredAsSource(merge);
    }
}
