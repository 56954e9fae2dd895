package dev.varve.shardserver.feeds;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Frames;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The keys that a shard had at each revision. A split writes the descriptors of parent and child, and neither store
 * changes the row of the other one afterwards. So the revisions of these rows are those of the splits.
 *
 * <p>A merge is a split of its target, whose child also has the keys of the source. The retired source names the
 * revision of that split in its descriptor. Its own log may have higher revisions, but no change of a key.
 *
 * @param born the revision of the split that made the shard; 0 for the root
 * @param splits the revisions at which the children of the descriptor were split off
 */
record Lineage(Descriptor descriptor, long born, List<Long> splits) {

    static final Lineage UNSHARDED = new Lineage(Descriptor.UNSHARDED, 0, List.of());

    /** Reads the lineage of a store. May wait for the disk. */
    static Lineage of(StateMachine state) {
        try {
            StateMachine.Found own = state.get(Frames.SYSTEM, Descriptor.key(state.shard()), Long.MAX_VALUE, false);
            if (own == null) {
                return UNSHARDED;
            }
            Descriptor descriptor = Descriptor.decode(own.value());
            List<Long> splits = new ArrayList<>();
            for (Descriptor.Child child : descriptor.children()) {
                splits.add(revisionOfRow(state, child.id()));
            }
            boolean isRoot = descriptor.id() == Descriptor.ROOT;
            return new Lineage(descriptor, isRoot ? 0 : revisionOfRow(state, descriptor.parent()), splits);
        } catch (IOException | IllegalStateException e) { // The latter: the store has been closed.
            throw new StoreException(
                    StoreException.Kind.IO,
                    "cannot read the descriptors in shard " + state.shard() + ": " + e.getMessage(),
                    e);
        }
    }

    private static long revisionOfRow(StateMachine state, int shard) throws IOException {
        StateMachine.Found row = state.get(Frames.SYSTEM, Descriptor.key(shard), Long.MAX_VALUE, false);
        if (row == null) {
            throw new IOException("that of shard " + shard + " is missing");
        }
        return row.revision();
    }

    /** Returns the revision of the first split or merge that took one of these keys away, or the largest number. */
    long lost(KeyRange keys) {
        for (int i = 0; i < splits.size(); i++) {
            if (descriptor.children().get(i).range().overlaps(keys)) {
                return splits.get(i);
            }
        }
        return retiredAt();
    }

    /** Returns the revision of the merge whose source this shard was, or the largest number. */
    private long retiredAt() {
        Merge merge = descriptor.mergedInto();
        return merge != null && merge.source() == descriptor.id() ? merge.revision() : Long.MAX_VALUE;
    }

    /** Keys, and the shard whose log has their next changes. */
    record Share(int shard, KeyRange keys) {}

    /** Divides keys of this shard between the logs that have their changes after a revision. */
    List<Share> divide(KeyRange keys, long position) {
        List<Share> shares = position < born ? amongParents(keys) : amongHeirs(keys, position);
        return shares.stream().filter(share -> !share.keys.isEmpty()).toList();
    }

    private List<Share> amongParents(KeyRange keys) {
        Merge merge = descriptor.mergedFrom();
        return merge == null
                ? List.of(new Share(descriptor.parent(), keys))
                : List.of(
                        new Share(merge.target(), Descriptor.intersection(keys, merge.targetRange())),
                        new Share(merge.source(), Descriptor.intersection(keys, merge.sourceRange())));
    }

    private List<Share> amongHeirs(KeyRange keys, long position) {
        List<Share> shares = new ArrayList<>();
        KeyRange kept = keys;
        for (int i = 0; i < splits.size() && splits.get(i) <= position; i++) {
            Descriptor.Child child = descriptor.children().get(i);
            shares.add(new Share(child.id(), Descriptor.intersection(kept, child.range())));
            kept = Descriptor.intersection(kept, new KeyRange(null, Descriptor.start(child.range())));
        }
        Merge merge = descriptor.mergedInto();
        shares.add(new Share(merge != null && position >= retiredAt() ? merge.merged() : descriptor.id(), kept));
        return shares;
    }

    /** Returns whether a revision is that of a split or merge, before and after which no write is prepared. */
    boolean isSettledAt(long revision) {
        return splits.contains(revision) || revision == retiredAt();
    }

    void write(BodyWriter out) {
        out.longBytes(descriptor.encode()).i64(born);
        splits.forEach(out::i64);
    }

    static Lineage read(BodyReader in) {
        Descriptor descriptor = Descriptor.decode(in.longBytes());
        long born = in.i64();
        return new Lineage(
                descriptor,
                born,
                descriptor.children().stream().map(child -> in.i64()).toList());
    }
}
