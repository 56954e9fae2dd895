package dev.varve.replication.levels;

import dev.varve.replication.members.AbsentMembers;
import dev.varve.replication.members.JoinAdmission;
import dev.varve.replication.members.KnownMembers;
import dev.varve.replication.members.MemberRegister;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.operations.ValueLimitRow;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Raises the {@link ValueLimitRow} of the root before a value exceeds it. The leader asks all members, including
 * learners, for which values they have memory. Meanwhile no node can join. Thread-safe.
 */
public final class ValueLimitRaising {

    private static final Codec<Integer> SIZE = Codec.ofFields(BodyWriter::i32, BodyReader::i32);

    /** Asks for {@link NodeLimits#capacityBytes}. */
    public static final Rpc<Empty, Integer> CAPACITY = Rpc.of(MessageIds.VALUE_CAPACITY, Codec.EMPTY, SIZE);

    /** Asks the leader to allow a value of this size. The answer is the size in the row. */
    public static final Rpc<Integer, Integer> RAISE =
            Rpc.of(MessageIds.VALUE_LIMIT, SIZE, SIZE.orFailure()).repeatable();

    private static final long MEMBERS_MILLIS = 2000;

    private final Store root;
    private final Peers peers;
    private final KnownMembers known;
    private final JoinAdmission admission;
    private final ReplicaNode replica;

    public ValueLimitRaising(
            Store root, Peers peers, KnownMembers known, JoinAdmission admission, ReplicaNode replica) {
        this.root = root;
        this.peers = peers;
        this.known = known;
        this.admission = admission;
        this.replica = replica;
    }

    /** Waits until the cluster allows a value, or throws why it does not. */
    public void require(int bytes) {
        if (bytes <= ValueLimitRow.read(root.state())) {
            return;
        }
        try {
            var _ = Tasks.join(peers.tasks()
                    .start(
                            LevelRequests.TENANT,
                            () -> peers.leader(0, RAISE, bytes, peers.in(LevelRequests.ASK_MILLIS))));
        } catch (StoreException e) { // Whatever became of the row, the value was not written.
            throw e.kind() == Kind.TOO_LARGE
                    ? e
                    : new StoreException(
                            Kind.OVERLOADED,
                            "the cluster could not raise its limit for values (" + e.getMessage()
                                    + "); nothing was written. Try again",
                            e);
        }
    }

    /** Answers {@link #CAPACITY}. */
    public int capacityBytes() {
        return NodeLimits.capacityBytes(root);
    }

    /** Answers {@link #RAISE}. */
    public CompletableFuture<Integer> raise(int bytes) {
        long term = replica.leadingTerm();
        if (term == 0 || !admission.pause()) {
            throw new StoreException(Kind.NO_LEADER, "the leader is changing, or a node is joining");
        }
        return peers.tasks()
                .startOnDisk(() -> ValueLimitRow.read(root.state()))
                .thenCompose(stored -> peers.start(Tenant.SYSTEM, () -> bytes <= stored ? stored : write(term, bytes)))
                .whenComplete((_, _) -> admission.resume());
    }

    private int write(long term, int bytes) {
        int step = ValueLimitRow.stepFor(bytes, lowestCapacity(bytes));
        peers.awaitOnWorker(done ->
                MemberRegister.write(replica, term, ValueLimitRow.write(step), "the row was not committed: ", done));
        return step;
    }

    /** Throws unless all members have memory for a value. */
    private int lowestCapacity(int bytes) {
        List<String> nodes = Stream.concat(known.members().voters().stream(), known.members().learners().stream())
                .map(MessageIds::node)
                .distinct()
                .toList();
        Peers.Answers<Integer> answers = peers.all(nodes, 0, CAPACITY, Empty.EMPTY, peers.in(MEMBERS_MILLIS));
        answers.values().forEach((node, capacity) -> {
            if (capacity < bytes) {
                throw new StoreException(
                        Kind.TOO_LARGE,
                        "the value has " + bytes + " bytes, but the limit of node '" + node + "' is " + capacity
                                + " (option " + ValueLimits.VALUE_OPTIONS + "); nothing was written");
            }
        });
        if (!answers.failures().isEmpty()) {
            throw new StoreException(
                    Kind.OVERLOADED,
                    "node '" + String.join("', '", answers.failures().keySet()) + "' must agree, but did not answer. "
                            + AbsentMembers.remedy(answers.failures().keySet()));
        }
        return Collections.min(answers.values().values());
    }
}
