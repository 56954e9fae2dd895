package dev.varve.backup.restore;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.PinRow;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.storage.KeyRange;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.UserRows;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/** The tables of the system keyspace that a restore changes. {@code docs/formats/requests.md} has their formats. */
enum SystemTable {
    NODES(2),
    USERS(UserRows.KIND),
    DEADLINES(4),
    ADDRESSES(7),
    DESCRIPTORS(Descriptor.KIND),

    /** The prepared rows and the decision rows of writes across shards. */
    ATTEMPTS(PreparedRow.KIND, DecisionRow.KIND),

    PREPARED(PreparedRow.KIND),

    /** The settings of the balancer, the drained nodes and the gone ids. They follow the number of replicas. */
    BALANCER(new byte[] {12, 0}, 12),
    SHARDS(RestoredRow.KIND),
    JOBS(15),
    PINS(PinRow.KIND),

    /** The copy that the target of a merge makes. */
    INTAKE(Intake.KIND),

    /** The catalogue of shards and its jobs. A moment just before shards were enabled has the job that does so. */
    CATALOGUE(12, 15);

    @SuppressWarnings("ImmutableEnumChecker") // Only copies leave this class.
    private final byte[] start;

    private final byte lastKind;

    SystemTable(int kind) {
        this(kind, kind);
    }

    SystemTable(int kind, int lastKind) {
        this(new byte[] {(byte) kind}, lastKind);
    }

    SystemTable(byte[] start, int lastKind) {
        this.start = start;
        this.lastKind = (byte) lastKind;
    }

    byte[] start() {
        return start.clone();
    }

    byte[] end() {
        return new byte[] {(byte) (lastKind + 1)};
    }

    boolean has(byte[] key) {
        return KeyRange.closedOpen(start, end()).contains(key);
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

    /** Returns the values of the rows that are visible now. They must be few. */
    List<byte[]> values(StateMachine state) throws IOException {
        return List.copyOf(entries(state).values());
    }

    /** Like {@link #values}, with the keys. */
    SortedMap<byte[], byte[]> entries(StateMachine state) throws IOException {
        SortedMap<byte[], byte[]> values = new TreeMap<>(Arrays::compareUnsigned);
        try (RangeReader rows = rows(state)) {
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                values.put(
                        row.key(),
                        requireNonNull(state.get(Frames.SYSTEM, row.key(), rows.revision(), false))
                                .value());
            }
        }
        return values;
    }

    boolean isEmpty(StateMachine state) throws IOException {
        try (RangeReader rows = rows(state)) {
            return rows.next() == null;
        }
    }

    /** Lets a write delete all rows. */
    void delete(FrameEncoder frames) {
        deleteBefore(end(), frames);
    }

    /** Lets a write delete the rows before a key. */
    FrameEncoder deleteBefore(byte[] end, FrameEncoder frames) {
        return frames.add(FrameKind.RANGE_DELETE, frames.frames() == 0, Frames.SYSTEM, start(), end);
    }
}
