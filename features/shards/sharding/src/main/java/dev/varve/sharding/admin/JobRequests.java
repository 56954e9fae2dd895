package dev.varve.sharding.admin;

import dev.varve.replication.rpc.Backoff;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.jobs.JobHandlers;
import dev.varve.sharding.jobs.Request;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.sharding.jobs.RequestCheck;
import dev.varve.sharding.jobs.ShardList;
import dev.varve.sharding.jobs.Survey;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/** Brings the requests of operators to the root's leader, and follows their jobs. Its methods wait. Thread-safe. */
final class JobRequests {

    private static final long PATIENCE_MILLIS = 10_000;

    /** An answer waits so long for this node to apply what the root has committed. */
    private static final long CATCH_UP_MILLIS = 500;

    private static final long LOOK_MILLIS = 10;

    private final ShardHost host;
    private final Peers peers;
    private final MapKeeper keeper;
    private final JobHandlers jobs;
    private final RandomGenerator random;

    JobRequests(ShardHost host, MapKeeper keeper, JobHandlers jobs, RandomGenerator random) {
        this.host = host;
        this.peers = host.peers();
        this.keeper = keeper;
        this.jobs = jobs;
        this.random = random;
    }

    /** Returns until when a refusal that may end by itself is tried again. */
    static Deadline patience(Deadline deadline) {
        return deadline.atMost(Math.min(PATIENCE_MILLIS, deadline.leftMillis() / 2));
    }

    /** Sends a request to the root's leader, and repeats it as long as that may help. */
    byte[] send(Wish wish, Sender sender, Deadline deadline) {
        long id = random.nextLong() | 1;
        Deadline patience = patience(deadline);
        Backoff backoff = new Backoff(deadline);
        while (true) {
            Request request = new Request(id, backoff.mayHaveTakenEffect(), sender, wish);
            try {
                var _ = Tasks.join(current(deadline));
                peers.tasks().runOnDisk(() -> check(request));
                byte[] answer = peers.leaderOnce(Descriptor.ROOT, Request.CALL, request, deadline);
                catchUp();
                return answer;
            } catch (StoreException e) {
                switch (e.kind()) {
                    case NO_LEADER -> backoff.pauseOrThrow(e);
                    case OVERLOADED -> backoff.pauseOrThrow(e, patience);
                    case OUTCOME_UNKNOWN ->
                        backoff.pauseOrThrow(new StoreException(
                                e.kind(),
                                e.getMessage() + ". 'varve shards list' shows whether the change was made",
                                e));
                    default -> throw e;
                }
            }
        }
    }

    /** Refuses what this node can judge without the leader. */
    private void check(Request request) {
        jobs.checkRights(request.sender());
        RequestCheck.checkSizes(
                request.wish(), Survey.root(host).store().options().maxKeyBytes());
        if (!request.repeated()) {
            RequestCheck.checkBasics(
                    request.wish(), keeper.catalogue(), jobs.survey().members());
        }
    }

    /** Completes when this node has applied all that the root has committed. */
    CompletableFuture<Empty> current(Deadline deadline) {
        return Tasks.future(done -> {
            try {
                Survey.root(host).awaitCurrent(Consistency.LINEARIZABLE, deadline.nanos(), done);
            } catch (StoreException e) {
                done.accept(e);
            }
        });
    }

    private void catchUp() {
        Deadline soon = peers.in(CATCH_UP_MILLIS);
        var _ = soon.await(current(soon));
    }

    /** See {@link ShardAdmin#await}. */
    Job await(long number, Deadline deadline) {
        while (true) {
            Catalogue catalogue = keeper.catalogue();
            Job job = catalogue.job(number);
            if (job != null && (!job.isRunning() || deadline.hasPassed())) {
                return job;
            } else if (job == null && (number < catalogue.nextJobNumber() || deadline.hasPassed())) {
                throw new StoreException(
                        Kind.INVALID_ARGUMENT,
                        "this node knows no job " + number + "; 'varve shards list' shows the last jobs");
            }
            deadline.sleep(LOOK_MILLIS);
        }
    }

    /** See {@link ShardAdmin#list}. */
    ShardList list() {
        catchUp();
        return jobs.survey().list();
    }
}
