package dev.varve.shardserver.reads;

import dev.varve.replication.rpc.Backoff;
import dev.varve.replication.rpc.Deadline;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;

/** Paces the attempts of one read after splits, merges, moves and elections, until its deadline. Not thread-safe. */
final class Retries {

    /** A question fails so long before its deadline if its shard has no leader. The front end could not say why. */
    static final long MARGIN_MILLIS = 100;

    private final ShardReads reads;
    private final Deadline deadline;
    private final Backoff backoff;
    private final long marginMillis;

    /** The cause of a failure that another attempt may avoid, whatever its kind. */
    static class MayPass extends RuntimeException {
        private static final long serialVersionUID = 1L;

        MayPass() {
            super(null, null, false, false);
        }
    }

    /** Paces a whole read. It ends earlier than its questions, so that it does not hide the outage that one has met. */
    Retries(ShardReads reads, ReadTerms terms) {
        this(reads, terms, Backoff.PAUSE_MILLIS_MAX + MARGIN_MILLIS);
    }

    Retries(ShardReads reads, ReadTerms terms, long marginMillis) {
        this.reads = reads;
        this.deadline = reads.at(terms.deadlineNanos());
        this.backoff = new Backoff(deadline);
        this.marginMillis = marginMillis;
    }

    /** Returns a failure as one after which {@link #pauseOrThrow} goes on. */
    static ServiceException passing(ServiceException failure) {
        return new ServiceException(failure.kind(), String.valueOf(failure.getMessage()), new MayPass());
    }

    static boolean mayPass(ServiceException failure) {
        return failure.moved() != null || failure.concernsReplica() || failure.getCause() instanceof MayPass;
    }

    /** Ends the read at its deadline, or when its client has left. */
    void requireTime() {
        if (deadline.hasPassed()) {
            throw ReadTerms.late();
        }
    }

    /** Learns from a failure, and waits before the next attempt. Throws it if that would not help, or time is up. */
    void pauseOrThrow(RuntimeException thrown) {
        ServiceException failure = ServiceException.ofFuture(thrown);
        Descriptor moved = failure.moved();
        if (moved != null) {
            reads.shards.learn(moved);
        } else if (!mayPass(failure)) {
            throw failure;
        }
        boolean isOutage = failure.kind() == ServiceException.Kind.NO_LEADER;
        backoff.pauseOrThrow(failure, deadline.minus(isOutage ? marginMillis : 0));
    }
}
