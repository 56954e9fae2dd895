package dev.varve.server.checks;

import dev.varve.protocol.Finding;
import java.util.List;
import java.util.concurrent.CompletionStage;

/** The checks that one feature adds to {@code varve doctor}. No check reads or writes a file. Thread-safe. */
public interface Checks {

    /**
     * Checks the feature's state in the whole cluster, on the node that the client has asked. These findings follow
     * those of the nodes. Never blocks.
     *
     * @param allNodes true to ask the other nodes, which may take a second; false to use only what this node knows
     */
    CompletionStage<List<Finding>> ofCluster(boolean allNodes);
}
