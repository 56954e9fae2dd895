package dev.varve.sharding.jobs;

import dev.varve.sharding.replicas.Survivor;
import java.util.List;

/**
 * The recovery of a group that has lost its majority.
 *
 * @param shard 0 for the root
 * @param epoch the epoch that the group gets
 * @param survivor the replica that becomes the only voter
 * @param lostNodes the nodes of its voters that do not run
 */
public record RecoveryPlan(int shard, int epoch, Survivor survivor, List<String> lostNodes) {}
