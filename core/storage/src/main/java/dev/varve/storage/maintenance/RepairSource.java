package dev.varve.storage.maintenance;

import dev.varve.storage.compaction.LoggedFrame;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;

/** The entries of another replica, as of one revision. */
public interface RepairSource extends Closeable {

    /** The revision that all entries are read at. */
    long revision();

    /**
     * The entries of a range that are visible at the revision, by key.
     *
     * @param start first index key
     * @param end end of the range, exclusive
     * @return as many entries as fit into an answer, at least one if there is any. The next call starts after the last
     *     one
     * @throws IOException if the replica does not answer, or cannot read the entries
     */
    List<Row> rows(byte[] start, byte[] end) throws IOException;

    /** Releases the revision on the replica. */
    @Override
    void close();

    /**
     * An entry.
     *
     * @param indexKey keyspace and key
     * @param revision revision of the write that set the value
     * @param checksum the plain checksum of the frame in which it was logged
     * @param value the value
     * @param deadlineMicros the deadline of the key in microseconds of cluster time; 0 if it has none
     * @param origin see {@link Frames#ORIGIN}; 0 if it has none
     */
    record Row(byte[] indexKey, long revision, int checksum, byte[] value, long deadlineMicros, long origin) {

        /**
         * Returns the row as an inline entry. A row does not have the marks of its value. The checksum decides
         * them, since it covers the flags of the frame.
         *
         * @throws dev.varve.storage.format.CorruptionException if the row is not the one that was logged
         */
        public IndexEntry verified() throws IOException {
            boolean mayBeIndexed = deadlineMicros != 0 && IndexKey.keyspace(indexKey) == Frames.USER;
            for (int marks : mayBeIndexed ? List.of(Frames.INDEXED, 0) : List.of(0)) {
                IndexEntry string = entry(marks);
                if (LoggedFrame.find(indexKey, string) != null) {
                    return string;
                }
            }
            IndexEntry head = entry(Frames.ATTRIBUTES);
            LoggedFrame.rebuild(indexKey, head);
            return head;
        }

        private IndexEntry entry(int marks) {
            return new IndexEntry(
                    EntryKind.INLINE, revision, 0, value.length, checksum, value, deadlineMicros, marks, origin);
        }
    }

    /** Finds a replica. */
    @FunctionalInterface
    interface Opener {
        /**
         * Opens a replica that has at least the given revision.
         *
         * @throws IOException if there is none now
         */
        RepairSource open(long leastRevision) throws IOException;
    }
}
