package dev.varve.replication.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.TransportIdentity;
import dev.varve.replication.transport.TransportOptions;
import dev.varve.replication.transport.TransportSecurity;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.SimulatedFileSystem;
import dev.varve.testkit.cluster.Invariants;
import dev.varve.testkit.network.FaultProxy;
import dev.varve.testkit.network.Framing;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Three members of a group in this process, each on a machine of its own: a simulated disk, and ports on loopback. */
final class Cluster implements Closeable {

    static final List<String> NAMES = List.of("a", "b", "c");
    static final Path DIRECTORY = Path.of("/store");
    /** Calm: a leader stays, however busy the machine of the test is. */
    static final int CALM_MILLIS = 3000;
    /** Quick: a dead leader is replaced soon, and one that only seems dead now and then, too. */
    static final int QUICK_MILLIS = 250;

    /** Small, so that segments roll and memtables are flushed all the time. */
    private static final StoreOptions SIZES = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(256 << 10)
            .withCheckpoint(128 << 10, 500)
            .withInlineValueBytes(32)
            .withCacheBytes(1 << 20)
            .withMaxValueBytes(64 << 10)
            .withMaxBatchBytes(64 << 10);

    private static final long INCARNATION = 7;

    private final String name;
    private final int electionMillis;
    private final int roundMillis;
    private final Invariants invariants = new Invariants();
    private final Map<String, Member> members = new TreeMap<>();
    private final Map<String, InetSocketAddress> addresses = new ConcurrentHashMap<>();

    /** What each member connects to in place of each other, by both names, if connections are to be cut; else null. */
    private @Nullable Map<String, FaultProxy> links;

    /** A machine and what runs on it. */
    static final class Member {
        private final String name;
        private volatile SimulatedFileSystem files = new SimulatedFileSystem();
        private volatile @Nullable ReplicaNode node;
        private volatile RaftTransport transport;
        private volatile Heard heard = new Heard();
        private volatile Runnable beforeSync = () -> {};

        /** Takes effect at the next start. */
        volatile Allocator allocator = Allocator.unlimited();

        volatile long heapBytes = Runtime.getRuntime().maxMemory();

        Member(String name) {
            this.name = name;
        }

        String name() {
            return name;
        }

        ReplicaNode node() {
            ReplicaNode running = node;
            if (running == null) {
                throw new IllegalStateException(name + " is down");
            }
            return running;
        }

        /** Its id as a member. */
        String memberId() {
            return state().manifestState().identity().nodeId();
        }

        /** True if it has a vote by the newest members in its log. */
        boolean isVoter() {
            RaftConfiguration newest = heard.members;
            return newest != null && newest.voters().contains(memberId());
        }

        /** True if it has said since its start that it needs entries that the leader no longer has. */
        boolean isBehind() {
            return heard.behind;
        }

        boolean running() {
            return node != null;
        }

        SimulatedFileSystem files() {
            return files;
        }

        StateMachine state() {
            return node().state();
        }

        /** From now on nothing becomes durable on this machine, whose syncs wait for the latch. */
        CountDownLatch holdSyncs() {
            CountDownLatch gate = new CountDownLatch(1);
            beforeSyncs(() -> await(gate));
            return gate;
        }

        /** From now on a task is run before each sync on this machine, by the thread that syncs. */
        void beforeSyncs(Runnable task) {
            beforeSync = task;
        }

        private void beforeCall(String method) {
            if (method.equals("sync")) {
                beforeSync.run();
            }
        }
    }

    /** Waits for a latch; an interrupt ends the wait. */
    static void await(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Makes the disk that is found after a crash. */
    interface Aftermath {
        SimulatedFileSystem of(SimulatedFileSystem crashed);
    }

    Cluster(String name, int electionMillis) {
        this(name, electionMillis, electionMillis);
    }

    Cluster(String name, int electionMillis, int roundMillis) {
        this.name = name;
        this.electionMillis = electionMillis;
        this.roundMillis = roundMillis;
        NAMES.forEach(each -> members.put(each, new Member(each)));
    }

    String name() {
        return name;
    }

    /** Lets connections be cut; to be called before members are started, which then stay where they are. */
    void allowCuts() {
        links = new ConcurrentHashMap<>();
    }

    /** Resets all connections of a member with others, and lets no new ones be made. */
    void cutOff(Member member) {
        links(member).forEach(link -> {
            link.refuse(true);
            link.reset();
        });
    }

    /** Lets a member that was cut off connect to the others, and them to it. */
    void reconnect(Member member) {
        links(member).forEach(link -> link.refuse(false));
    }

    private List<FaultProxy> links(Member member) {
        return members().stream()
                .filter(other -> addresses.containsKey(other.name))
                .flatMap(other -> Stream.of(link(member.name, other.name), link(other.name, member.name)))
                .toList();
    }

    private @Nullable InetSocketAddress address(String from, String to) {
        return links == null || !addresses.containsKey(to)
                ? addresses.get(to)
                : link(from, to).address();
    }

    private FaultProxy link(String from, String to) {
        return Objects.requireNonNull(links)
                .computeIfAbsent(from + to, names -> link(Objects.requireNonNull(addresses.get(to))));
    }

    private static FaultProxy link(InetSocketAddress target) {
        try {
            return new FaultProxy(target, Framing.NONE, new Random());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Founds the group, by all three at once. */
    void found() throws IOException {
        List<String> founders = new ArrayList<>();
        for (Member member : members()) {
            try (Store store = store(member)) {
                founders.add(store.nodeId());
            }
        }
        for (Member member : members()) {
            start(member, founders);
        }
    }

    /** Founds the group by one node alone. */
    void startFounder(Member member) throws IOException {
        String memberId;
        try (Store store = store(member)) {
            memberId = store.nodeId();
        }
        start(member, List.of(memberId));
    }

    /** Creates the stores as replicas of a shard. Called before {@link #found}. */
    void beShard(int shard) throws IOException {
        for (Member member : members()) {
            try (StoreDirectory directory = StoreDirectory.open(
                    environment(member), DIRECTORY, () -> new Founding(member.name, INCARNATION, false))) {
                directory.manifest().append(List.of(new ManifestEdit.ReplicaOf(shard)));
            }
        }
    }

    private Store store(Member member) {
        return Store.member(DIRECTORY, SIZES, environment(member), () -> new Founding(member.name, INCARNATION, false));
    }

    private static Environment environment(Member member) {
        return new Environment(
                        InterceptedFiles.wrap(member.files, member::beforeCall),
                        Ticker.system(),
                        InstantSource.system(),
                        new Random(),
                        member.heapBytes)
                .with(member.allocator);
    }

    List<Member> members() {
        return List.copyOf(members.values());
    }

    Member member(String member) {
        return Objects.requireNonNull(members.get(member));
    }

    /** Starts a node; if its directory is empty, it belongs to no group. */
    void start(Member member) throws IOException {
        start(member, List.of());
    }

    private void start(Member member, List<String> founders) throws IOException {
        TransportIdentity identity = new TransportIdentity(name, member.name);
        RaftTransport transport = RaftTransport.start(
                identity,
                TransportSecurity.none(),
                peer -> address(member.name, peer),
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                TransportOptions.defaults(),
                Ticker.system(),
                member.allocator);
        addresses.put(member.name, transport.address());
        member.transport = transport;
        member.heard = new Heard();
        member.node = ReplicaNode.start(
                new ReplicaOptions(identity, founders, electionMillis, roundMillis, roundMillis / 2, 0, 16 << 20),
                transport,
                environment(member).witnessedBy(invariants),
                store(member),
                member.heard);
    }

    /** What a member has said since its start. */
    private static final class Heard extends SilentListener {

        private volatile boolean behind;
        private volatile @Nullable RaftConfiguration members;

        @Override
        public void members(RaftConfiguration newest) {
            members = newest;
        }

        @Override
        public void behind() {
            behind = true;
        }
    }

    /** The machine stops at once; what its disk holds then is made of what it held. */
    void crash(Member member, Aftermath aftermath) {
        SimulatedFileSystem left = aftermath.of(member.files);
        ReplicaNode node = member.node();
        member.node = null;
        node.kill();
        member.files = left;
    }

    /** Sets a key through the leader. The future returns the revision, or fails with a {@link ProposalException}. */
    static CompletableFuture<Long> put(ReplicaNode leader, byte[] key, byte[] value) {
        CompletableFuture<Long> revision = new CompletableFuture<>();
        FrameEncoder frames = new FrameEncoder(Frames.HEADER_BYTES + key.length + value.length)
                .add(FrameKind.PUT, true, Frames.USER, key, value);
        leader.propose(leader.leadingTerm(), List.of(frames.payload()), new ReplicaNode.EntryCallback() {
            @Override
            public void applied(long firstRevision) {
                revision.complete(firstRevision);
            }

            @Override
            public void failed(ProposalException failure) {
                revision.completeExceptionally(failure);
            }
        });
        return revision;
    }

    /** The future returns whether the member was admitted. */
    static CompletableFuture<Boolean> admit(Member leader, Member joiner, boolean votes) {
        CompletableFuture<Boolean> admitted = new CompletableFuture<>();
        leader.node()
                .changes()
                .admit(joiner.memberId(), votes, () -> false, () -> {}, trouble -> admitted.complete(trouble == null));
        return admitted;
    }

    /** Waits until some leader has admitted a member. */
    void takeIn(Member joiner, boolean votes) throws Exception {
        Eventually.until(
                joiner.name() + " is admitted",
                () -> admit(leader(), joiner, votes).get());
    }

    RaftTransport transport(Member member) {
        return member.transport;
    }

    /** Returns the Raft node of a running member. */
    RaftNode raftNode(Member member) {
        return (RaftNode) NodeManager.getInstance().get(name, RaftSettings.peer(member.memberId()));
    }

    /** Asks a member for its vote, on this thread. The candidate's log has one entry, of the given term. */
    boolean grantsVote(Member asked, String candidate, long term, long lastLogTerm) {
        RequestVoteRequest request = RequestVoteRequest.newBuilder()
                .setPreVote(false)
                .setGroupId(name)
                .setServerId(candidate)
                .setPeerId(asked.memberId())
                .setTerm(term)
                .setLastLogIndex(1)
                .setLastLogTerm(lastLogTerm)
                .build();
        return raftNode(asked).handleRequestVoteRequest(request) instanceof RequestVoteResponse answer
                && answer.getGranted();
    }

    /** Waits for a leader that takes proposals. */
    Member leader() throws Exception {
        Eventually.until("there is a leader", () -> leaderNow() != null);
        Member leader = leaderNow();
        return leader == null ? leader() : leader;
    }

    @Nullable
    Member leaderNow() {
        for (Member member : members.values()) {
            ReplicaNode node = member.node;
            if (node != null && node.leadingTerm() > 0) {
                return member;
            }
        }
        return null;
    }

    /** Waits until all that run have applied the same, which is all that any of them has. */
    void awaitSame() throws Exception {
        Eventually.until("all have applied the same", () -> {
            List<Member> running = members().stream().filter(Member::running).toList();
            long most = running.stream()
                    .mapToLong(member -> member.state().visibleRevision())
                    .max()
                    .orElseThrow();
            return running.stream().allMatch(member -> member.state().visibleRevision() == most);
        });
    }

    /** Keys, with values and revisions, as one string each. */
    static Map<String, String> contents(Member member) throws IOException {
        StateMachine state = member.state();
        Map<String, String> contents = new TreeMap<>();
        long revision = state.openSnapshot();
        try (RangeReader range =
                state.range(IndexKey.of(Frames.USER, new byte[0]), IndexKey.endOf(Frames.USER), true, revision)) {
            for (RangeItem item = range.next(); item != null; item = range.next()) {
                contents.put(new String(item.key(), UTF_8), item.revision() + "=" + new String(item.value(), UTF_8));
            }
        } finally {
            state.releaseSnapshot(revision);
        }
        return contents;
    }

    /** What all of them hold in common of their logs is the same, entry by entry, and there is something. */
    void assertLogsAreTheSame() throws IOException {
        long first = 0;
        long last = Long.MAX_VALUE;
        for (Member member : members()) {
            first = Math.max(first, member.state().log().firstIndex());
            last = Math.min(last, member.state().log().lastIndex());
        }
        assertThat(last).isGreaterThanOrEqualTo(first);
        for (long index = first; index <= last; index++) {
            List<String> entries = new ArrayList<>();
            for (Member member : members()) {
                LogEntry entry = Objects.requireNonNull(member.state().log().entry(index));
                entries.add(entry.type() + " " + entry.term() + " " + entry.timeMicros() + " " + entry.firstRevision()
                        + " " + entry.payload().hashCode() + "/"
                        + entry.payload().limit());
            }
            assertThat(entries.stream().distinct().toList())
                    .as("entry %s of all", index)
                    .hasSize(1);
        }
    }

    /** No checkpoint holds what the log of its node does not have durably. */
    static void assertCheckpointIsBehindTheLog(Member member) {
        Log log = member.state().log();
        assertThat(member.state().lastCheckpoint().appliedIndex()).isLessThanOrEqualTo(log.durableIndex());
        assertThat(log.durableIndex()).isLessThanOrEqualTo(log.lastIndex());
    }

    @Override
    public void close() {
        for (Member member : members()) {
            if (member.running()) {
                member.node().kill();
                member.node = null;
            }
        }
        if (links != null) {
            links.values().forEach(Cluster::close);
        }
        invariants.close();
    }

    private static void close(FaultProxy link) {
        try {
            link.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
