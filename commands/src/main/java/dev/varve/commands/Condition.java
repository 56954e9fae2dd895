package dev.varve.commands;

import dev.varve.commands.operations.StoredValue;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Lookup;
import dev.varve.storage.Mutation;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A condition on one key that must hold for a {@link Command} to take effect. The arrays are not copied. The caller
 * must not modify them until the command has been answered.
 */
public sealed interface Condition {

    /** Returns the key that the condition is about. */
    byte[] key();

    /** A condition that depends only on the revision of its key, not on the value. */
    sealed interface OnRevision extends Condition {

        /**
         * Returns whether the condition holds.
         *
         * @param current the revision of the key, or 0 if the key does not exist
         */
        boolean holds(long current);
    }

    /** The key exists. */
    record Exists(byte[] key) implements OnRevision {
        @Override
        public boolean holds(long current) {
            return current != 0;
        }
    }

    /** The key does not exist. */
    record Absent(byte[] key) implements OnRevision {
        @Override
        public boolean holds(long current) {
            return current == 0;
        }
    }

    /** The key exists, and its current revision is the given one. Never holds for a revision of 0 or below. */
    record RevisionIs(byte[] key, long revision) implements OnRevision {
        @Override
        public boolean holds(long current) {
            return current != 0 && current == revision;
        }
    }

    /** A condition that the sequencer adds to those of a command. */
    sealed interface Added extends Condition {}

    /** Reads the key of a computed change, and always holds. It makes the command wait like any other condition. */
    record Reads(ComputedChange change, int index) implements Added {

        @Override
        public byte[] key() {
            return change.key();
        }

        /** Returns whether the change depends on the value of the key, and not only on its deadline. */
        boolean needsValue() {
            return change instanceof ComputedChange.Involved involved
                    ? involved.needsValue()
                    : change instanceof ComputedChange.Increment;
        }

        /** Returns whether the change depends on a value of this length. A long value is no counter, whatever it is. */
        boolean needsValue(int length) {
            return needsValue() && !(change instanceof ComputedChange.Increment && length > Command.COUNTER_BYTES_MAX);
        }

        /** Returns the state of the key as far as the change depends on it, or null if the key does not exist. */
        @Nullable
        StoredValue found(Mutation.@Nullable OfValue written) {
            return written == null ? null : found(written.value(), written.deadlineMicros());
        }

        @Nullable
        StoredValue found(Lookup lookup) {
            Entry entry = lookup.entry();
            return entry == null ? null : found(entry.value(), lookup.deadlineMicros());
        }

        @Nullable
        static StoredValue found(KeyVersion version) {
            return version.revision() == 0 ? null : StoredValue.withoutBytes(version.deadlineMicros());
        }

        private StoredValue found(byte[] value, long deadlineMicros) {
            return needsValue(value.length)
                    ? new StoredValue(value, deadlineMicros)
                    : StoredValue.withoutBytes(deadlineMicros);
        }
    }

    /** A condition on the remembered requests in the system keyspace. The sequencer adds it to named commands. */
    sealed interface OnRequest extends Added {

        /** Returns the request that must be new. */
        RequestId id();
    }

    /**
     * No request of this name is remembered as answered in one generation. The key is that of its row in the system
     * keyspace.
     */
    record Unanswered(byte[] key, RequestId id) implements OnRequest {

        /**
         * Returns whether the condition holds.
         *
         * @param remembered the value of the row, or null if there is none
         */
        boolean holds(byte @Nullable [] remembered) {
            return remembered == null
                    || id.replaces(RequestRecord.decode(remembered).mark());
        }
    }

    /**
     * Neither this request nor a later one of the same slot was answered. The key stands for all requests of the slot:
     * it is the common prefix of their names.
     *
     * @param generation the generation of the new row. Earlier requests are searched in this generation and the one
     *     before
     */
    record NewestOfSlot(byte[] key, RequestId id, ClientSlot slot, long generation) implements OnRequest {}

    /** The key exists and has exactly this value. */
    record ValueIs(byte[] key, byte[] value) implements Condition {

        /**
         * Returns whether the condition holds.
         *
         * @param current the entry of the key, or null if the key does not exist
         */
        public boolean holds(@Nullable Entry current) {
            return current != null && Arrays.equals(current.value(), value);
        }
    }
}
