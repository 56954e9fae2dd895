package dev.varve.sharding.admin;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ReplicaCopy;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.jobs.JobHandlers;
import dev.varve.sharding.jobs.KnownShards;
import dev.varve.sharding.jobs.LossCheck;
import dev.varve.sharding.jobs.LossPlan;
import dev.varve.sharding.jobs.RecoveryCheck;
import dev.varve.sharding.jobs.RequestCheck;
import dev.varve.sharding.jobs.SalvageCheck;
import dev.varve.sharding.jobs.Successors;
import dev.varve.sharding.jobs.Survey;
import dev.varve.sharding.replicas.LostShards.Archive;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Recovers a shard that has no usable replica, for the operator who has asked this node. It takes the steps of a {@link
 * Recovery}, but the survivor is a new store: one that {@code varve restore} has staged, or an empty one.
 *
 * <p>The catalogue reserves the epoch for a node, and names no member. So the root's leader never gives the epoch to an
 * old replica, and repeats no order. A repeated request takes a further epoch. Thread-safe.
 */
final class LossRecovery {

    /** Asks a node for its staged store of a shard. */
    static final Rpc<Integer, Optional<Archive>> STAGED = Rpc.of(
            MessageIds.SHARD_STAGED,
            Codec.ofFields(BodyWriter::i32, BodyReader::i32),
            Codec.ofFields(LossRecovery::writeArchive, LossRecovery::readArchive)
                    .orFailure());

    private final ShardHost host;
    private final Peers peers;
    private final MapKeeper keeper;
    private final JobHandlers jobs;
    private final Recovery recovery;

    /**
     * @param replicas those of the shard itself
     * @param donors replicas of older shards with some of its keys. They are deleted once the shard has a leader
     */
    private record Found(LossPlan plan, Collection<Survivor> replicas, List<Survivor> donors) {}

    LossRecovery(ShardHost host, MapKeeper keeper, JobHandlers jobs, Recovery recovery) {
        this.host = host;
        this.peers = host.peers();
        this.keeper = keeper;
        this.jobs = jobs;
        this.recovery = recovery;
        host.nodeHost().serve(STAGED, this::staged);
    }

    /** See {@link ShardAdmin#recoverLost}. Waits. */
    LossPlan recover(
            int shard,
            @Nullable String node,
            boolean isEmpty,
            boolean confirmed,
            Sender sender,
            Deadline deadline,
            Consumer<List<ReplicaCopy>> saved) {
        LossPlan plan;
        do {
            Deadline patience = JobRequests.patience(deadline);
            Found found = Recovery.patiently(patience, () -> plan(shard, node, isEmpty, sender, deadline, patience));
            plan = found.plan;
            List<ReplicaCopy> copies = new ArrayList<>(
                    recovery.copies().ask(shard, node == null ? Set.of() : Set.of(node), confirmed, deadline));
            for (Survivor donor : found.donors) {
                copies.addAll(
                        recovery.copies().askOnly(donor.descriptor().id(), Set.of(donor.node()), confirmed, deadline));
            }
            saved.accept(copies);
            if (confirmed && plan.row().isRetired()) {
                recovery.outcomes().deliver(found.replicas, deadline);
            } else if (confirmed) {
                recovery.announceDecisions(_ -> false, deadline);
            }
        } while (confirmed && !recovery.reserve(plan.row(), sender, deadline));
        String chosen = plan.node();
        if (confirmed && chosen != null) {
            Deadline last = deadline.minus(Recovery.ANSWER_MILLIS);
            recovery.rebirths().order(Rebirths.REBIRTH, chosen, plan.order(), last);
            recovery.awaitLeader(plan.row().id(), plan.row().epoch(), Set.of(chosen), () -> {}, last);
        }
        return plan;
    }

    private Found plan(
            int shard, @Nullable String node, boolean isEmpty, Sender sender, Deadline deadline, Deadline patience) {
        peers.tasks().runOnDisk(() -> jobs.checkRights(sender));
        if (shard == Descriptor.ROOT) {
            throw RequestCheck.invalid(
                    "the root cannot be restored alone", "If no node has a replica of it, restore the whole cluster");
        } else if (keeper.catalogue().isEnabled()) {
            recovery.awaitRoot(patience);
        }
        List<String> nodes = recovery.nodes(shard);
        Catalogue catalogue = keeper.catalogue();
        boolean isListed = catalogue.shards().contains(shard);
        ShardMap.Shard mapped = keeper.map().shard(shard);
        boolean isMerged = mapped != null && mapped.descriptor().mergedFrom() != null; // A recovered root may lack it.
        LossPlan ofGap = isEmpty && !isListed && !isMerged ? Successors.empty(node, catalogue) : null;
        RecoveryCheck.checkBasics(ofGap == null && !isMerged ? shard : Descriptor.ROOT, node, catalogue, nodes);
        Recovery.Inspection replicas = recovery.inspect(nodes, shard);
        DescriptorSearch.Found found = recovery.search().ask(replicas.answering(), shard);
        found.failures().forEach((name, failure) -> {
            throw RecoveryCheck.later("node '" + name + "' has not answered: " + failure.getMessage());
        });
        if (node != null && !replicas.answering().contains(node)) {
            throw RequestCheck.invalid("node '" + node + "' does not answer", "Start it");
        }
        long incarnation = Survey.root(host).store().incarnation();
        SalvageCheck salvage = recovery.salvageCheck(shard, node, found.known(), catalogue, replicas);
        // An archive may know better than a job how that has ended.
        KnownShards known = isEmpty ? salvage.known() : found.known();
        LossPlan plan = ofGap != null
                ? ofGap
                : salvage.narrowed(new LossCheck(shard, replicas.survivors(), known, catalogue, incarnation)
                        .plan(node, isEmpty ? null : (name, id) -> archive(name, id, deadline)));
        Successors.requireNoDonor(
                plan.row().descriptor().lastRange(),
                catalogue,
                id -> recovery.inspect(nodes, id).survivors());
        jobs.survey().checkRecovery(plan.row());
        return new Found(
                plan,
                replicas.survivors().values(),
                plan.row().isRetired() ? List.of() : salvage.donorsOf(plan.row().descriptor()));
    }

    private @Nullable Archive archive(String node, int shard, Deadline deadline) {
        try {
            return peers.call(node, NodeHost.NODE, STAGED, shard, deadline).orElse(null);
        } catch (StoreException e) {
            throw new StoreException(
                    e.outcomeUnknown() ? Kind.NO_LEADER : e.kind(),
                    e.getMessage() + "; nothing was changed. If this persists, run 'varve restore' again on node '"
                            + node + "', as the user of its server",
                    e);
        }
    }

    // ---- Answers to other nodes ----

    private CompletableFuture<Optional<Archive>> staged(int shard) {
        return peers.tasks()
                .startOnDisk(() -> Optional.ofNullable(host.recoveries().staged(shard)));
    }

    private static BodyWriter writeArchive(BodyWriter out, Optional<Archive> staged) {
        return staged.map(archive -> out.u8(1)
                        .longBytes(archive.descriptor().encode())
                        .i64(archive.incarnation())
                        .i64(archive.lastMicros()))
                .orElseGet(() -> out.u8(0));
    }

    private static Optional<Archive> readArchive(BodyReader in) {
        return in.u8() == 0
                ? Optional.empty()
                : Optional.of(new Archive(Descriptor.decode(in.longBytes()), in.i64(), in.i64()));
    }
}
