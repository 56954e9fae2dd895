package dev.varve.replication.rpc;

/** A request, answer or result without contents. */
public enum Empty {
    EMPTY
}
