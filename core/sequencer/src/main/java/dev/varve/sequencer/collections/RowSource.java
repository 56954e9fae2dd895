package dev.varve.sequencer.collections;

import dev.varve.storage.Stored;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The rows in keyspace 2, by their whole keys. */
public interface RowSource {

    /** Has no rows. */
    RowSource EMPTY = new RowSource() {
        @Override
        public @Nullable Stored row(byte[] rowKey, boolean withValue) {
            return null;
        }

        @Override
        public boolean scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
            return true;
        }
    };

    /** Returns a row, or null. Only its length and, if asked for, its value have a meaning. */
    @Nullable
    Stored row(byte[] rowKey, boolean withValue);

    /**
     * Visits the rows from one key (inclusive) to a greater one. Returns false if the visitor has ended the scan.
     */
    boolean scan(byte[] from, byte[] to, boolean descending, Visitor visitor);

    /** Receives rows. */
    @FunctionalInterface
    interface Visitor {

        /**
         * Returns whether to go on.
         *
         * @param value reads the value; valid only during the call
         */
        boolean visit(byte[] rowKey, int length, Supplier<byte[]> value);
    }
}
