package dev.varve.replication.node;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.PreparedRow;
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
 * Stages the store of a shard from a replica that has its keys: an ancestor, a partner of a lost merge, or an older
 * replica of the shard itself. The replica stays as it is. Its methods wait for the disk.
 */
final class Donor {

    private Donor() {}

    /** @param donor an open store that no Raft node uses */
    static void stage(Store donor, Descriptor heir, StagedDirectories staged) throws IOException {
        StateMachine state = donor.state();
        try (StagedStore copy = StagedStore.ofCheckpoint(staged, state)) {
            StoreRestore store = copy.store();
            requireKeys(store.state(), state.shard(), heir);
            long lastRevision = Long.MAX_VALUE;
            for (long index = store.end().lastIndex() + 1;
                    index <= state.log().lastIndex() && lastRevision == Long.MAX_VALUE;
                    index++) {
                LogEntry entry = state.log().entry(index);
                if (entry == null) {
                    throw new IOException("the log of shard " + state.shard() + " lacks entry " + index);
                }
                lastRevision = lastRevisionWithKeys(entry, state.shard(), heir);
                store.replay(entry, lastRevision);
            }
            store.write(thawing(store.state(), heir.addTo(new FrameEncoder(0))));
            store.stage(staged, heir.id(), donor.incarnation());
        }
    }

    /** The replica may have applied a split since it was chosen. A retired one trims nothing. */
    private static void requireKeys(StateMachine state, int donor, Descriptor heir) throws IOException {
        StateMachine.Found row = state.get(Frames.SYSTEM, Descriptor.key(donor), Long.MAX_VALUE, false);
        if (row == null || !Descriptor.decode(row.value()).had(heir.range())) {
            throw new IOException("the replica of shard " + donor + " no longer has these keys");
        }
    }

    /** The replay ends before the write by which the donor gives keys of the heir away, since a trim may follow. */
    private static long lastRevisionWithKeys(LogEntry entry, int donor, Descriptor heir) throws IOException {
        long revision = entry.firstRevision() - 1;
        for (FrameCursor frames = FrameCursor.trusted(entry.payload());
                entry.type() == RecordType.WRITES && frames.next(); ) {
            revision = frames.revisionAfter(revision);
            Descriptor written = Descriptor.writtenBy(frames, donor);
            if (written != null && !written.has(heir.range())) {
                return revision - 1;
            }
        }
        return Long.MAX_VALUE;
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
