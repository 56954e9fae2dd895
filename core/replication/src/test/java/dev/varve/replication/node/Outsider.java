package dev.varve.replication.node;

import dev.varve.replication.members.AwaitedNodes;
import dev.varve.replication.members.JoinAdmission;
import dev.varve.replication.members.JoinRequester;
import dev.varve.replication.members.KnownMembers;
import dev.varve.replication.members.LeaderTransfer;
import dev.varve.replication.members.LogSpace;
import dev.varve.replication.members.MemberEvents;
import dev.varve.replication.members.MemberRegister;
import dev.varve.replication.members.NodeObserver;
import dev.varve.replication.members.PeerAddressBook;
import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.members.SyncLatency;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.raft.ReplicaOptions;
import dev.varve.replication.raft.SilentListener;
import dev.varve.replication.reconfiguration.Membership;
import dev.varve.replication.rpc.Calls;
import dev.varve.replication.transport.Peers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Store;
import dev.varve.storage.files.Founding;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;

/** Node b, which is no member yet, and the network of node a, for which a test answers. */
public final class Outsider implements AutoCloseable {

    private final Peers network = new Peers();
    private final RaftTransport other = network.start("a");
    private final RaftTransport own = network.start("b");
    private final Store store;
    private final ReplicaNode replica;
    private final MemberRegister register;
    private final PeerStatusTable board;
    private final KnownMembers known;
    private final JoinRequester joining;

    public Outsider() throws IOException {
        Lone node = Lone.start(own);
        replica = node.replica();
        store = node.store();
        register = new MemberRegister(replica, Runnable::run);
        board = board(own, Set.of("a"));
        known = new KnownMembers(store.nodeId());
        PeerAddressBook addresses = new PeerAddressBook(Map.of("a", other.address()));
        joining = new JoinRequester(replica, own, known, "", addresses, Runnable::run, Ticker.system(), 0, from -> {});
    }

    /** A node that belongs to no group, with its store. */
    public record Lone(ReplicaNode replica, Store store) {

        /** Starts the node of a transport, on a disk of its own. */
        public static Lone start(RaftTransport transport) throws IOException {
            Environment environment =
                    new Environment(new SimulatedFileSystem(), Ticker.system(), InstantSource.system(), new Random());
            Founding founding = new Founding(transport.identity().node(), 1, false);
            Store store = Store.member(InProcessCluster.DATA, InProcessCluster.SIZES, environment, () -> founding);
            ReplicaOptions options = ReplicaOptions.of(transport.identity(), List.of());
            return new Lone(ReplicaNode.start(options, transport, environment, store, new SilentListener()), store);
        }
    }

    private static PeerStatusTable board(RaftTransport transport, Set<String> peers) {
        return new PeerStatusTable(transport, peers, (node, member, address) -> {}, "", Ticker.system(), () -> {
            throw new IllegalStateException("nobody asks");
        });
    }

    /** The admission of a node that knows no other nodes. */
    public static JoinAdmission admission(ReplicaNode replica, RaftTransport transport, KnownMembers known) {
        return new JoinAdmission(
                replica,
                transport,
                known,
                "",
                new MemberRegister(replica, Runnable::run),
                new MemberEvents(NodeObserver.NONE),
                new PeerAddressBook(Map.of()),
                board(transport, Set.of()),
                Runnable::run,
                Ticker.system());
    }

    /** The network of node a. */
    public RaftTransport other() {
        return other;
    }

    /** The id of node b as a member. */
    public String member() {
        return store.nodeId();
    }

    public KnownMembers known() {
        return known;
    }

    public JoinRequester joining() {
        return joining;
    }

    /** Changes that are asked for on node b, which takes a for the leader. */
    public Membership membership() {
        LogSpace space = new LogSpace(store, behind -> new LogSpace.Found(0, Map.of(), 1));
        LeaderTransfer handOver = new LeaderTransfer(
                replica,
                store,
                board,
                known,
                own,
                space,
                new SyncLatency(Ticker.system()),
                Runnable::run,
                Ticker.system());
        return new Membership(
                replica,
                handOver,
                Calls.of(own),
                own,
                known,
                register,
                new AwaitedNodes(store.state(), register),
                new MemberEvents(NodeObserver.NONE),
                new Users(store.state(), () -> 0, Runnable::run),
                _ -> List.of());
    }

    @Override
    public void close() {
        joining.close();
        replica.close();
        other.close();
    }
}
