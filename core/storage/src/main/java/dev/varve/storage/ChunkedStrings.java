package dev.varve.storage;

/**
 * Turns the head of a chunked string into its bytes. The engine does not know the format of heads, so a module above
 * it provides this. Thread-safe.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public interface ChunkedStrings {

    /** Returns the length of the string, or -1 if the head belongs to a collection. */
    int length(byte[] head);

    /** Reads the string from the snapshot that has this head. */
    byte[] read(StoredKeys snapshot, byte[] key, byte[] head);
}
