package dev.varve.replication.group;

import dev.varve.storage.StoreException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The callback of a round that only hands its request to another thread. It may run on the event loop of the transport.
 * Any other callback runs on a worker, because even a look at the users can wait for the disk.
 */
@FunctionalInterface
public interface QuickCallback extends Consumer<@Nullable StoreException> {}
