package dev.varve.sharding.protocol;

/** The words for a request that fails because its shard is unavailable. */
public final class Outage {

    /** The remedy for all such failures. */
    public static final String REMEDY = "'varve doctor' shows the cause";

    private Outage() {}

    /** Says that a shard has no leader. */
    public static String of(int shard) {
        return "shard " + shard + " has no leader that this node can reach (" + REMEDY + ")";
    }
}
