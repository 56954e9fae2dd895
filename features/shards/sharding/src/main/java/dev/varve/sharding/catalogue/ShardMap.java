package dev.varve.sharding.catalogue;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.storage.KeyRange;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The shards as one node knows them: the catalogue, and the newest descriptors that the node has seen. Immutable.
 *
 * <p>The shards have each key exactly once, however old some descriptors are ({@link Tiling}). A shard whose parent's
 * descriptor is still too old to name it can be found by its id, but not by a key. So can a retired shard. The map
 * forgets a shard when the catalogue marks it as gone.
 */
public final class ShardMap {

    /** The map of a single server, and of a cluster without shards. */
    public static final ShardMap UNSHARDED =
            new ShardMap(Catalogue.EMPTY, Map.of(Descriptor.ROOT, Descriptor.UNSHARDED), List.of());

    private final Catalogue catalogue;
    private final Map<Integer, Shard> byId = new HashMap<>();
    private final Set<Integer> retired = new HashSet<>();
    private final Shard root;

    /** In the order of their keys. */
    private final List<Shard> ordered;

    /** The first key of each of these. */
    private final byte[][] starts;

    private final boolean sharded;

    /**
     * A shard, or the root.
     *
     * @param nodes the nodes of its voters, and then the target of a running move; empty for the root
     */
    public record Shard(Descriptor descriptor, List<String> nodes) {
        public int id() {
            return descriptor.id();
        }

        public KeyRange range() {
            return descriptor.range();
        }
    }

    /**
     * @param descriptors has the root, and the children of each descriptor unless they are gone
     * @param earlier the shards of the map before this one
     */
    private ShardMap(Catalogue catalogue, Map<Integer, Descriptor> descriptors, List<Shard> earlier) {
        this.catalogue = catalogue;
        for (Descriptor shard : descriptors.values()) {
            byId.put(shard.id(), new Shard(shard, nodesOf(shard, descriptors)));
            Stream.of(shard.mergedFrom(), shard.mergedInto())
                    .filter(Objects::nonNull)
                    .forEach(merge -> retired.addAll(
                            catalogue.isGone(merge.merged())
                                    ? List.of(shard.id())
                                    : List.of(merge.target(), merge.source())));
        }
        this.root = Objects.requireNonNull(byId.get(Descriptor.ROOT));
        this.sharded = root.descriptor.isSharded();
        List<Descriptor> start = earlier.isEmpty()
                ? root.descriptor.children().stream()
                        .map(root.descriptor::first)
                        .toList()
                : earlier.stream().map(Shard::descriptor).toList();
        this.ordered = !sharded
                ? List.of()
                : Tiling.latest(catalogue, start, descriptors).stream()
                        .map(shard -> new Shard(shard, nodes(shard.id())))
                        .toList();
        this.starts =
                ordered.stream().map(shard -> Descriptor.start(shard.range())).toArray(byte[][]::new);
    }

    private List<String> nodesOf(Descriptor shard, Map<Integer, Descriptor> descriptors) {
        List<String> known = shard.id() == Descriptor.ROOT ? List.of() : catalogue.nodes(shard.id());
        Descriptor parent = descriptors.get(shard.parent());
        if (!known.isEmpty() || parent == null) {
            return known;
        }
        List<String> first = parent.children().stream()
                .filter(child -> child.id() == shard.id())
                .flatMap(child -> child.members().stream())
                .map(MessageIds::node)
                .toList();
        // The source of a merge names the merged shard, but not its members.
        return first.isEmpty() && shard.mergedFrom() != null ? nodesOf(parent, descriptors) : first;
    }

    /** Returns whether the keys have left the root. */
    public boolean isSharded() {
        return sharded;
    }

    /** Returns the rows of the root that this map follows. */
    public Catalogue catalogue() {
        return catalogue;
    }

    /** Returns the shards in the order of their keys, without the root and without retired descriptors. */
    public List<Shard> shards() {
        return ordered;
    }

    /** Returns the shard that has a key, or the root if there are no shards. Allocates nothing. */
    public Shard shardWith(byte[] key) {
        return sharded ? ordered.get(indexOf(key)) : root;
    }

    private int indexOf(byte[] key) {
        int found = Arrays.binarySearch(starts, key, Arrays::compareUnsigned);
        return found >= 0 ? found : -found - 2;
    }

    /** Returns the shards that have keys of a range, in their order, or the root if there are no shards. */
    public List<Shard> shardsIn(KeyRange keys) {
        if (!sharded) {
            return List.of(root);
        }
        byte[] start = Descriptor.start(keys);
        byte[] end = keys.end();
        if (end != null && Arrays.compareUnsigned(start, end) >= 0) {
            return List.of();
        }
        int last = end == null ? starts.length - 1 : indexOf(end);
        return ordered.subList(indexOf(start), Arrays.equals(starts[last], end) ? last : last + 1);
    }

    /** Returns a shard, also a retired one, or the root for 0. Returns null if the shard is unknown or gone. */
    public @Nullable Shard shard(int id) {
        return byId.get(id);
    }

    /** Returns the newest descriptor of each group that {@link #shard} finds. */
    public List<Descriptor> descriptors() {
        return byId.values().stream().map(Shard::descriptor).toList();
    }

    /** Returns the {@linkplain Shard#nodes nodes} of a shard; none if they are unknown. */
    public List<String> nodes(int id) {
        Shard shard = byId.get(id);
        return shard == null ? catalogue.nodes(id) : shard.nodes;
    }

    /** Returns whether a merge of a shard is known, from its own descriptor or from that of another shard. */
    public boolean isRetired(int id) {
        return retired.contains(id);
    }

    /**
     * Returns the present shards that a recovery may have made from a replica of a shard, or may yet make from it. The
     * range of a gone shard is unknown, so all younger shards count.
     *
     * @param home has decided a write of that shard. While both are sound, only recovered shards count, so that no
     *     decision of a sound cluster waits for a shard that has no part in it
     */
    public List<Integer> heirsOf(int id, int home) {
        boolean areSound = isSound(id) && isSound(home);
        Shard donor = byId.get(id);
        return ordered.stream()
                .filter(shard -> shard.id() > id && (donor == null || hasHad(donor.descriptor, shard.range())))
                .map(Shard::id)
                .filter(heir -> !areSound || catalogue.epoch(heir) > 0)
                .toList();
    }

    private boolean isSound(int id) {
        return catalogue.epoch(id) == 0 && !isRetired(id) && !catalogue.isGone(id);
    }

    private static boolean hasHad(Descriptor shard, KeyRange keys) {
        return shard.lastRange().overlaps(keys)
                || shard.children().stream().anyMatch(child -> child.range().overlaps(keys));
    }

    /** Returns whether this map has a descriptor or a newer one of its shard, or knows that the shard is gone. */
    boolean knows(Descriptor descriptor) {
        Shard shard = byId.get(descriptor.id());
        return shard == null ? catalogue.isGone(descriptor.id()) : shard.descriptor.version() >= descriptor.version();
    }

    /** Returns this map with another catalogue, and with those of the descriptors that are newer than its own. */
    public ShardMap with(Catalogue rows, Collection<Descriptor> seen) {
        Map<Integer, Descriptor> newest = new HashMap<>();
        byId.forEach((id, shard) -> newest.put(id, shard.descriptor));
        for (Catalogue.Listed row : rows.listed()) {
            if (row.epoch() > catalogue.epoch(row.id())) {
                forget(newest, row.descriptor().range());
            }
        }
        seen.forEach(descriptor -> add(newest, descriptor));
        return of(rows, newest);
    }

    /** Returns this map without what it has learnt from a replica whose splits and merges a recovery has undone. */
    ShardMap without(Descriptor undone) {
        Map<Integer, Descriptor> newest = new HashMap<>();
        byId.forEach((id, shard) -> newest.put(id, shard.descriptor));
        forget(newest, undone.lastRange());
        return of(catalogue, newest);
    }

    /** A recovery may have undone descriptors with higher versions. True ones are learnt again from their shards. */
    private static void forget(Map<Integer, Descriptor> newest, KeyRange range) {
        newest.values()
                .removeIf(shard -> shard.id() != Descriptor.ROOT
                        && (shard.lastRange().overlaps(range)
                                || (shard.mergedInto() != null
                                        && shard.mergedInto().range().overlaps(range))));
    }

    private ShardMap of(Catalogue rows, Map<Integer, Descriptor> newest) {
        rows.rows().forEach(shard -> add(newest, shard.descriptor()));
        newest.keySet().removeIf(rows::isGone);
        return new ShardMap(rows, newest, ordered);
    }

    private static void add(Map<Integer, Descriptor> newest, Descriptor descriptor) {
        newest.merge(descriptor.id(), descriptor, Descriptor::newer);
        descriptor.children().forEach(child -> newest.putIfAbsent(child.id(), descriptor.first(child)));
        Merge merge = descriptor.mergedInto();
        if (merge != null) {
            newest.putIfAbsent(merge.merged(), merge.first());
        }
    }
}
