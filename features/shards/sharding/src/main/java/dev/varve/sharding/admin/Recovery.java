package dev.varve.sharding.admin;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ReplicaCopy;
import dev.varve.replication.rpc.Backoff;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.CatalogueRows;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.jobs.JobHandlers;
import dev.varve.sharding.jobs.KnownShards;
import dev.varve.sharding.jobs.Order;
import dev.varve.sharding.jobs.RecoveryCheck;
import dev.varve.sharding.jobs.RecoveryPlan;
import dev.varve.sharding.jobs.Request;
import dev.varve.sharding.jobs.RequestCheck;
import dev.varve.sharding.jobs.Salvage;
import dev.varve.sharding.jobs.SalvageCheck;
import dev.varve.sharding.jobs.Survey;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.replicas.Decision;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.io.IoErrors;
import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Recovers a group that has lost its majority, for the operator who has asked this node.
 *
 * <ol>
 *   <li>It asks all nodes for their replicas of the group, and {@link RecoveryCheck} makes the plan.
 *   <li>These nodes save copies of their replicas.
 *   <li>It reserves the epoch. For a shard the root's leader writes it into the catalogue, which closes all replicas.
 *       For the root each node that answers grants it to one survivor.
 *   <li>It orders the survivor to enter the epoch. For a shard the root's leader repeats that order, if need be.
 *   <li>It waits until the survivor leads. The other nodes must also have fetched a recovered root: they close their
 *       ports for that, and the recovery of a shard would meanwhile take them for lost.
 * </ol>
 *
 * <p>A {@link Salvage} takes the same steps, but its order makes a new store. Thread-safe.
 */
final class Recovery {

    /** A question to one node. */
    sealed interface Question {
        /** Asks for the node's replica of a group. The answer has a {@link Survivor}, or no bytes. */
        record Inspect(int shard) implements Question {}

        /** Asks to grant an epoch of the root to the replica on one node. */
        record Claim(int epoch, String node) implements Question {}

        /** Asks for the {@link Decision}s in the node's replica of a shard. */
        record Decisions(int shard) implements Question {}

        /** Asks to answer with these decisions for their home, once that is gone. */
        record Remember(List<Decision> decisions) implements Question {}
    }

    static final Rpc<Question, byte[]> CALL =
            Rpc.of(MessageIds.SHARD_RECOVERY, Codec.ofFields(Recovery::write, Recovery::read), Codec.BYTES.orFailure());

    private static final byte[] NOTHING = {};
    static final long ANSWER_MILLIS = 3000;

    /** By this time the survivor of a claim has restarted, and the check refuses a second recovery. */
    private static final long CLAIM_MILLIS = 30_000;

    private final ShardHost host;
    private final Peers peers;
    private final MapKeeper keeper;
    private final JobHandlers jobs;
    private final JobRequests requests;
    private final DescriptorSearch search;
    private final CopyRequests copies;
    private final Rebirths rebirths;
    private final Outcomes outcomes;
    private final RandomGenerator random;

    /** The last claim to the root that this node has granted. Guarded by the monitor. */
    private @Nullable Grant granted;

    private record Grant(Question.Claim claim, Deadline end) {}

    /** A plan, with the new row of its group and the nodes that have a replica. */
    private record Found(
            RecoveryPlan plan,
            Catalogue.Listed row,
            Set<String> nodes,
            @Nullable Salvage salvage) {}

    /** @param survivors the usable replicas of a group, by their nodes */
    record Inspection(Map<String, Survivor> survivors, Set<String> answering) {}

    Recovery(
            ShardHost host,
            MapKeeper keeper,
            JobHandlers jobs,
            JobRequests requests,
            ShardCalls calls,
            RandomGenerator random) {
        this.host = host;
        this.peers = host.peers();
        this.keeper = keeper;
        this.jobs = jobs;
        this.requests = requests;
        this.search = new DescriptorSearch(host, keeper);
        this.copies = new CopyRequests(host, keeper);
        this.rebirths = new Rebirths(host, keeper, requests);
        this.outcomes = new Outcomes(host, keeper, calls);
        this.random = random;
        host.nodeHost().serve(CALL, question -> peers.tasks().startOnDisk(() -> answer(question)));
    }

    DescriptorSearch search() {
        return search;
    }

    Rebirths rebirths() {
        return rebirths;
    }

    CopyRequests copies() {
        return copies;
    }

    Outcomes outcomes() {
        return outcomes;
    }

    /** See {@link ShardAdmin#recover}. Waits. */
    RecoveryPlan recover(
            int shard,
            @Nullable String from,
            boolean confirmed,
            Sender sender,
            Deadline deadline,
            Consumer<List<ReplicaCopy>> saved) {
        if (from == null && confirmed) {
            throw RequestCheck.invalid(
                    "a recovery must name its node", "Check it first, and then name the node of that plan");
        }
        while (true) {
            Deadline patience = JobRequests.patience(deadline);
            Found found = patiently(patience, () -> plan(shard, from, sender, patience));
            saved.accept(copies.ask(found.plan.survivor().descriptor().id(), found.nodes, confirmed, deadline));
            if (!confirmed) {
                return found.plan;
            }
            Survivor survivor = found.plan.survivor();
            if (shard != Descriptor.ROOT) {
                boolean goes = found.salvage != null && found.salvage.givesUpDonor();
                announceDecisions(id -> goes && id == survivor.descriptor().id(), deadline);
            }
            String member = found.row.voters().getFirst();
            int epoch = found.plan.epoch();
            if (shard == Descriptor.ROOT) {
                claim(new Question.Claim(epoch, survivor.node()), found.nodes);
            } else if (!reserve(found.row, sender, deadline)) {
                continue;
            } else if (found.salvage != null) {
                Deadline last = deadline.minus(ANSWER_MILLIS);
                rebirths.order(Rebirths.SALVAGE, survivor.node(), found.salvage.order(), last);
                awaitLeader(found.row.id(), epoch, Set.of(survivor.node()), () -> {}, last);
                return found.plan;
            }
            Order order = new Order.Recover(survivor.node(), shard, epoch, survivor.member(), member);
            // The last attempt must end before the deadline, so that the operator learns what is missing.
            awaitLeader(
                    shard,
                    epoch,
                    shard == Descriptor.ROOT ? found.nodes : Set.of(survivor.node()),
                    () -> peers.call(order.node(), NodeHost.NODE, Order.CALL, order, peers.in(ANSWER_MILLIS)),
                    deadline.minus(ANSWER_MILLIS));
            return found.plan;
        }
    }

    /** The next shard to get a leader may ask a gone home, whose replicas are deleted once their keys are served. */
    void announceDecisions(IntPredicate isAboutToGo, Deadline deadline) {
        Catalogue catalogue = keeper.catalogue();
        var _ = patiently(JobRequests.patience(deadline), () -> {
            for (int home : jobs.survey().shardsNear(KeyRange.all())) {
                if (catalogue.isGone(home) || isAboutToGo.test(home)) {
                    Inspection replicas = inspect(nodes(home), home);
                    outcomes.announce(replicas.survivors.values(), replicas.answering);
                }
            }
            return true;
        });
    }

    /** Has the row of a shard written. Returns false if a merge had to end first, so that the plan is out of date. */
    boolean reserve(Catalogue.Listed row, Sender sender, Deadline deadline) {
        byte[] answer = requests.send(new Request.Wish.Recover(row), sender, deadline);
        if (answer.length == 0) {
            return true;
        }
        Job merge = CatalogueRows.readJob(new BodyReader(answer));
        Backoff backoff = new Backoff(deadline.minus(ANSWER_MILLIS));
        for (Job now = merge;
                now != null && now.isUnwritten();
                now = keeper.catalogue().job(merge.number())) {
            backoff.pauseOrThrow(new StoreException(
                    Kind.BLOCKED,
                    "shard " + merge.shard() + " has not cancelled job " + merge.number() + " yet, which merges it with"
                            + " shard " + row.id() + ". Repeat the command when 'varve shards list' shows its end"));
        }
        return false;
    }

    /** Repeats a check whose refusal may end by itself. */
    static <T> T patiently(Deadline patience, Supplier<T> check) {
        return new Backoff(patience).repeat(check, Backoff.after(Kind.OVERLOADED, Kind.NO_LEADER));
    }

    private Found plan(int shard, @Nullable String from, Sender sender, Deadline patience) {
        peers.tasks().runOnDisk(() -> jobs.checkRights(sender));
        // The plan for a whole cluster is made before its root is recovered.
        boolean isPreview = from == null && Survey.root(host).leader() == null;
        if (shard != Descriptor.ROOT && !isPreview && keeper.catalogue().isEnabled()) {
            awaitRoot(patience);
        }
        Catalogue catalogue = keeper.catalogue();
        List<String> nodes = nodes(shard);
        // Any id without a shard stands for a range without one.
        boolean namesGap =
                shard != Descriptor.ROOT && !isPreview && !catalogue.shards().contains(shard);
        // A root without a leader may have yet to apply the rows of the newest shards.
        if (catalogue.isEnabled() || !enablesShards(nodes)) {
            RecoveryCheck.checkBasics(isPreview || namesGap ? Descriptor.ROOT : shard, from, catalogue, nodes);
        }
        Inspection replicas = inspect(nodes, shard);
        Map<String, Survivor> survivors = replicas.survivors;
        KnownShards known = search.ask(replicas.answering, shard).known();
        if (shard != Descriptor.ROOT) {
            SalvageCheck check = salvageCheck(shard, from, known, catalogue, replicas);
            Salvage salvage = namesGap ? check.ofGap() : check.plan();
            if (salvage != null) {
                String donor = salvage.donor().node();
                if (from != null && !from.equals(donor)) {
                    throw RequestCheck.invalid(
                            "node '" + donor + "' has the latest keys of shard " + shard,
                            "Recover from node '" + donor + "'");
                }
                return new Found(
                        salvage.plan(namesGap ? salvage.row().id() : shard), salvage.row(), Set.of(donor), salvage);
            } else if (namesGap) {
                RecoveryCheck.checkBasics(shard, from, catalogue, nodes);
            }
            known = check.known();
        }
        String chosen = from == null ? RecoveryCheck.best(survivors, host.node()) : from;
        RecoveryPlan plan = RecoveryCheck.plan(
                shard, chosen, survivors, children(shard, known, catalogue, nodes), known.mergeOf(shard), catalogue);
        String member = MessageIds.newMember(plan.survivor().node(), random);
        Catalogue.Listed row = new Catalogue.Listed(plan.survivor().last(), List.of(member), plan.epoch());
        if (shard != Descriptor.ROOT && from != null) {
            jobs.survey().checkRecovery(row);
        }
        return new Found(plan, row, survivors.keySet(), null);
    }

    /** Returns a check that inspects the replicas of other shards when it needs them, and each of them once. */
    SalvageCheck salvageCheck(
            int shard, @Nullable String from, KnownShards known, Catalogue catalogue, Inspection replicas) {
        Map<Integer, Map<String, Survivor>> inspected = new HashMap<>(Map.of(shard, replicas.survivors));
        return new SalvageCheck(
                shard,
                from == null ? host.node() : from,
                known,
                catalogue,
                other -> inspected.computeIfAbsent(other, _ -> inspect(replicas.answering, other).survivors),
                jobs.survey()::shardsNear);
    }

    /** A root without a leader may have yet to apply the entries that enable shards. */
    private boolean enablesShards(List<String> nodes) {
        return inspect(nodes, Descriptor.ROOT).survivors.values().stream()
                .anyMatch(root -> root.last().isSharded());
    }

    /** Returns the nodes that may have a replica. A recovered root lacks each learner while it promotes it. */
    List<String> nodes(int shard) {
        return Stream.concat(jobs.survey().members().stream(), keeper.map().nodes(shard).stream())
                .distinct()
                .toList();
    }

    void awaitRoot(Deadline patience) {
        try {
            var _ = Tasks.join(requests.current(patience));
        } catch (StoreException e) {
            throw new StoreException(
                    patience.leftMillis() > Backoff.PAUSE_MILLIS_MAX ? Kind.NO_LEADER : Kind.BLOCKED,
                    "the root has no leader; nothing was changed. Start most of its voters. If they are lost for good,"
                            + " first run 'varve shards recover 0'",
                    FailureReason.OTHER_GROUP_FIRST.asCause());
        }
    }

    /** The child of a running split counts once the job has seen the split, or a node has the child. */
    private Set<Integer> children(int shard, KnownShards known, Catalogue catalogue, List<String> nodes) {
        Set<Integer> children = new TreeSet<>();
        Descriptor descriptor = known.descriptor(shard);
        if (descriptor != null) {
            descriptor.children().forEach(child -> children.add(child.id()));
        }
        Job job = catalogue.jobOf(shard);
        if (job != null && job.child() != 0 && job.shard() == shard) {
            boolean isSeen =
                    job.step() != Job.Step.COPY && job.step() != Job.Step.FLUSH && job.step() != Job.Step.WRITE;
            if (isSeen || !inspect(nodes, job.child()).survivors.isEmpty()) {
                children.add(job.child());
            }
        }
        return children;
    }

    /** Asks some nodes for their replicas of a group. Fails while one is being opened. */
    Inspection inspect(Collection<String> nodes, int shard) {
        Peers.Answers<byte[]> answers =
                peers.all(nodes, NodeHost.NODE, CALL, new Question.Inspect(shard), peers.in(ANSWER_MILLIS));
        answers.failures().forEach((node, failure) -> {
            if (Tasks.reason(failure).kind() == Kind.OVERLOADED) {
                throw RecoveryCheck.later(
                        "node '" + node + "' cannot report on its replica yet: " + failure.getMessage());
            }
        });
        Map<String, Survivor> found = new TreeMap<>();
        answers.values().forEach((node, body) -> {
            if (body.length > 0) {
                found.put(node, Survivor.decode(body));
            }
        });
        return new Inspection(found, answers.values().keySet());
    }

    /** All claimants ask in the order of the names, so one of them gets all nodes. */
    private void claim(Question.Claim claim, Set<String> nodes) {
        try {
            for (String node : new TreeSet<>(nodes)) {
                var _ = peers.call(node, NodeHost.NODE, CALL, claim, peers.in(ANSWER_MILLIS));
            }
        } catch (StoreException e) {
            throw e.kind() == Kind.BLOCKED
                    ? FailureReason.RECOVERY_RUNNING.addTo(e)
                    : RecoveryCheck.later(e.getMessage());
        }
    }

    /** Repeats an order until some nodes are in an epoch, and one of them leads. */
    void awaitLeader(int shard, int epoch, Set<String> awaited, Runnable order, Deadline deadline) {
        Backoff backoff = new Backoff(deadline);
        while (true) {
            try {
                order.run();
                Map<String, Survivor> now = inspect(awaited, shard).survivors;
                for (String node : awaited) {
                    Survivor replica = now.get(node);
                    if (replica == null || replica.epoch() < epoch) {
                        throw new StoreException(Kind.NO_LEADER, "node '" + node + "' is not in the new epoch yet");
                    }
                }
                if (now.values().stream().anyMatch(Survivor::leads)) {
                    return;
                }
                throw new StoreException(Kind.NO_LEADER, "its replica does not lead yet");
            } catch (StoreException e) {
                backoff.pauseOrThrow(new StoreException(
                        Kind.OUTCOME_UNKNOWN,
                        "the recovery of " + RecoveryCheck.name(shard) + " was ordered, but has not ended: "
                                + e.getMessage().replaceFirst("; nothing was changed.*", ""),
                        e));
            }
        }
    }

    // ---- Answers to other nodes ----

    private byte[] answer(Question question) {
        try {
            return switch (question) {
                case Question.Inspect(int shard) -> {
                    Survivor survivor = host.recoveries().survivor(shard);
                    yield survivor == null ? NOTHING : survivor.encode();
                }
                case Question.Claim claim -> grant(claim);
                case Question.Decisions(int shard) -> outcomes.own(shard);
                case Question.Remember(List<Decision> decisions) -> {
                    outcomes.remember(decisions);
                    yield NOTHING;
                }
            };
        } catch (IOException e) {
            throw new StoreException(Kind.IO, "it cannot read its log: " + IoErrors.describe(e), e);
        }
    }

    private synchronized byte[] grant(Question.Claim claim) {
        Grant last = granted;
        if (last != null && last.claim.epoch() == claim.epoch() && !last.claim.equals(claim) && !last.end.hasPassed()) {
            StoreException refusal = RecoveryCheck.runsAlready(Descriptor.ROOT, last.claim.node());
            throw new StoreException(Kind.BLOCKED, refusal.getMessage()); // The claimant knows it by this kind.
        }
        granted = new Grant(claim, peers.in(CLAIM_MILLIS));
        return NOTHING;
    }

    private static BodyWriter write(BodyWriter out, Question question) {
        return switch (question) {
            case Question.Inspect(int shard) -> out.u8(1).i32(shard);
            case Question.Claim(int epoch, String node) -> out.u8(2).i32(epoch).text(node);
            case Question.Decisions(int shard) -> out.u8(3).i32(shard);
            case Question.Remember(List<Decision> decisions) -> Decision.write(out.u8(4), decisions);
        };
    }

    private static Question read(BodyReader in) {
        int kind = in.u8();
        return switch (kind) {
            case 1 -> new Question.Inspect(in.i32());
            case 2 -> new Question.Claim(in.i32(), in.text());
            case 3 -> new Question.Decisions(in.i32());
            case 4 -> new Question.Remember(Decision.read(in));
            default -> throw new IllegalArgumentException("unknown kind of question: " + kind);
        };
    }
}
