package dev.varve.client;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** What a range that shows collections has: a string, a collection without its items, or a part of a collection. */
public sealed interface Listed permits Entry, CollectionInfo, CollectionPart {

    /** Returns the key, which has at least one byte. */
    byte[] key();

    /** Returns the time after which the key expires; null if it does not expire, or if this is not known. */
    @Nullable
    Duration ttl();
}
