package dev.varve.sharding.jobs;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.replicas.LostShards;
import dev.varve.sharding.replicas.Survivor;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The recovery of a range from a replica that has its keys, but cannot go on as it is. A new store is made from the
 * files and the log of that <em>donor</em>.
 *
 * @param row the shard that gets the store, which awaits it from the donor's node
 * @param parent the parent of that shard; null if it is gone, or goes with this recovery
 */
public record Salvage(Catalogue.Listed row, @Nullable Descriptor parent, Survivor donor, List<String> lostNodes) {

    public LostShards.Rebirth order() {
        return new LostShards.Rebirth(
                row.descriptor(), parent, row.epoch(), donor.descriptor().id());
    }

    /** Returns whether the donor's shard becomes gone, as the parent of a successor. */
    public boolean givesUpDonor() {
        return parent == null && row.descriptor().parent() == donor.descriptor().id();
    }

    /** Returns the plan for the shard that the operator has named, or for the successor of a range without one. */
    public RecoveryPlan plan(int shard) {
        return new RecoveryPlan(shard, row.epoch(), donor, lostNodes);
    }
}
