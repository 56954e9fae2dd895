package dev.varve.sharding.replicas;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.engine.StagedStore;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;

/**
 * Stages the store of a shard from a replica that has its keys: one of any shard that had them earlier, or an older
 * replica of the shard itself. The replica stays as it is. Its methods wait for the disk.
 */
final class Donor {

    /** The last entry and the last revision that are replayed. */
    private record Cut(long index, long revision) {}

    private Donor() {}

    /** @param donor an open store that no Raft node uses */
    static void stage(Store donor, Descriptor heir, StagedDirectories staged) throws IOException {
        StateMachine state = donor.state();
        try (StagedStore copy = StagedStore.ofCheckpoint(staged, state)) {
            StoreRestore store = copy.store();
            Cut cut = cut(state, store, heir.range());
            for (long index = store.end().lastIndex() + 1; index <= cut.index; index++) {
                store.replay(entry(state, index), index == cut.index ? cut.revision : Long.MAX_VALUE);
            }
            store.write(thawing(store.state(), heir.addTo(new FrameEncoder(0))));
            store.stage(staged, heir.id(), donor.incarnation());
        }
    }

    /**
     * Finds the latest state that has all keys. It precedes the write by which the donor gives some of them away, since
     * a trim may follow. The target of a merge has the keys of its source just before its decision.
     */
    private static Cut cut(StateMachine donor, StoreRestore checkpoint, KeyRange keys) throws IOException {
        Descriptor first = Descriptor.storedIn(checkpoint.state(), donor.shard());
        boolean hasKeys = first != null && first.stores(keys);
        Cut cut = hasKeys ? new Cut(donor.log().lastIndex(), Long.MAX_VALUE) : null;
        for (long index = checkpoint.end().lastIndex() + 1; index <= donor.log().lastIndex(); index++) {
            LogEntry entry = entry(donor, index);
            long revision = entry.firstRevision() - 1;
            for (FrameCursor frames = FrameCursor.trusted(entry.payload());
                    entry.type() == RecordType.WRITES && frames.next(); ) {
                revision = frames.revisionAfter(revision);
                Descriptor written = Descriptor.writtenBy(frames, donor.shard());
                if (written != null && !written.has(keys) && (hasKeys || written.stores(keys))) {
                    cut = new Cut(index, revision - 1);
                    hasKeys = false;
                }
            }
        }
        if (cut == null) { // The replica may have applied a split since it was chosen.
            throw new IOException("the replica of shard " + donor.shard() + " no longer has these keys");
        }
        return cut;
    }

    private static LogEntry entry(StateMachine donor, long index) throws IOException {
        LogEntry entry = donor.log().entry(index);
        if (entry == null) {
            throw new IOException("the log of shard " + donor.shard() + " lacks entry " + index);
        }
        return entry;
    }

    /** Adds the delete of the row that has frozen the donor for a merge. Other prepared rows get their outcome. */
    private static FrameEncoder thawing(StateMachine state, FrameEncoder frames) throws IOException {
        long revision = state.openSnapshot();
        try (RangeReader rows = state.range(
                IndexKey.of(Frames.SYSTEM, new byte[] {PreparedRow.KIND}),
                IndexKey.of(Frames.SYSTEM, new byte[] {PreparedRow.KIND + 1}),
                true,
                revision)) {
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                if (PreparedRow.decode(row.key(), row.value()).retired() != null) {
                    frames.add(FrameKind.DELETE, false, Frames.SYSTEM, row.key(), new byte[0]);
                }
            }
        } finally {
            state.releaseSnapshot(revision);
        }
        return frames;
    }
}
