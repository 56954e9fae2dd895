package dev.varve.sharding.jobs;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.replicas.LostShards;
import dev.varve.storage.KeyRange;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The recovery of a shard that has no usable replica.
 *
 * @param row reserves the epoch, and awaits the new replica. If its descriptor is retired, the shard becomes gone
 * @param parent null if it is gone
 * @param node gets the new replica; null if the shard becomes gone
 * @param archive null for an empty store
 */
public record LossPlan(
        Catalogue.Listed row,
        @Nullable Descriptor parent,
        @Nullable String node,
        LostShards.@Nullable Archive archive) {

    /** Returns whether the archive lacks a part of the shard's range. */
    public boolean isPartial() {
        return !missing().isEmpty();
    }

    /** Returns the parts of the shard's range that the archive lacks. */
    public List<KeyRange> missing() {
        return archive == null
                ? List.of()
                : Descriptor.difference(
                        row.descriptor().range(), archive.descriptor().range());
    }

    public LostShards.Rebirth order() {
        return new LostShards.Rebirth(
                row.descriptor(),
                parent,
                row.epoch(),
                archive == null ? 0 : archive.descriptor().id());
    }
}
