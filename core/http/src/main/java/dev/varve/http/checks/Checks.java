package dev.varve.http.checks;

import dev.varve.protocol.Finding;
import dev.varve.service.Caller;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The checks that one feature adds to {@code varve doctor}. No check reads or writes a file. Thread-safe. */
public interface Checks {

    /** Checks the feature's state on this node. Each node does that for itself, on a thread that may block. */
    default List<Finding> ofNode(String node) {
        return List.of();
    }

    /**
     * Asks all nodes about their replicas, if the client wants them asked. These findings precede those of the nodes,
     * since they are often the cause. Never blocks.
     *
     * @param caller sees only the keys that it may read
     */
    default CompletionStage<List<Finding>> ofReplicas(Caller caller) {
        return CompletableFuture.completedFuture(List.of());
    }

    /**
     * Checks the feature's state in the whole cluster, on the node that the client has asked. These findings follow
     * those of the nodes. Never blocks.
     *
     * @param allNodes true to ask the other nodes, which may take a second; false to use only what this node knows
     */
    CompletionStage<List<Finding>> ofCluster(boolean allNodes);

    /** Returns the ids of the findings that explain why requests fail. They replace the finding that requests do. */
    default Set<String> causesOfFailures() {
        return Set.of();
    }
}
