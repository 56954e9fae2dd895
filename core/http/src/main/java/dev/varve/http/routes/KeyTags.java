package dev.varve.http.routes;

import org.jspecify.annotations.Nullable;

/**
 * What the headers of an answer say about its key. Each connection has one object for all of its answers, so that a
 * read allocates none. Used only on the connection's event loop.
 */
final class KeyTags {

    private long revision;
    private long expiresInMillis;
    private @Nullable ByteRange part;

    KeyTags() {
        clear();
    }

    /** The answer says nothing about its key. */
    void clear() {
        set(0, -1);
    }

    /**
     * @param keyRevision the revision of the key
     * @param millis the time until the key ends; -1 if it does not end
     */
    void set(long keyRevision, long millis) {
        revision = keyRevision;
        expiresInMillis = millis;
        part = null;
    }

    /** The answer has only this part of the value. */
    void setPart(ByteRange range) {
        part = range;
    }

    /** The part for {@code Content-Range}; null if the answer has the whole value. */
    @Nullable
    ByteRange part() {
        return part;
    }

    /** The revision for {@code ETag}; 0 for none. */
    long revision() {
        return revision;
    }

    /** The value of {@code Varve-Expires-In}; -1 for none. */
    long expiresInMillis() {
        return expiresInMillis;
    }
}
