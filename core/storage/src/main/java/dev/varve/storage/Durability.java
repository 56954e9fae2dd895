package dev.varve.storage;

/** How durable a write is when its caller is answered. */
public enum Durability {
    /**
     * The operating system has the write, but there was no fsync. The write survives a crash of the process, but
     * perhaps not a power cut. It also waits for earlier writes that need an fsync, since writes become visible in
     * order.
     */
    ACCEPTED,
    /** The write is on the device of this node (fdatasync). */
    LEADER,
    /**
     * The write is on the devices of a majority of the nodes. The same as {@link #LEADER} in a store without replicas.
     */
    MAJORITY
}
