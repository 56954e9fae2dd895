package dev.varve.sharding.replicas;

import dev.varve.replication.group.AppliedQuestions;
import dev.varve.sequencer.users.Users;

/** The users in this node's replica of the root, as its shards see them. They never go back. Thread-safe. */
public interface RootUsers extends AppliedQuestions.Applied {

    /** Returns the users. Another object may replace them, so callers must not keep it. */
    Users known();

    /** Returns a revision of the root. From now on {@link #known} has all changes up to it. */
    long revision();
}
