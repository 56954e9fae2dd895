package dev.varve.service;

import org.jspecify.annotations.Nullable;

/** Receives the value of one key. */
public interface ValueReader extends ReadRequest {

    /** A reader that needs only a part of the value. It may still get the whole {@link #value}. */
    interface Partial {

        /** Returns where the part begins in a value of this length. Any thread may call it. */
        int from(int valueBytes);

        /** Returns the length of that part. Any thread may call it. */
        int length(int valueBytes);

        /** Like {@link #value}, with only the part. */
        void part(byte[] part, int valueBytes, long keyRevision, long expiresInMillis, long revision, long lag);
    }

    /** Returns null if the reader needs the whole value. Called when the read begins. */
    default @Nullable Partial partial() {
        return null;
    }

    /**
     * The value of the key.
     *
     * @param value the stored bytes, which now belong to the reader
     * @param keyRevision the revision of the write that set the value
     * @param expiresInMillis the time until the key ends; 0 if it ends now, -1 if it does not end
     * @param revision the state that was read has at least this revision
     * @param lag by how many log entries this node is behind the leader; -1 if that is unknown
     */
    void value(byte[] value, long keyRevision, long expiresInMillis, long revision, long lag);

    /** The length of a value that was not read: the reader wants no more, or needs a {@code Download} of its chunks. */
    void length(int valueBytes, long keyRevision, long expiresInMillis, long revision, long lag);

    /** The value is the one that the client has, according to {@link ReadTerms#known}. */
    void unchanged(long keyRevision, long expiresInMillis);

    /** The key does not exist. */
    void absent();
}
