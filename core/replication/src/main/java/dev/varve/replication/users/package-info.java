/**
 * Changes the users, and brings each change to all nodes and shards.
 *
 * <p>Read in this order:
 *
 * <ol>
 *   <li>{@link dev.varve.replication.users.ServedUsers} is what a server sees:
 *       {@link dev.varve.replication.users.LocalUsers} on a single server, and
 *       {@link dev.varve.replication.users.ClusterUsers} in a cluster. The latter takes a change on any node, and asks
 *       the leader.
 *   <li>{@link dev.varve.replication.users.UserWriter} decides the changes on the leader, one after another.
 *   <li>{@link dev.varve.replication.users.SecretQuestions} asks all members when a secret was last used.
 * </ol>
 */
@NullMarked
package dev.varve.replication.users;

import org.jspecify.annotations.NullMarked;
