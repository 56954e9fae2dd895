package dev.varve.service;

import dev.varve.sequencer.collections.Buckets;
import dev.varve.sequencer.collections.CountRequest;
import dev.varve.sequencer.collections.ReadCosts;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoredKeys;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The keys of a spanning read: those of several shards, as of one moment. Not thread-safe. */
public interface SpanningKeys extends StoredKeys {

    /** Runs the steps of one such read. */
    interface Steps {

        /** Like {@link ReadPool#run}, for a step that ends in one turn. */
        void run(ReadPool.Step step);

        /** Returns the keys for the step that runs now. */
        SpanningKeys keys();
    }

    /**
     * Returns some ranges cut at the boundaries of the shards, so that {@link #keys} can walk each. If the read has not
     * locked them, it stops, and starts again with their locks.
     */
    List<KeyRange> claim(List<KeyRange> ranges);

    /** See {@link KeyView#hasPassed}. */
    boolean hasPassed(byte[] key, long deadlineMicros);

    /** Returns the counts for ranks, or null if this node has no replica with the collection. */
    @Nullable
    Buckets counts(CountRequest request, Tenant tenant, ReadCosts costs);
}
