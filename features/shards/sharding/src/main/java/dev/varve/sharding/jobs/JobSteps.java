package dev.varve.sharding.jobs;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.Job.Step;
import dev.varve.sharding.replicas.ReplicaReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides the next action of a job, as a pure function of its row and the reports. Every action can be repeated, so a
 * new leader of the root continues where its predecessor has stopped.
 */
final class JobSteps {

    /**
     * A move is cancelled when its target is silent for so long, and a split when a replica does not run for so long.
     * Enabling waits so long for learners.
     */
    static final Duration PATIENCE = Duration.ofMinutes(1);

    /** A move is cancelled when its target answers, but fetches nothing for so long. */
    static final Duration FETCH_PATIENCE = Duration.ofMinutes(10);

    /**
     * The target of a move, as the root's leader has observed it.
     *
     * @param silent for how long it has not answered
     * @param stalled for how long neither the step nor the fetched bytes have changed
     */
    record Target(Duration silent, Duration stalled) {
        static final Target LIVELY = new Target(Duration.ZERO, Duration.ZERO);
    }

    private JobSteps() {}

    static Action next(Job job, Catalogue catalogue, Picture picture, Target target) {
        return switch (job.step()) {
            case FLUSH -> flush(job, picture);
            case WRITE -> write(job, picture);
            case LINK -> link(job, catalogue, picture);
            case MEMBERS -> members(job, catalogue.replicas(), picture);
            case TRIM -> trim(job, picture);
            case FETCH, SWAP -> move(job, catalogue, picture, target);
            case COPY -> throw new IllegalArgumentException("only a merge copies");
            case DONE, CANCELLED -> new Action.Wait("it has ended");
        };
    }

    // ---- Splits ----

    /** The flush only shortens the halt at the split, so no failure holds up the job. */
    static Action flush(Job job, Picture picture) {
        List<Order> orders = picture.replicas(job.shard()).stream()
                .filter(NodeReport.Replica::runs)
                .<Order>map(replica -> new Order.Flush(replica.node(), job.shard()))
                .toList();
        return new Action.Send(orders, new Action.Write(job.at(Step.WRITE)), true);
    }

    private static Action write(Job job, Picture picture) {
        NodeReport.Replica leader = picture.leader(job.shard());
        if (leader == null) {
            return leaderless(job.shard());
        }
        // The leader answers with success if it has this child already.
        return new Action.Send(
                new Order.Split(leader.node(), job.shard(), descriptor(leader).version(), job.key(), job.child()),
                new Action.Write(job.linking()));
    }

    /** A child with a leader has committed an entry, so a majority has linked it. Only then may the parent trim. */
    private static Action link(Job job, Catalogue catalogue, Picture picture) {
        Catalogue.Listed parent = parentAfter(job, catalogue, picture);
        NodeReport.Replica child = picture.leader(job.child());
        if (child == null) {
            return leaderless(job.child());
        } else if (parent == null) {
            return leaderless(job.shard());
        }
        byte[] key = job.key();
        if (job.kind() == Job.Kind.ENABLE) {
            return new Action.Write(listed(child), job.at(Step.MEMBERS));
        }
        return key != null && job.request() != 0 // A split by hand.
                ? new Action.Write(parent, listed(child), new Catalogue.Pinned(key, true), job.at(Step.TRIM))
                : new Action.Write(parent, listed(child), job.at(Step.TRIM));
    }

    /** Returns the parent's row after a split, or null. It needs no leader, since only a listed child is repaired. */
    private static Catalogue.@Nullable Listed parentAfter(Job split, Catalogue catalogue, Picture picture) {
        NodeReport.Replica leader = picture.leader(split.shard());
        if (leader != null) {
            return LossCheck.hasChild(descriptor(leader), split.child()) ? listed(leader) : null;
        }
        Catalogue.Listed row = catalogue.listed(split.shard());
        for (NodeReport.Replica replica : picture.replicas(split.shard())) {
            Descriptor applied = replica.descriptor();
            if (row != null && applied != null && LossCheck.hasChild(applied, split.child())) {
                return new Catalogue.Listed(row.descriptor().newer(applied), row.voters(), row.epoch());
            }
        }
        return null;
    }

    /** Keeps those replicas of the first shard that run: the leader, then voters, then learners. */
    private static Action members(Job job, int replicas, Picture picture) {
        int shard = job.child();
        NodeReport.Replica leader = picture.leader(shard);
        if (leader == null) {
            return leaderless(shard);
        }
        List<String> voters = leader.voters();
        Map<String, String> byNode = new LinkedHashMap<>();
        picture.replicas(shard).stream()
                .filter(NodeReport.Replica::runs)
                .sorted(Comparator.comparingInt(replica ->
                        replica.node().equals(leader.node()) ? 0 : voters.contains(replica.member()) ? 1 : 2))
                .forEach(replica -> byNode.put(replica.node(), replica.member()));
        voters.forEach(member -> byNode.putIfAbsent(MessageIds.node(member), member));
        List<String> wanted = byNode.values().stream().limit(replicas).sorted().toList();
        boolean isPatient = picture.nowMicros() - job.startedMicros() < TimeUnit.MICROSECONDS.convert(PATIENCE);
        if (wanted.size() < replicas && isPatient && leader.epoch() == 0) { // No node links a recovered shard.
            return new Action.Wait("only " + wanted.size() + " of " + replicas + " nodes have linked shard " + shard);
        }
        return setVoters(leader, descriptor(leader), wanted, picture, job.at(Step.TRIM));
    }

    /** The partners of a merge keep their keys until they are deleted. */
    private static Action trim(Job job, Picture picture) {
        List<Order> orders = new ArrayList<>();
        for (int shard : job.kind() == Job.Kind.MERGE ? List.of(job.child()) : List.of(job.shard(), job.child())) {
            NodeReport.Replica leader = picture.leader(shard);
            if (leader == null) {
                return leaderless(shard);
            }
            orders.add(new Order.Trim(leader.node(), shard, descriptor(leader).version()));
        }
        return new Action.Send(orders, new Action.Write(job.done(picture.nowMicros())), false);
    }

    // ---- Moves ----

    /**
     * Goes by the voters of the leader, and not by the step: an order of an earlier leader of the root may have changed
     * them. A move ends, also by its cancellation, only when the leader has confirmed its voters.
     */
    private static Action move(Job job, Catalogue catalogue, Picture picture, Target target) {
        NodeReport.Replica leader = picture.leader(job.shard());
        Catalogue.Listed row = catalogue.listed(job.shard());
        if (row == null) {
            return new Action.Write(job.cancelled(picture.nowMicros(), "the shard is gone"));
        } else if (leader == null) {
            return leaderless(job.shard());
        } else if (Repairs.mustWait(job.shard(), catalogue)) {
            return new Action.Wait("the earlier job of shard " + job.shard() + " is being cancelled");
        }
        Descriptor listed = row.descriptor(); // Beside a split or merge, the leader's may be older or newer.
        String to = job.to();
        List<String> voters = leader.voters();
        List<String> wanted = new ArrayList<>(voters);
        wanted.remove(job.kind() == Job.Kind.REFILL ? job.source() : Picture.memberOn(job.from(), voters));
        if (to != null && Picture.memberOn(to, wanted) == null) {
            NodeReport.Replica replica = picture.replica(to, job.shard());
            String failure = failure(job, to, replica, picture, target);
            if (failure != null) {
                return setVoters(leader, listed, voters, picture, job.cancelled(picture.nowMicros(), failure));
            } else if (!picture.answers(to)) {
                return new Action.Wait("node '" + to + "' does not answer");
            } else if (replica == null || !replica.runs()) {
                return job.step() == Step.FETCH
                        ? new Action.Send(
                                new Order.Create(to, job.shard(), leader.node()),
                                new Action.Wait(fetching(to, replica)))
                        : new Action.Write(job.at(Step.FETCH));
            }
            wanted.add(replica.member());
        } else if (to == null
                && wanted.size() < voters.size()
                && (job.isCancelling() || !picture.mostRun(job.shard(), wanted))) {
            String why = job.isCancelling() ? job.note() : "too few of the other replicas run";
            return setVoters(leader, listed, voters, picture, job.cancelled(picture.nowMicros(), why));
        }
        return job.step() == Step.SWAP
                ? setVoters(leader, listed, wanted.stream().sorted().toList(), picture, job.done(picture.nowMicros()))
                : new Action.Write(job.at(Step.SWAP));
    }

    /** Returns why a move must be cancelled before its target is a voter, or null. */
    private static @Nullable String failure(
            Job job, String to, NodeReport.@Nullable Replica replica, Picture picture, Target target) {
        if (job.isCancelling()) {
            return job.note();
        } else if (!picture.answers(to)) {
            return target.silent.compareTo(PATIENCE) < 0 ? null : "node '" + to + "' was silent for a minute";
        } else if (replica != null && replica.member().equals(job.source())) {
            return "node '" + to + "' has its replica again";
        } else if (replica != null
                && replica.report().state() == ReplicaReport.State.FAILED
                && target.stalled.compareTo(PATIENCE) >= 0) {
            return "the replica on node '" + to + "' has failed: "
                    + replica.report().trouble();
        } else if (target.stalled.compareTo(FETCH_PATIENCE) >= 0) {
            return "it has made no progress for ten minutes: " + fetching(to, replica);
        }
        return null;
    }

    private static String fetching(String to, NodeReport.@Nullable Replica replica) {
        String trouble = replica == null ? "" : replica.report().trouble();
        return "node '" + to + "' " + (trouble.isEmpty() ? "is still catching up" : "reports: " + trouble);
    }

    // ---- Both ----

    private static Action setVoters(
            NodeReport.Replica leader, Descriptor listed, List<String> wanted, Picture picture, Job after) {
        int shard = leader.report().shard();
        if (!wanted.equals(leader.voters()) && !picture.mostRun(shard, wanted)) {
            return new Action.Wait("too few of the future replicas of shard " + shard + " run");
        }
        return new Action.Send(
                new Order.SetVoters(leader.node(), shard, leader.voters(), wanted),
                new Action.Write(new Catalogue.Listed(listed, wanted, leader.epoch()), after));
    }

    static Catalogue.Listed listed(NodeReport.Replica leader) {
        return new Catalogue.Listed(descriptor(leader), leader.voters(), leader.epoch());
    }

    private static Descriptor descriptor(NodeReport.Replica leader) {
        return Objects.requireNonNull(leader.descriptor());
    }

    static Action leaderless(int shard) {
        return new Action.Wait("waiting for a leader of " + (shard == Descriptor.ROOT ? "the root" : "shard " + shard));
    }
}
