package dev.varve.sharding.balance;

import java.util.Locale;

/** The rules of the balancer, the most urgent one first. */
public enum Rule {
    /** Takes replicas and votes from nodes that have been silent for long, and replaces failed replicas. */
    REPLACE,
    /** Gives each shard its number of replicas, and the root five voters. */
    COUNT,
    /** Spreads the replicas of a shard, and the voters of the root, over the zones. */
    ZONES,
    /** Takes replicas, leaders and votes from the nodes that an operator drains. */
    DRAIN,
    /** Brings each kept prefix into one shard. */
    KEEP,
    /** Merges small, idle neighbours. */
    MERGE,
    /** Splits large shards. */
    SIZE,
    /** Relieves full disks. */
    SPACE,
    /** Splits busy shards. */
    LOAD,
    /** Gives the nodes equally many replicas. */
    SPREAD,
    /** Lets the nodes lead equally many shards, and relieves a node that leads too much load. */
    LEADERS;

    /** Returns the name for people, and for the rows of jobs. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
