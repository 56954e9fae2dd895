package dev.varve.sequencer.operations;

import dev.varve.storage.StoreException;
import java.util.List;

/**
 * Reads and writes collections as <em>items</em>, which are short lists of strings, such as a field with its value. The
 * core stores the rows of a collection, but only the feature that defines its type knows what they mean. Thread-safe.
 */
public interface CollectionTypes {

    /** For a node without such a feature. It refuses all calls. */
    CollectionTypes NONE = new CollectionTypes() {
        @Override
        public PartReader parts(byte[] key, Rows rows) {
            throw unknown();
        }

        @Override
        public PageReader pages(byte[] key, Rows rows, boolean groups, boolean descending, long limit) {
            throw unknown();
        }

        @Override
        public Operation writePart(
                byte[] key, KeyType type, boolean merges, boolean isFirst, Expiry expiry, List<List<byte[]>> items) {
            throw unknown();
        }

        private static StoreException unknown() {
            return new StoreException(StoreException.Kind.INVALID_ARGUMENT, "this server knows no collections");
        }
    };

    /** Reads the members of a collection in pages, between which the collection may change. Not thread-safe. */
    interface PageReader extends PartReader {

        /** Returns the number of members, or of a stream's entries. Reads only the head. */
        long size();

        /**
         * Skips the items before a position. Called before the first part is read.
         *
         * @param position any bytes, usually the {@link #position} of an earlier reader; empty skips nothing
         */
        void seek(byte[] position);

        /** Returns where the next part begins. It stays valid if the collection changes. */
        byte[] position();
    }

    /** Reads all items of a collection or a chunked string, from which an equal key can be built. */
    PartReader parts(byte[] key, Rows rows);

    /**
     * Reads only the members, or a stream's entries.
     *
     * @param groups true to read the consumer groups of a stream instead
     * @param limit the most items of a page
     */
    PageReader pages(byte[] key, Rows rows, boolean groups, boolean descending, long limit);

    /**
     * Returns the operation that writes one part of a key.
     *
     * @param merges true to add the items to an existing collection; false if the first part replaces the key
     * @param expiry a time to live, a point in time, or {@link Expiry#KEEP}
     */
    Operation writePart(
            byte[] key, KeyType type, boolean merges, boolean isFirst, Expiry expiry, List<List<byte[]>> items);
}
