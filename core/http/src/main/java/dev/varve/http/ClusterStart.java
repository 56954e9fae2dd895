package dev.varve.http;

import dev.varve.http.options.ServerOptions;
import dev.varve.replication.node.NodeHost;
import dev.varve.service.journal.Events;
import dev.varve.storage.io.Environment;
import java.util.concurrent.Executor;

/**
 * What a {@link Feature} gets of a node of a cluster, before the node's first replica starts.
 *
 * @param host runs the replicas, and serves the messages of other nodes
 * @param environment the environment of the node's stores
 * @param reads runs tasks that may wait for the disk, on {@link ServerOptions#readThreads} threads
 * @param waits starts each task at once, on a thread of its own. Such tasks wait for other nodes
 * @param events records the events of the node
 */
public record ClusterStart(
        NodeHost host, ServerOptions options, Environment environment, Executor reads, Executor waits, Events events) {}
