package dev.varve.http;

import dev.varve.http.routes.Endpoint;
import java.util.List;

/**
 * A part of the product that plugs into the core, such as quotas or the Redis port. The core knows no feature: the
 * server gives it a list of them. The core calls these methods in the order in which they stand here, each on
 * one feature after the other. An instance serves one node.
 */
public interface Feature extends AutoCloseable {

    /** Returns the types of values that the feature adds. At most one feature may add some. */
    default DataTypes types() {
        return DataTypes.NONE;
    }

    /**
     * Returns the routes that the feature adds to the HTTP port. Their handlers run only after {@link #start}, except
     * those that are marked {@link Endpoint#withoutStore}.
     */
    List<Endpoint> routes();

    /**
     * Opens the feature's own ports. The HTTP port is bound but accepts no connection yet, and the store is not open.
     *
     * @throws StartupException if a port cannot be opened
     */
    default void listen(Node node) {}

    /** Prepares a node of a cluster, before its first replica starts. A single server does not call this. */
    default void join(ClusterStart cluster) {}

    /**
     * Starts the feature's services, and adds its messages, metrics, checks and periodic tasks. The store is open, but
     * no client is served yet.
     */
    void start(Node node);

    /**
     * Ends the feature's threads. The connections of clients are closed, but the store is not. This is also called if
     * the feature has not been started.
     */
    @Override
    default void close() {}
}
