package dev.varve.replication.transport;

import org.jspecify.annotations.Nullable;

/** The connections that a node makes to a peer. Each is opened when it is first used. Codes never change. */
enum Lane {
    /** All messages of the root. An unsharded cluster has no other connection. */
    ROOT(0, ""),
    /** The Raft messages of all shards, and calls that must not wait behind others. */
    RAFT(1, " (Raft messages of shards)"),
    /** The other calls of all shards. They may be large, and may wait on the callee. */
    CALLS(2, " (calls of shards)");

    private final int code;
    private final String suffix;

    Lane(int code, String suffix) {
        this.code = code;
        this.suffix = suffix;
    }

    int code() {
        return code;
    }

    /** Returns the name of this connection to a peer, for the log. */
    String nameFor(String peer) {
        return peer + suffix;
    }

    static @Nullable Lane of(int code) {
        return switch (code) {
            case 0 -> ROOT;
            case 1 -> RAFT;
            case 2 -> CALLS;
            default -> null;
        };
    }
}
