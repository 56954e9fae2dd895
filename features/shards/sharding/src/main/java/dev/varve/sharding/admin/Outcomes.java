package dev.varve.sharding.admin;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Backoff;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sharding.admin.Recovery.Question;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.jobs.RecoveryCheck;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.replicas.Decision;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the decisions of a home that no recovery brings back. A gone home counts as having aborted all attempts,
 * but its last replica may have decisions that the survivors of other shards still wait for. Thread-safe.
 */
final class Outcomes {

    private static final Logger logger = LoggerFactory.getLogger(Outcomes.class);

    /** A node remembers at most this many decisions, and drops the oldest. */
    private static final int REMEMBERED_MAX = 100_000;

    /** This many finishes are in flight at once. */
    private static final int BATCH = 64;

    /** A participant gets this time to confirm a batch, which allows for an election. */
    private static final long FINISH_MILLIS = 10_000;

    private final ShardHost host;
    private final Peers peers;
    private final MapKeeper keeper;
    private final ShardCalls calls;

    /** The commit revisions of attempts whose homes are gone. Guarded by the monitor. */
    private final LinkedHashMap<AttemptId, Long> remembered = new LinkedHashMap<>();

    Outcomes(ShardHost host, MapKeeper keeper, ShardCalls calls) {
        this.host = host;
        this.peers = host.peers();
        this.keeper = keeper;
        this.calls = calls;
    }

    /**
     * Waits until each participant has finished the writes that the best replica of a home has decided.
     *
     * @throws StoreException if one has not. The home must stay then
     */
    void deliver(Collection<Survivor> replicas, Deadline deadline) {
        Map<Integer, List<Decision>> byShard = new TreeMap<>();
        for (Decision decision : decisionsIn(replicas)) {
            recipients(decision)
                    .forEach(shard -> byShard.computeIfAbsent(shard, _ -> new ArrayList<>())
                            .add(decision));
        }
        // A participant without a leader must not keep the keys of the others locked.
        StoreException refusal = null;
        for (Map.Entry<Integer, List<Decision>> each : byShard.entrySet()) {
            try {
                finishAll(each.getKey(), each.getValue(), deadline);
            } catch (StoreException e) {
                refusal = refusal == null ? e : refusal;
            }
        }
        if (refusal != null) {
            throw refusal;
        }
    }

    private void finishAll(int shard, List<Decision> decisions, Deadline deadline) {
        for (int from = 0; from < decisions.size(); from += BATCH) {
            List<Decision> batch = decisions.subList(from, Math.min(decisions.size(), from + BATCH));
            Backoff backoff = new Backoff(peers.in(Math.min(FINISH_MILLIS, deadline.leftMillis() / 2)));
            while (!finish(shard, batch)) {
                backoff.pauseOrThrow(RecoveryCheck.afterOther(
                        "shard " + batch.getFirst().row().attempt().home() + " has decided a write that shard " + shard
                                + " may have yet to finish, and that shard does not confirm it",
                        "Start or recover shard " + shard + " first"));
            }
        }
    }

    /** A retired shard gets no leader if it lacks its merge, and otherwise has no prepared row. */
    private Stream<Integer> recipients(Decision decision) {
        ShardMap map = keeper.map();
        int home = decision.row().attempt().home();
        return decision.row().participants().stream()
                .flatMap(shard -> Stream.concat(Stream.of(shard), map.heirsOf(shard, home).stream()))
                .filter(shard -> !map.isRetired(shard) && !map.catalogue().isGone(shard))
                .distinct();
    }

    private boolean finish(int shard, List<Decision> decisions) {
        List<CompletableFuture<ShardReply>> replies = new ArrayList<>();
        for (Decision decision : decisions) {
            CompletableFuture<ShardReply> reply = new CompletableFuture<>();
            calls.call(shard, new ShardRequest.Finish(decision.row().attempt(), decision.revision()), reply::complete);
            replies.add(reply);
        }
        return replies.stream().allMatch(reply -> Tasks.join(reply) instanceof ShardReply.Done);
    }

    /**
     * Lets some nodes answer for a home that is gone, or is about to go. Its participants cannot be told, since they
     * may have no leader yet. They ask their own node as soon as they have one.
     */
    void announce(Collection<Survivor> replicas, Collection<String> nodes) {
        List<Decision> decisions = decisionsIn(replicas);
        if (decisions.isEmpty()) {
            return;
        }
        Question question = new Question.Remember(decisions);
        peers.all(nodes, NodeHost.NODE, Recovery.CALL, question, peers.in(Recovery.ANSWER_MILLIS))
                .failures()
                .forEach((node, failure) -> {
                    throw unanswered(node, failure);
                });
    }

    private List<Decision> decisionsIn(Collection<Survivor> replicas) {
        Survivor best =
                replicas.stream().filter(Survivor::runs).max(Survivor.BY_LOG).orElse(null);
        if (best == null) {
            return List.of();
        }
        Question question = new Question.Decisions(best.descriptor().id());
        try {
            return Decision.read(new BodyReader(
                    peers.call(best.node(), NodeHost.NODE, Recovery.CALL, question, peers.in(Recovery.ANSWER_MILLIS))));
        } catch (StoreException e) {
            if (e.kind() != Kind.IO && e.kind() != Kind.CORRUPTION) {
                throw unanswered(best.node(), e);
            }
            // A refusal would let one damaged replica stop each recovery.
            logger.warn(
                    "writes that shard {} has decided may stay half done: {}",
                    best.descriptor().id(),
                    e.getMessage());
            return List.of();
        }
    }

    private static StoreException unanswered(String node, RuntimeException failure) {
        return RecoveryCheck.later(
                "node '" + node + "' has not answered about unfinished writes: " + failure.getMessage());
    }

    // ---- On each node ----

    /** Answers {@link Question.Decisions}. Waits for the disk. */
    byte[] own(int shard) throws IOException {
        ShardReplica replica = host.replica(shard);
        if (replica == null) {
            throw new StoreException(Kind.OVERLOADED, "its replica of shard " + shard + " is closed");
        }
        return Decision.write(new BodyWriter(256), Decision.allIn(replica)).bytes();
    }

    synchronized void remember(List<Decision> decisions) {
        decisions.forEach(decision -> remembered.putLast(decision.row().attempt(), decision.revision()));
        while (remembered.size() > REMEMBERED_MAX) {
            remembered.pollFirstEntry();
        }
    }

    /** See {@link ShardAdmin#outcomeInGoneHome}. */
    synchronized long inGoneHome(AttemptId attempt) {
        return remembered.getOrDefault(attempt, ShardRequest.Finish.ABORTED);
    }
}
