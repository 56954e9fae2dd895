package dev.varve.storage.index;

import java.io.IOException;
import java.util.List;

/** The indexed deadlines of one memtable or table, in the order of {@link IndexedKey}. Thread-safe. */
public interface DeadlineSource {

    /** Stands for no deadline. The largest number is one. */
    long NONE = 0;

    /** Returns the number of entries with an indexed deadline. */
    long count();

    /** Returns a lower bound for the first deadline from a time on, or {@link #NONE}. Never reads the disk. */
    long nextMicros(long fromMicros);

    /** Returns a cursor over the keys from a place on. Creating it reads nothing. */
    Cursor cursor(IndexedKey from);

    /**
     * Returns a cursor from a place on that may skip keys outside some ranges.
     *
     * @param wanted in order, without overlaps
     */
    default Cursor cursor(IndexedKey from, List<KeyStretch> wanted) {
        return cursor(from);
    }

    /** Returns about so many entries, spread evenly over the deadlines; or all, if there are no more. */
    List<Sampled> sample(int wanted) throws IOException;

    /** An entry of a sample. Its weight is relative to those of the other entries. */
    record Sampled(IndexedKey key, int weight) {}

    /** Reads keys in small groups. Not thread-safe. */
    interface Cursor {

        /** Returns a lower bound for the deadline of the next group, or {@link #NONE} at the end. */
        long nextMicros();

        /**
         * Reads the next group. It may be empty, and may have several versions of a key.
         *
         * @throws IOException if some keys cannot be read. The cursor is then behind them
         */
        List<IndexedKey> next() throws IOException;
    }
}
