package dev.varve.service;

import dev.varve.commands.collections.Buckets;
import dev.varve.commands.collections.CountRequest;
import dev.varve.commands.collections.ReadCosts;
import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Times;
import dev.varve.commands.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoredKeys;
import org.jspecify.annotations.Nullable;

/** The keys of a spanning read: those of several shards, as of one moment. Not thread-safe. */
public interface SpanningKeys extends StoredKeys {

    /**
     * Visits the keys of a range. Returns false if the visitor has ended the scan.
     *
     * @param reserve runs when {@link #scannedBytes} has grown
     */
    boolean scan(KeyRange range, ReadCosts costs, Runnable reserve, KeyView.KeyVisitor visitor);

    /** Returns the memory that the scans hold. */
    long scannedBytes();

    /** Returns the time by which fields expire; null for the present one. */
    @Nullable
    Times times();

    /** Returns the counts for ranks, or null if this node has no replica with the collection. */
    @Nullable
    Buckets counts(CountRequest request, Tenant tenant, ReadCosts costs);
}
