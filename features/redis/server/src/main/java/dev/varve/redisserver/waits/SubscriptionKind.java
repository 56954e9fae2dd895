package dev.varve.redisserver.waits;

/** What a subscription names. Each kind has its own set of names. */
public enum SubscriptionKind {
    CHANNEL,
    PATTERN,
    SHARD_CHANNEL
}
