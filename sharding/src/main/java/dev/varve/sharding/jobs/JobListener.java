package dev.varve.sharding.jobs;

import dev.varve.sharding.catalogue.Job;

/** Learns of the jobs that end while this node leads the root. It must be quick, and must not throw. */
@FunctionalInterface
public interface JobListener {

    /** A job is done or cancelled, and its row says so. */
    void ended(Job job);
}
