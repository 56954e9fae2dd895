package dev.varve.sharding.catalogue;

import dev.varve.commands.shards.Descriptor;
import dev.varve.replication.messages.MessageIds;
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
import org.jspecify.annotations.Nullable;

/**
 * The shards as one node knows them: the catalogue, and the newest descriptors that the node has seen. Immutable.
 *
 * <p>A descriptor divides the first range of its shard between the shard and its children, whatever its version. So
 * the shards that the root's descriptor leads to have each key exactly once. A shard whose parent's descriptor is still
 * too old to name it can be found by its id, but not by a key.
 */
public final class ShardMap {

    /** The map of a single server, and of a cluster without shards. */
    public static final ShardMap UNSHARDED =
            new ShardMap(Catalogue.EMPTY, Map.of(Descriptor.ROOT, Descriptor.UNSHARDED));

    private final Catalogue catalogue;
    private final Map<Integer, Shard> byId = new HashMap<>();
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

    /** @param descriptors has the root, and the children of each descriptor */
    private ShardMap(Catalogue catalogue, Map<Integer, Descriptor> descriptors) {
        this.catalogue = catalogue;
        descriptors.forEach((id, shard) ->
                byId.put(id, new Shard(shard, nodesOf(id, catalogue, descriptors.get(shard.parent())))));
        this.root = Objects.requireNonNull(byId.get(Descriptor.ROOT));
        this.sharded = root.descriptor.isSharded();
        List<Shard> reached = new ArrayList<>();
        Deque<Descriptor.Child> open = new ArrayDeque<>(root.descriptor.children());
        while (!open.isEmpty()) {
            Shard shard = Objects.requireNonNull(byId.get(open.remove().id()));
            reached.add(shard);
            open.addAll(shard.descriptor.children());
        }
        reached.sort(Comparator.comparing(shard -> Descriptor.start(shard.range()), Arrays::compareUnsigned));
        this.ordered = List.copyOf(reached);
        this.starts =
                ordered.stream().map(shard -> Descriptor.start(shard.range())).toArray(byte[][]::new);
    }

    private static List<String> nodesOf(int shard, Catalogue catalogue, @Nullable Descriptor parent) {
        List<String> known = shard == Descriptor.ROOT ? List.of() : catalogue.nodes(shard);
        return !known.isEmpty() || parent == null
                ? known
                : parent.children().stream()
                        .filter(child -> child.id() == shard)
                        .flatMap(child -> child.members().stream())
                        .map(MessageIds::node)
                        .toList();
    }

    /** Returns whether the keys have left the root. */
    public boolean isSharded() {
        return sharded;
    }

    /** Returns the rows of the root that this map follows. */
    public Catalogue catalogue() {
        return catalogue;
    }

    /** Returns the shards in the order of their keys, without the root. */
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

    /** Returns a shard, or the root for 0. Returns null if the shard is unknown. */
    public @Nullable Shard shard(int id) {
        return byId.get(id);
    }

    /** Returns the {@linkplain Shard#nodes nodes} of a shard; none if they are unknown. */
    public List<String> nodes(int id) {
        Shard shard = byId.get(id);
        return shard == null ? catalogue.nodes(id) : shard.nodes;
    }

    /** Returns whether this map has a descriptor, or a newer one of its shard. */
    boolean knows(Descriptor descriptor) {
        Shard shard = byId.get(descriptor.id());
        return shard != null && shard.descriptor.version() >= descriptor.version();
    }

    /** Returns this map with another catalogue, and with those of the descriptors that are newer than its own. */
    public ShardMap with(Catalogue rows, Collection<Descriptor> seen) {
        Map<Integer, Descriptor> newest = new HashMap<>();
        byId.forEach((id, shard) -> newest.put(id, shard.descriptor));
        seen.forEach(descriptor -> add(newest, descriptor));
        rows.listed().forEach(shard -> add(newest, shard.descriptor()));
        return new ShardMap(rows, newest);
    }

    private static void add(Map<Integer, Descriptor> newest, Descriptor descriptor) {
        newest.merge(descriptor.id(), descriptor, Descriptor::newer);
        descriptor.children().forEach(child -> newest.putIfAbsent(child.id(), descriptor.first(child)));
    }
}
