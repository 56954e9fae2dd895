package dev.varve.replication.node;

import dev.varve.replication.members.ClusterOptions;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.io.Environment;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The parts that all replicas of a node share.
 *
 * @param blocking runs tasks that may wait for the disk
 * @param fetchedBytes counts the bytes of fetched checkpoints
 */
public record NodeParts(
        ClusterOptions options,
        StoreOptions sizes,
        Environment environment,
        NodeResources resources,
        ShardDirectories directories,
        Executor blocking,
        AtomicLong fetchedBytes) {}
