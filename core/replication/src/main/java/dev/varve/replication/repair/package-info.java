/**
 * Repairs damaged files with data from other nodes, and compares the replicas. Until a repair, {@code FallbackKeys}
 * gets the damaged entries from another replica.
 */
@NullMarked
package dev.varve.replication.repair;

import org.jspecify.annotations.NullMarked;
