package dev.varve.commands;

/**
 * A condition on one key that must hold for a {@link Command} to take effect. The arrays are not copied. The caller
 * must not modify them until the command has been answered.
 */
public sealed interface Condition {

    /** Returns the key that the condition is about. */
    byte[] key();

    /** The key exists. */
    record Exists(byte[] key) implements Condition {}

    /** The key does not exist. */
    record Absent(byte[] key) implements Condition {}

    /** The key exists, and its current revision is the given one. Never holds for a revision of 0 or below. */
    record RevisionIs(byte[] key, long revision) implements Condition {}

    /** The key exists and has exactly this value. */
    record ValueIs(byte[] key, byte[] value) implements Condition {}
}
