package dev.varve.sequencer.shards;

import dev.varve.storage.KeyRange;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.Frames;

/** The write that deletes what a group has inherited or given away by splits. */
public final class Trim {

    /** The kinds of rows: {@code docs/formats/requests.md}. */
    private static final int REQUESTS = 1;

    private static final int NODES = 2;
    private static final int USERS = 3;
    private static final int DEADLINES = 4;
    private static final int ADDRESSES = 7;
    private static final int FIRST_OF_ROOT = 12;
    private static final int LAST_OF_ROOT = 15;
    private static final int LIBRARIES = 32;
    private static final int QUOTAS = 34;

    /**
     * A shard keeps the inherited descriptors of this many ids below its parent. They let a node find new shards while
     * its catalogue lags. Without a limit, ascending keys would leave a row of each split in all later shards.
     */
    private static final int ANCESTOR_IDS = 1000;

    private Trim() {}

    /** Adds the deletes of all that a shard has inherited or given away. The rows of keys go with their keys. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public static FrameEncoder addTo(FrameEncoder frames, Descriptor shard) {
        byte[] start = Descriptor.start(shard.range());
        if (start.length > 0) {
            Slice.addRangeDelete(frames, Frames.USER, new KeyRange(null, start));
        }
        if (shard.range().end() != null) {
            Slice.addRangeDelete(
                    frames, Frames.USER, KeyRange.atLeast(shard.range().end()));
        }
        if (shard.id() == Descriptor.ROOT) {
            deleteRows(frames, kind(REQUESTS), kind(REQUESTS + 1));
            deleteRows(frames, kind(DEADLINES), kind(DEADLINES + 1));
            return frames;
        }
        deleteRows(frames, kind(DecisionRow.KIND), DecisionRow.bound(shard.id()));
        deleteRows(frames, DecisionRow.bound(shard.id() + 1), kind(DecisionRow.KIND + 1));
        int firstKept = shard.parent() - ANCESTOR_IDS;
        if (firstKept > Descriptor.ROOT + 1) {
            deleteRows(frames, Descriptor.key(Descriptor.ROOT + 1), Descriptor.key(firstKept));
        }
        if (shard.parent() == Descriptor.ROOT) {
            deleteRows(frames, kind(NODES), kind(NODES + 1));
            deleteRows(frames, KeyRange.successor(kind(USERS)), kind(USERS + 1)); // The row without a name stays.
            deleteRows(frames, kind(ADDRESSES), kind(ADDRESSES + 1));
            deleteRows(frames, kind(FIRST_OF_ROOT), kind(LAST_OF_ROOT + 1));
            deleteRows(frames, kind(LIBRARIES), kind(QUOTAS + 1));
        }
        return frames;
    }

    private static byte[] kind(int number) {
        return new byte[] {(byte) number};
    }

    private static void deleteRows(FrameEncoder frames, byte[] from, byte[] to) {
        Slice.addRangeDelete(frames, Frames.SYSTEM, new KeyRange(from, to));
    }
}
