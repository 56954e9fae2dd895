/** Reads and checks certificates and keys, for the ports of nodes and of clients. */
@NullMarked
package dev.varve.replication.tls;

import org.jspecify.annotations.NullMarked;
