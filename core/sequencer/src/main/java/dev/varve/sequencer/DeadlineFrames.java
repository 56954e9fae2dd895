package dev.varve.sequencer;

import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The {@linkplain DeadlineRow deadline rows} that one write adds and deletes, and the keys that it lets expire. */
final class DeadlineFrames {

    private static final byte[] NOTHING = {};

    private final List<byte[]> expiredRows = new ArrayList<>(0);
    private final List<byte[]> oldRows = new ArrayList<>(0);
    private final List<byte[]> newRows = new ArrayList<>(0);
    private long earliestMicros = Long.MAX_VALUE;
    private long expiredBytes;
    private @Nullable SweptTime swept;

    /** Gives a key another deadline. 0 stands for none. */
    void move(byte[] key, long formerMicros, long deadlineMicros) {
        if (deadlineMicros != formerMicros && formerMicros != 0) {
            oldRows.add(DeadlineRow.of(formerMicros, key));
        }
        if (deadlineMicros != formerMicros && deadlineMicros != 0) {
            newRows.add(DeadlineRow.of(deadlineMicros, key));
            earliestMicros = Math.min(earliestMicros, KeyExpiry.due(deadlineMicros));
        }
    }

    /** Deletes a key whose deadline has passed, and its deadline row if it has one. */
    void expire(byte[] key, long deadlineMicros, boolean hasRow) {
        expiredRows.add(DeadlineRow.of(deadlineMicros, key));
        if (hasRow) {
            oldRows.add(expiredRows.getLast());
        }
        expiredBytes += 2L * (StoreOptions.CHANGE_BYTES + Long.BYTES + key.length);
    }

    /** Deletes a deadline row that no key needs. */
    void deleteRow(byte[] row) {
        oldRows.add(row);
    }

    void note(SweptTime time) {
        swept = time;
    }

    /** Returns whether there is something to write even if no key changes. */
    boolean changesRows() {
        return !oldRows.isEmpty() || swept != null;
    }

    /** Returns how many keys expire. */
    int expired() {
        return expiredRows.size();
    }

    /** Returns the bytes that these keys and their rows take in the write. */
    long expiredBytes() {
        return expiredBytes;
    }

    /** Returns the earliest deadline that has a new row, or the largest number. */
    long earliestMicros() {
        return earliestMicros;
    }

    /** Adds the deletes of the expired keys to a batch, as later commands must see them. */
    void addTo(WriteBatch batch) {
        expiredRows.forEach(row -> batch.delete(DeadlineRow.key(row)));
    }

    /** Moves the changes of rows so far into the current step of a batch. */
    void moveRowsTo(CollectionChanges step) {
        for (int i = 0; i < oldRows.size(); i++) {
            step.changeSystemRow(oldRows.get(i), false);
        }
        for (int i = 0; i < newRows.size(); i++) {
            step.changeSystemRow(newRows.get(i), true);
        }
        oldRows.clear();
        newRows.clear();
    }

    /** Adds the frames for the log. The delete of an expired key has a form of its own: it names the deadline. */
    FrameEncoder addTo(FrameEncoder frames, EventSetting events) {
        byte[] event = events.encoded(KeyEvent.EXPIRED);
        for (byte[] row : expiredRows) {
            byte[] key = DeadlineRow.key(row);
            frames.delete(key, DeadlineRow.deadlineMicros(row), events.listsEvents());
            if (event != null) {
                frames.add(FrameKind.MESSAGE, false, Frames.EVENTS, key, event);
            }
        }
        oldRows.forEach(row -> add(frames, FrameKind.DELETE, row));
        newRows.forEach(row -> add(frames, FrameKind.PUT, row));
        if (swept != null) {
            swept.addTo(frames);
        }
        return frames;
    }

    private static void add(FrameEncoder frames, byte kind, byte[] row) {
        frames.add(kind, frames.frames() == 0, Frames.SYSTEM, row, NOTHING);
    }
}
