package dev.varve.sequencer;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;

/**
 * A condition that must hold for a {@link Command} to take effect. The arrays are not copied. The caller
 * must not modify them until the command has been answered.
 */
public sealed interface Condition {

    /** Returns the key that the condition is about, or the start of its range. */
    byte[] key();

    /** The key exists. */
    record Exists(byte[] key) implements Condition {}

    /** The key does not exist. */
    record Absent(byte[] key) implements Condition {}

    /** The key exists, and its current revision is the given one. Never holds for a revision of 0 or below. */
    record RevisionIs(byte[] key, long revision) implements Condition {}

    /** The key exists and has exactly this value. */
    record ValueIs(byte[] key, byte[] value) implements Condition {}

    /**
     * No key of a range was put or deleted after a revision, and none has passed its deadline. The keys need not exist.
     * The condition errs only towards "changed": see {@code docs/design/sequencer.md}. In a cluster it needs
     * level 10.
     *
     * @param revision is compared with commit revisions. Each shard of the range must have reached it, and must have no
     *     unfinished write of these keys that can commit at or below it. A negative one is too old to tell
     */
    record Unchanged(KeyRange range, long revision) implements Condition {

        /** Returns the condition for one key. */
        public static Unchanged of(byte[] key, long revision) {
            return new Unchanged(KeyRange.closed(key, key), revision);
        }

        @Override
        public byte[] key() {
            return Descriptor.start(range);
        }

        /** Returns whether the range has only its start. */
        public boolean isOfKey() {
            return range.isOneKey();
        }
    }
}
