/**
 * Replicates the store with Raft. Only this module uses the consensus engine, JRaft.
 *
 * <p>Packages, from the lowest: {@code tls} (certificates), {@code messages} (message bodies), {@code transport}
 * (connections between nodes), {@code rpc} (calls to other nodes), {@code raft} (JRaft on the store's log),
 * {@code group} (writes and reads of one Raft group), {@code users}, {@code members}, {@code reconfiguration} (changes
 * of members), {@code levels}, {@code scans} (cursors that any node accepts), {@code transfer} and {@code repair} (the
 * data of the nodes), and {@code node}, which combines them.
 */
@NullMarked
package dev.varve.replication;

import org.jspecify.annotations.NullMarked;
