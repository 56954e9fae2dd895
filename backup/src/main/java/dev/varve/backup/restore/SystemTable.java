package dev.varve.backup.restore;

import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.UserRows;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;

/** The tables of the system keyspace that a restore changes. {@code docs/formats/requests.md} has their formats. */
enum SystemTable {
    NODES(2),
    USERS(UserRows.KIND),
    DEADLINES(4),
    ADDRESSES(7),

    /** The catalogue of shards and its jobs. A moment just before shards were enabled has the job that does so. */
    CATALOGUE(12, 15);

    private final byte kind;
    private final byte lastKind;

    SystemTable(int kind) {
        this(kind, kind);
    }

    SystemTable(int kind, int lastKind) {
        this.kind = (byte) kind;
        this.lastKind = (byte) lastKind;
    }

    byte[] start() {
        return new byte[] {kind};
    }

    byte[] end() {
        return new byte[] {(byte) (lastKind + 1)};
    }

    /** Opens the keys of the rows that are visible now. */
    RangeReader rows(StateMachine state) {
        long revision = state.openSnapshot();
        try {
            return state.index(IndexKey.of(Frames.SYSTEM, start()), IndexKey.of(Frames.SYSTEM, end()), true, revision);
        } finally {
            state.releaseSnapshot(revision);
        }
    }

    boolean isEmpty(StateMachine state) throws IOException {
        try (RangeReader rows = rows(state)) {
            return rows.next() == null;
        }
    }

    /** Lets a write delete the rows before a key. */
    FrameEncoder deleteBefore(byte[] end, FrameEncoder frames) {
        return frames.add(FrameKind.RANGE_DELETE, frames.frames() == 0, Frames.SYSTEM, start(), end);
    }
}
