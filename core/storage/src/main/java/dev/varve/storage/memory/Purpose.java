package dev.varve.storage.memory;

/** What an {@link Account} holds memory for. Work may wait for one purpose while it holds memory of an earlier one. */
public enum Purpose {
    /** The pieces of uploads and downloads. They have a fixed part, so nothing else waits for a slow transfer. */
    TRANSFER,
    /** The arguments and the replies of requests. They leave enough for the largest {@link #WORK}. */
    REQUEST,
    /** The large requests of other nodes, until they are answered. They wait for a moment at most. */
    PEER,
    /**
     * Connections, their input, the keys that commands across shards lock, and the deleted keys that cursors remember.
     * Requests and work get that much less.
     */
    OBJECT,
    /** What a read, a write or a script needs while it runs. It may use all that requests leave. */
    WORK,
    /** Raft, flushes and merges. They have a reserve that clients cannot take, and may use all that clients leave. */
    NODE
}
