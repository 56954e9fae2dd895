package dev.varve.storage;

import static java.util.Objects.requireNonNull;

/**
 * One change of a {@link WriteBatch}. The store does not copy the arrays. The caller must not change them before the
 * write is answered.
 */
public sealed interface Mutation {

    /** A change of one key. */
    sealed interface OfKey extends Mutation {

        /** The key that is changed. */
        byte[] key();
    }

    /** Sets the value of a key, with or without a deadline. */
    sealed interface OfValue extends OfKey {

        /** The new value. */
        byte[] value();

        /** The deadline of the key in microseconds since 1970, or 0 if it has none. */
        long deadlineMicros();
    }

    /** Sets the value of a key, which then has no deadline. */
    record Put(byte[] key, byte[] value) implements OfValue {
        public Put {
            requireNonNull(key, "key");
            requireNonNull(value, "value");
        }

        @Override
        public long deadlineMicros() {
            return 0;
        }
    }

    /**
     * Sets the value of a key, and its deadline: see {@link WriteBatch#put(byte[], byte[], long)}.
     *
     * @param deadlineMicros microseconds since 1970, greater than 0
     */
    record PutUntil(byte[] key, byte[] value, long deadlineMicros) implements OfValue {
        public PutUntil {
            requireNonNull(key, "key");
            requireNonNull(value, "value");
            if (deadlineMicros <= 0) {
                throw new StoreException(
                        StoreException.Kind.INVALID_ARGUMENT,
                        "the deadline is " + deadlineMicros + "; it must be greater than 0");
            }
        }
    }

    /** Removes a key; no error if there is none. */
    record Delete(byte[] key) implements OfKey {
        public Delete {
            requireNonNull(key, "key");
        }
    }

    /** Removes every key of a range; no error if there is none. */
    record DeleteRange(KeyRange range) implements Mutation {
        public DeleteRange {
            requireNonNull(range, "range");
        }
    }
}
