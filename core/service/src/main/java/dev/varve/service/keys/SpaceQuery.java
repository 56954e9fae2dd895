package dev.varve.service.keys;

import dev.varve.protocol.SpaceUsage;
import dev.varve.replication.node.Replica;
import dev.varve.storage.KeyRange;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * Asks for the space that the keys with a prefix take, and that of their largest folders.
 *
 * @param separator empty for a slash or a colon
 * @param deadlineNanos when to stop with an incomplete result
 * @param abandoned true stops the count as the deadline does
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record SpaceQuery(
        byte[] prefix, byte[] separator, int childrenMax, long deadlineNanos, BooleanSupplier abandoned) {

    /** Counts a range in one replica. It must not block. */
    @FunctionalInterface
    public interface Counter {
        CompletableFuture<SpaceUsage> count(Replica replica, KeyRange range, SpaceQuery query);
    }
}
