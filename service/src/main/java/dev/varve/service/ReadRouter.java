package dev.varve.service;

import dev.varve.commands.operations.Operation;
import dev.varve.commands.quotas.QuotaMeters;
import dev.varve.sharding.Shards;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What the read of one replica needs from the rest of the cluster. The package {@code routing} implements it. */
public interface ReadRouter {

    /** Runs the steps of one read on the keys of several shards. */
    interface Spanning {

        /** Like {@link ReadPool#run}, for a step that ends in one turn. */
        void run(ReadPool.Step step);

        /** Returns the keys for the step that runs now. */
        SpanningKeys keys();
    }

    Shards shards();

    /** Returns the meters in which reads are noted. */
    QuotaMeters quotas();

    /** Returns true only while a test has planted that bug. */
    boolean ignoresPrepared();

    /**
     * Continues a read in the shards of its keys.
     *
     * @param named the keys that the operations name
     * @param needsLocks true to make no attempt without locks
     * @param met the key at which an earlier attempt has stopped, or null
     */
    Spanning span(
            Reading reading, List<Operation> operations, List<byte[]> named, boolean needsLocks, byte @Nullable [] met);
}
