/**
 * The bodies of messages between nodes, and their numbers. Both must stay compatible, because nodes of different
 * versions work together during a rolling upgrade.
 */
@NullMarked
package dev.varve.replication.messages;

import org.jspecify.annotations.NullMarked;
