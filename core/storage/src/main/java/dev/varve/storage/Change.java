package dev.varve.storage;

/** One change of a client write, as {@link Changes} reports it. The caller may keep the arrays. */
public sealed interface Change {

    /** The value of a key was set. */
    record Put(byte[] key, byte[] value) implements Change {}

    /** A key was deleted, whether it existed or not. */
    record Delete(byte[] key) implements Change {}

    /** A key was deleted because its time had come. */
    record Expire(byte[] key) implements Change {}

    /** Every key of a range was deleted. The keys that the same write puts are not. */
    record DeleteRange(KeyRange range) implements Change {}
}
