package dev.varve.backup.restore;

import static java.util.Objects.requireNonNull;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.RestoredRow;
import dev.varve.storage.KeyRange;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.NodeRestore;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;

/**
 * Finds the descriptors of all shards at a moment. The repository says which shards existed then, but not their keys.
 * The root's catalogue has the keys, but it can lack a split just before the moment, or have one just after it.
 */
final class ShardRanges {

    private final Set<Integer> shards;

    /** The newest descriptor of each group so far. */
    private final Map<Integer, Descriptor> seen = new HashMap<>();

    /** Reads the descriptors in the replayed store of a shard. */
    @FunctionalInterface
    interface Lookup {
        List<Descriptor> descriptorsIn(int shard) throws IOException;
    }

    private ShardRanges(Set<Integer> shards) {
        this.shards = shards;
    }

    /**
     * Returns the descriptors in the order of their keys. They have each key exactly once.
     *
     * @param shards the ids of the shards at the moment
     * @param known the descriptors in the root
     * @param lookup asked for each shard that these do not lead to
     */
    static List<Descriptor> find(SortedSet<Integer> shards, List<Descriptor> known, Lookup lookup) throws IOException {
        ShardRanges ranges = new ShardRanges(shards);
        known.forEach(ranges::learn);
        for (int shard : shards.reversed()) { // A store also has the descriptors of its ancestors.
            if (!ranges.reached().containsKey(shard)) {
                lookup.descriptorsIn(shard).forEach(ranges::learn);
            }
        }
        Map<Integer, Descriptor> reached = ranges.reached();
        if (!reached.keySet().equals(shards)) {
            throw inconsistent("it has the shards " + shards + ", but their splits lead to " + reached.keySet());
        }
        return reached.values().stream()
                .sorted(Comparator.comparing(shard -> Descriptor.start(shard.range()), Arrays::compareUnsigned))
                .toList();
    }

    private void learn(Descriptor descriptor) {
        seen.merge(descriptor.id(), descriptor, Descriptor::newer);
        descriptor.children().forEach(child -> seen.putIfAbsent(child.id(), descriptor.first(child)));
    }

    /** Returns the shards to which the root's descriptor leads. */
    private Map<Integer, Descriptor> reached() {
        Map<Integer, Descriptor> reached = new TreeMap<>();
        Deque<Descriptor.Child> open = new ArrayDeque<>(
                seen.getOrDefault(Descriptor.ROOT, Descriptor.UNSHARDED).children());
        while (!open.isEmpty()) {
            Descriptor shard =
                    withoutLaterSplits(requireNonNull(seen.get(open.remove().id())));
            reached.put(shard.id(), shard);
            open.addAll(shard.children());
        }
        return reached;
    }

    private Descriptor withoutLaterSplits(Descriptor shard) {
        List<Descriptor.Child> children = shard.children();
        int kept = (int) children.stream()
                .takeWhile(child -> shards.contains(child.id()))
                .count();
        return kept == children.size()
                ? shard
                : new Descriptor(
                        shard.id(),
                        shard.version() - (children.size() - kept),
                        new KeyRange(
                                shard.range().start(),
                                children.get(kept).range().end()),
                        shard.parent(),
                        children.subList(0, kept));
    }

    /** Like {@link #find}, for a replayed root. A shard that it lacks is replayed into a directory for a while. */
    static List<Descriptor> of(
            ClusterPlan plan, StateMachine root, Environment environment, NodeRestore work, ProgressListener progress)
            throws IOException {
        List<Descriptor> known = new ArrayList<>(descriptors(root));
        for (byte[] row : SystemTable.SHARDS.values(root)) {
            known.add(RestoredRow.descriptorIn(row));
        }
        return find(plan.shards(), known, shard -> {
            Path scratch = work.store(NodeRestore.SCRATCH);
            List<Descriptor> found;
            try (ReplayedStore replayed = ReplayedStore.open(plan, shard, environment, scratch, progress)) {
                found = descriptors(replayed.store().state());
            }
            work.discard(NodeRestore.SCRATCH);
            return found;
        });
    }

    private static List<Descriptor> descriptors(StateMachine state) throws IOException {
        return SystemTable.DESCRIPTORS.values(state).stream()
                .map(Descriptor::decode)
                .toList();
    }

    /** Returns the descriptor in the replayed store of a group. Checks that the repository has all its children. */
    static Descriptor own(ClusterPlan plan, int shard, StateMachine state) throws IOException {
        Descriptor own = descriptors(state).stream()
                .filter(descriptor -> descriptor.id() == shard)
                .findAny()
                .orElseThrow(() -> inconsistent(ClusterPlan.name(shard) + " has no descriptor"));
        for (Descriptor.Child child : own.children()) {
            if (!plan.shards().contains(child.id())) {
                throw inconsistent("it lacks shard " + child.id() + ", a child of " + ClusterPlan.name(shard));
            }
        }
        return own;
    }

    private static BackupException inconsistent(String why) {
        return new BackupException("The repository cannot restore this moment: " + why
                + ". Copy the whole repository, or give an earlier moment with --to.");
    }
}
