package dev.varve.replication.group;

import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;

/** Refuses the requests of clients on a node whose root is below {@link ClusterLevel#BASE}. */
public final class BaseLevel {

    private BaseLevel() {}

    /** Throws unless a node whose root has this level may serve clients. */
    public static void require(int level) {
        if (level < ClusterLevel.BASE) {
            throw refusal();
        }
    }

    /** Returns the failure of such a request. Its kind lets clients try again, or ask another node. */
    public static StoreException refusal() {
        return new StoreException(
                StoreException.Kind.NO_LEADER,
                "this node serves no client until its cluster has level " + ClusterLevel.BASE
                        + ", so nothing was written. Its log and /readyz say what it waits for");
    }
}
