package dev.varve.sequencer.operations;

import java.util.Arrays;

/**
 * The value of a key that exists. Only a string has bytes; a collection has {@link Rows}. A
 * {@link ChunkedString} has rows too, until {@link KeyView#get} assembles its bytes.
 *
 * @param bytes the stored bytes, which nobody may modify
 * @param length the length of a string, also if its bytes were not read; 0 for a collection
 * @param deadlineMicros when the key expires, in cluster time; 0 for never
 * @param isDraft whether the view still {@linkplain KeyView#write changes} the array, in which zeros may follow the
 *     string. Only {@link KeyView#borrow} returns a draft
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record StoredValue(KeyType type, byte[] bytes, int length, long deadlineMicros, boolean isDraft) {

    /** Stands for bytes that nobody needs. */
    private static final byte[] NOT_READ = {};

    /** Stands for bytes that are in rows. */
    private static final byte[] IN_ROWS = {};

    /** Creates a string. */
    public StoredValue(byte[] bytes, long deadlineMicros) {
        this(KeyType.STRING, bytes, bytes.length, deadlineMicros, false);
    }

    /** Returns a string whose bytes nobody needs. */
    public static StoredValue withoutBytes(int length, long deadlineMicros) {
        return new StoredValue(KeyType.STRING, NOT_READ, length, deadlineMicros, false);
    }

    /** Returns a collection. */
    public static StoredValue withoutBytes(KeyType type, long deadlineMicros) {
        return ofRows(type, 0, deadlineMicros);
    }

    /** Returns a collection, or a chunked string of this length. */
    public static StoredValue ofRows(KeyType type, int length, long deadlineMicros) {
        return new StoredValue(type, IN_ROWS, length, deadlineMicros, false);
    }

    /** Returns a string that its view still changes in place. */
    public static StoredValue draft(byte[] bytes, int length, long deadlineMicros) {
        return new StoredValue(KeyType.STRING, bytes, length, deadlineMicros, true);
    }

    /** Returns this value as one that never changes. The array of a draft must not be changed afterwards. */
    public StoredValue finished() {
        return isDraft
                ? new StoredValue(bytes.length == length ? bytes : Arrays.copyOf(bytes, length), deadlineMicros)
                : this;
    }

    public StoredValue withDeadline(long micros) {
        return new StoredValue(type, bytes, length, micros, isDraft);
    }

    /** Returns false for a collection, and for a string whose bytes were not read. */
    @SuppressWarnings("ReferenceEquality") // An empty string has another array.
    public boolean hasBytes() {
        return bytes != NOT_READ && isPlain();
    }

    /** Returns whether this is a string without rows. */
    @SuppressWarnings("ReferenceEquality") // An empty string has another array.
    public boolean isPlain() {
        return bytes != IN_ROWS;
    }

    /** Returns whether this is a string whose bytes must be read through {@link KeyView#chunks}. */
    public boolean isChunked() {
        return isString() && !isPlain();
    }

    public boolean isString() {
        return type == KeyType.STRING;
    }

    /** Returns the bytes of a string. The caller must have checked the type. */
    @Override
    public byte[] bytes() {
        if (!isString()) {
            throw new IllegalStateException("a " + type.text() + " is read as a string");
        }
        return bytes;
    }
}
