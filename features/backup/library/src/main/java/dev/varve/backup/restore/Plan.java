package dev.varve.backup.restore;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.ShardFolder;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import java.io.IOException;

/** How a moment is restored: as one store, or as the groups of a cluster with shards. */
sealed interface Plan permits RestorePlan, ClusterPlan {

    /**
     * Finds a moment. Reads names and descriptions, but no file of a store.
     *
     * @param progress gets a warning if the result may differ from what the operator expects
     * @throws BackupException if the repository cannot restore it
     */
    static Plan find(OpenRepository repository, Moment moment, ProgressListener progress) throws IOException {
        if (ClusterCatalog.hasShards(repository)) {
            return new ClusterSearch(repository).find(moment);
        }
        RestorePlan plan = RestorePlan.find(repository, moment, progress);
        if (plan.backup().cut() != null) { // The root alone has no keys.
            throw new BackupException("The backup " + plan.backup().name() + " is of a cluster with shards, but the"
                    + " repository has no folder '" + ShardFolder.FOLDER + "'. Copy the whole repository.");
        }
        return plan;
    }
}
