package dev.varve.service;

import dev.varve.sequencer.operations.KeyType;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Receives one page of the members of a collection. */
public interface ItemsReader extends ReadRequest {

    /**
     * A page.
     *
     * @param size the number of members of the whole collection
     * @param keyRevision the revision of the last write to the collection
     * @param expiresInMillis the time until the key expires; -1 if it never does
     * @param next the position at which the next page begins; null if this page is the last one
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record Page(
            byte[] key,
            KeyType type,
            long size,
            RevisionToken keyRevision,
            long expiresInMillis,
            List<List<byte[]>> items,
            byte @Nullable [] next) {}

    /**
     * The key holds a collection.
     *
     * @param revision the revision of the state that was read
     * @param lag by how many log entries this node is behind the leader; -1 if that is unknown
     */
    void items(Page page, long revision, long lag);

    /** The key does not exist. */
    void absent();
}
