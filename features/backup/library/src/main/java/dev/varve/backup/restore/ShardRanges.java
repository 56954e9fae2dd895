package dev.varve.backup.restore;

import static java.util.Objects.requireNonNull;

import dev.varve.backup.catalog.ClusterStart;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.storage.KeyRange;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.NodeRestore;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import org.jspecify.annotations.Nullable;

/**
 * Finds the descriptors of all shards at a moment. The repository says which shards existed then, but not their keys.
 * The root's catalogue has the keys, but it can lack a split or merge just before the moment, or have one just after.
 */
final class ShardRanges {

    /** The newest descriptor of each group so far. */
    private final Map<Integer, Descriptor> seen = new HashMap<>();

    /** Reads the descriptors in the replayed store of a shard. */
    @FunctionalInterface
    interface Lookup {
        List<Descriptor> descriptorsIn(int shard) throws IOException;
    }

    private ShardRanges() {}

    /**
     * Returns the descriptors in the order of their keys. They have each key exactly once.
     *
     * @param shards the ids of the shards at the moment
     * @param known the descriptors in the root
     * @param lookup asked for each shard whose descriptor at the moment does not follow from these
     */
    static List<Descriptor> find(SortedSet<Integer> shards, List<Descriptor> known, Lookup lookup) throws IOException {
        ShardRanges ranges = new ShardRanges();
        known.forEach(ranges::learn);
        for (int shard : shards.reversed()) { // A store also has the descriptors of its recent ancestors.
            if (!ranges.seen.containsKey(shard)) {
                lookup.descriptorsIn(shard).forEach(ranges::learn);
            }
            if (!ranges.seen.containsKey(shard)) {
                throw inconsistent("no split or merge leads to shard " + shard);
            }
        }
        // A shard never changes its first key. So each one ends where the next one starts.
        List<Integer> ordered = shards.stream()
                .sorted(Comparator.comparing(ranges::start, Arrays::compareUnsigned))
                .toList();
        if (ordered.isEmpty() || ranges.start(ordered.getFirst()).length > 0) {
            throw inconsistent("none of its shards " + shards + " has the first keys");
        }
        List<Descriptor> found = new ArrayList<>();
        for (int shard : ordered) {
            byte[] end = found.size() + 1 == ordered.size() ? null : ranges.start(ordered.get(found.size() + 1));
            Descriptor then = ranges.endingAt(shard, end);
            if (then == null) {
                lookup.descriptorsIn(shard).forEach(ranges::learn);
                then = ranges.endingAt(shard, end);
            }
            if (then == null) {
                throw inconsistent("its shards " + shards + " overlap or leave a gap at the end of shard " + shard);
            }
            found.add(then);
        }
        return found;
    }

    private void learn(Descriptor descriptor) {
        seen.merge(descriptor.id(), descriptor, Descriptor::newer);
        descriptor.children().forEach(child -> seen.putIfAbsent(child.id(), descriptor.first(child)));
    }

    private byte[] start(int shard) {
        return Descriptor.start(requireNonNull(seen.get(shard)).lastRange());
    }

    /** Takes back a shard's merge, and its splits until its range has an end. Returns null if it never had that. */
    private @Nullable Descriptor endingAt(int id, byte @Nullable [] end) {
        Descriptor shard = requireNonNull(seen.get(id));
        Merge merge = shard.mergedInto();
        if (merge != null) {
            shard = before(shard, shard.lastRange(), merge.target() == id ? 1 : 0);
        }
        while (!Arrays.equals(shard.range().end(), end)) {
            if (shard.children().isEmpty()) {
                return null;
            }
            byte[] formerEnd = shard.children().getLast().range().end();
            shard = before(shard, new KeyRange(shard.range().start(), formerEnd), 1);
        }
        return shard;
    }

    /** Returns the previous version of a descriptor, which lacks so many of its children. */
    private static Descriptor before(Descriptor shard, KeyRange range, int lastChildren) {
        List<Descriptor.Child> children =
                shard.children().subList(0, shard.children().size() - lastChildren);
        return new Descriptor(
                shard.id(), shard.version() - 1, range, shard.parent(), children, shard.mergedFrom(), null);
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

    /** Returns the descriptor in the replayed store of a group. Checks that the repository has its later children. */
    static Descriptor own(ClusterPlan plan, int shard, StateMachine state) throws IOException {
        Descriptor own = descriptors(state).stream()
                .filter(descriptor -> descriptor.id() == shard)
                .findAny()
                .orElseThrow(() -> inconsistent(ClusterPlan.name(shard) + " has no descriptor"));
        if (own.isRetired()) {
            throw inconsistent("it lacks the end of shard " + shard + ", which was merged");
        }
        ClusterStart start = plan.starts().getFirst();
        long backedUp = requireNonNull(start.track(shard)).first().revision();
        for (Descriptor.Child child : own.children()) {
            // The row has the revision of the split. A child that is older than the backup may have been merged.
            IndexEntry row = state.entry(Frames.SYSTEM, Descriptor.key(child.id()), false);
            if (start.track(child.id()) == null && (row == null || row.revision() > backedUp)) {
                throw inconsistent("it lacks shard " + child.id() + ", a child of " + ClusterPlan.name(shard));
            }
        }
        return own;
    }

    private static BackupException inconsistent(String why) {
        return new BackupException("The repository cannot restore this moment: " + why
                + ". Copy the whole repository, or give an earlier moment with --to. If the record of a split or merge is"
                + " lost, 'varve backup verify' recreates it.");
    }
}
