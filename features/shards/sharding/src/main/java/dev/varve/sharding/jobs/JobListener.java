package dev.varve.sharding.jobs;

import dev.varve.sharding.catalogue.Job;
import java.time.Duration;
import java.util.List;

/** Learns of the jobs, outages and drains that this node oversees. It must be quick, and must not throw. */
@FunctionalInterface
public interface JobListener {

    /** A job is done or cancelled, and its row says so. */
    void ended(Job job);

    /**
     * Some shards have had no leader for a time.
     *
     * @param cause completes "because"
     */
    default void leaderless(List<Integer> shards, Duration time, String cause) {}

    /** Shards that were reported as {@link #leaderless} have leaders again, after so long. */
    default void led(List<Integer> shards, Duration time) {}

    /** A drained node has lost its last replica and its vote. */
    default void drained(String node) {}
}
