package dev.varve.replication.members;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.MemberStatus;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.engine.ClockLag;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Ticker;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongUnaryOperator;
import java.util.function.ObjLongConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Holds what the nodes report about themselves. Each node asks all others every {@value #ASK_MILLIS} ms. The reports
 * include the addresses of the HTTP ports. The table of a shard is not started, and its owner fills it.
 * Thread-safe.
 */
public final class PeerStatusTable {

    private static final long ASK_MILLIS = 500;
    private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** A node that answers so many questions, and asks none itself, cannot connect to this node. */
    private static final int ONE_WAY_ANSWERS = 10;

    private final RaftTransport transport;

    /** The nodes of {@code --peers}, and those that have asked this one. */
    private final Set<String> peers = ConcurrentHashMap.newKeySet();

    /** The current members. An earlier one may never have run, such as the member of a restored store. */
    private volatile List<String> memberNodes = List.of();

    private final byte[] address;
    private final Ticker ticker;
    private final Supplier<PeerStatus> own;
    private final Map<String, Heard> heard = new ConcurrentHashMap<>();

    /** How often each node has answered since it last asked. Unlike a time, that does not grow during a pause. */
    private final Map<String, Integer> answersInARow = new ConcurrentHashMap<>();

    private volatile TimeListener timeListener = (node, clusterMicros, askedNanos) -> {};
    private volatile ObjLongConsumer<String> progressListener = (member, index) -> {};
    private volatile boolean closed;

    /**
     * The status that a node reports about itself.
     *
     * @param member the id of the node as a member
     * @param http the address of its HTTP port; empty if it does not know it yet
     * @param full true if its disk is so full that it refuses puts
     * @param activity what else occupies the node, in words; empty if nothing
     * @param syncMicros the 99th percentile of the recent fsync times of its log; 0 if unknown
     * @param level the highest {@link ClusterLevel} that it can read and allows, and that its archivers can read
     * @param logRoom how many more bytes of log its disk can take, or {@link #UNKNOWN}
     * @param lastIndex the last entry of its log, or {@link #UNKNOWN}
     * @param clockMicros its wall clock less its {@linkplain ClockLag lag} at the time of the report, in microseconds
     *     since 1970, or {@link #UNKNOWN}
     * @param build the version of Varve that it runs, see {@link ClusterView#BUILD}; empty if it does not report one
     * @param newestMessage the highest of our {@linkplain MessageIds message numbers} that it answers
     * @param limitsLevel true if it could read a higher level, but its operator forbids that
     * @param certificates the certificates of its ports
     * @param ledMicros cluster time if it leads the root and has made its jump, otherwise {@link #UNKNOWN}
     * @param storeIndex the last entry that its store has applied, or {@link #UNKNOWN}. Unlike {@code appliedIndex},
     *     that entry is always on its disk
     */
    public record PeerStatus(
            String member,
            String http,
            MemberStatus.Role role,
            long commitIndex,
            long appliedIndex,
            boolean full,
            String activity,
            long syncMicros,
            int level,
            long logRoom,
            long lastIndex,
            long clockMicros,
            String build,
            int newestMessage,
            boolean limitsLevel,
            List<NodeProfile.Certificate> certificates,
            long ledMicros,
            long storeIndex) {

        /** Stands for a number that a node does not know, or does not send because its version is older. */
        public static final long UNKNOWN = -1;

        /** Returns whether the node's disk is full, or nearly full. */
        boolean lacksSpace() {
            return full || (logRoom != UNKNOWN && logRoom < LogSpace.FULL_BYTES);
        }

        /** Returns what keeps the node from taking its full part, or empty. */
        private String trouble() {
            return activity.isEmpty() && lacksSpace() ? "its disk is full" : activity;
        }

        /**
         * Returns how much more log the disk can take behind the last entry of another log.
         *
         * @param bytesBehind returns how many bytes that log has behind an entry
         */
        private long room(LongUnaryOperator bytesBehind) {
            if (full) {
                return 0;
            }
            return logRoom == UNKNOWN || lastIndex == UNKNOWN
                    ? Long.MAX_VALUE
                    : logRoom - bytesBehind.applyAsLong(lastIndex);
        }

        public byte[] encode() {
            BodyWriter out = new BodyWriter(192)
                    .text(member)
                    .text(http)
                    .text(role.name())
                    .i64(commitIndex)
                    .i64(appliedIndex)
                    .u8(full ? 1 : 0)
                    .text(activity)
                    .i64(syncMicros)
                    .i32(level)
                    .i64(logRoom)
                    .i64(lastIndex)
                    .i64(clockMicros)
                    .text(build)
                    .i32(newestMessage)
                    .u8(limitsLevel ? 1 : 0)
                    .u8(certificates.size());
            certificates.forEach(
                    each -> out.text(each.port()).i64(each.expires().getEpochSecond()));
            return out.i64(ledMicros).i64(storeIndex).bytes();
        }

        public static PeerStatus decode(byte[] body) {
            BodyReader in = new BodyReader(body);
            String member = in.text();
            String http = in.text();
            return new PeerStatus(
                    member,
                    http,
                    MemberStatus.Role.valueOf(in.text()),
                    in.i64(),
                    in.i64(),
                    in.u8() != 0,
                    in.text(),
                    in.i64(),
                    in.i32Or(0),
                    in.i64Or(UNKNOWN),
                    in.i64Or(UNKNOWN),
                    in.i64Or(UNKNOWN),
                    in.textOr(""),
                    in.i32Or(0),
                    in.u8Or(0) != 0,
                    certificates(in),
                    in.i64Or(UNKNOWN),
                    in.i64Or(UNKNOWN));
        }

        private static List<NodeProfile.Certificate> certificates(BodyReader in) {
            List<NodeProfile.Certificate> certificates = new ArrayList<>();
            for (int left = in.u8Or(0); left > 0; left--) {
                certificates.add(new NodeProfile.Certificate(in.text(), Instant.ofEpochSecond(in.i64())));
            }
            return certificates;
        }
    }

    /** @param elapsedNanos like {@code nanos}, but it also counts the time while the machine sleeps */
    private record Heard(PeerStatus status, long nanos, long elapsedNanos) {}

    /**
     * Receives the name, member id and address of each node that asks; see {@link MemberAddresses#heard}. Must not
     * block.
     */
    @FunctionalInterface
    public interface Told {
        void told(String node, String member, String address);
    }

    /** Receives the cluster time of each node that reports one; see {@link ClockLag#observe}. Must not block. */
    @FunctionalInterface
    public interface TimeListener {
        void led(String node, long clusterMicros, long askedNanos);
    }

    /**
     * @param told receives the address of each node that asks
     * @param address the address at which this node listens for others; empty if it does not know it
     * @param own returns the status of this node
     */
    public PeerStatusTable(
            RaftTransport transport,
            Set<String> peers,
            Told told,
            String address,
            Ticker ticker,
            Supplier<PeerStatus> own) {
        this.transport = transport;
        this.peers.addAll(peers);
        this.address = new BodyWriter(64)
                .text(address)
                .text(transport.identity().member())
                .bytes();
        this.ticker = ticker;
        this.own = own;
        transport.handle(MessageIds.STATUS, (from, body, reply) -> {
            BodyReader in = new BodyReader(body);
            String listens = in.text();
            told.told(from, in.textOr(""), listens);
            this.peers.add(from);
            askedBy(from);
            reply.answer(own.get().encode());
        });
    }

    /** Sets the listener for the cluster time of leaders. */
    public void onTime(TimeListener listener) {
        timeListener = listener;
    }

    /** Sets the listener for the member id and the {@code storeIndex} of each status. It must not block. */
    public void onProgress(ObjLongConsumer<String> listener) {
        progressListener = listener;
    }

    /** Called when the members have changed. New members are asked from now on. */
    public void members(RaftConfiguration now) {
        memberNodes = Stream.concat(now.voters().stream(), now.learners().stream())
                .map(MessageIds::node)
                .toList();
    }

    /** Returns whether a member has answered since a time, and so runs beside a process that started then. */
    boolean heardSince(String member, long nanos) {
        Heard last = heard.get(MessageIds.node(member));
        return last != null && last.status().member().equals(member) && last.nanos() - nanos > 0;
    }

    /** Starts to ask the other nodes regularly. */
    public void start() {
        transport.repeat(
                () -> closed,
                ASK_MILLIS,
                () -> Stream.concat(peers.stream(), memberNodes.stream())
                        .distinct()
                        .forEach(this::ask));
    }

    /** Asks one node now. */
    public void ask(String peer) {
        if (closed || peer.equals(transport.identity().node())) {
            return;
        }
        long askedNanos = ticker.elapsedNanos();
        transport.callUrgently(peer, MessageIds.STATUS, address, 2 * ASK_MILLIS, new CallCallback() {
            @Override
            public void answered(byte[] body) {
                PeerStatus status = PeerStatus.decode(body);
                if (status.ledMicros() != PeerStatus.UNKNOWN) {
                    timeListener.led(peer, status.ledMicros(), askedNanos);
                }
                heard(peer, status);
            }

            @Override
            public void failed(boolean unsent, String why) {
                // The node is soon asked again. The transport remembers why it cannot be reached.
            }
        });
    }

    /** Notes the answer of a node. */
    public void heard(String peer, PeerStatus status) {
        heard.put(peer, new Heard(status, ticker.nanos(), ticker.elapsedNanos()));
        progressListener.accept(status.member(), status.storeIndex());
        answersInARow.merge(peer, 1, Integer::sum);
    }

    /** Notes that a node can connect to this one. */
    public void askedBy(String peer) {
        answersInARow.remove(peer);
    }

    /** Asks members now. */
    void askAgain(List<String> members) {
        members.forEach(member -> ask(MessageIds.node(member)));
    }

    public void close() {
        closed = true;
    }

    /** Returns the members that cannot be reached, each with the reason. */
    public Map<String, String> unreachable(RaftConfiguration members) {
        Map<String, String> gone = new TreeMap<>();
        Stream.concat(members.voters().stream(), members.learners().stream())
                .map(MessageIds::node)
                .filter(node -> !isReachable(node))
                .forEach(node -> {
                    String trouble = transport.trouble(node);
                    gone.put(node, trouble.isEmpty() ? "it does not answer" : trouble);
                });
        return gone;
    }

    /** Returns the address of the HTTP port of another node; empty if unknown. */
    public String http(String node) {
        PeerStatus status = status(node);
        return status == null ? "" : status.http();
    }

    /** Returns the highest number of a message that another node answers; empty if it has not reported anything yet. */
    public OptionalInt newestMessage(String node) {
        PeerStatus status = status(node);
        return status == null ? OptionalInt.empty() : OptionalInt.of(status.newestMessage());
    }

    /** Returns the status of those other members that can be reached, by node name. */
    public Map<String, PeerStatus> reachable(List<String> members) {
        return others(members);
    }

    /** Returns another node that reports that it leads and can be reached; null if there is none. */
    @Nullable
    public String leading() {
        return heard.entrySet().stream()
                .filter(one -> one.getValue().status().role() == MemberStatus.Role.LEADER && isReachable(one.getKey()))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(null);
    }

    /** Returns the most up-to-date of the other nodes that can lead; null if there is none. */
    public @Nullable String successor(List<String> voters) {
        return successor(voters, 0);
    }

    /** Like {@link #successor(List)}, but the node's disk must have space for at least this many bytes of log. */
    @Nullable
    String successor(List<String> voters, long leastRoom) {
        return able(voters).entrySet().stream()
                .filter(each -> each.getValue().room(index -> 0) >= leastRoom)
                .max(Comparator.comparingLong(each -> each.getValue().appliedIndex()))
                .map(Map.Entry::getKey)
                .orElse(null);
    }

    /** Like {@link #successor(List)}, but the node must report nothing that occupies it. */
    @Nullable
    String unhinderedSuccessor(List<String> voters) {
        return successor(able(voters).values().stream()
                .filter(status -> status.activity().isEmpty())
                .map(PeerStatus::member)
                .toList());
    }

    /** Returns whether the other nodes that can lead are a majority. Only then do writes not need this node's disk. */
    boolean canDoWithoutThis(List<String> voters) {
        return able(voters).size() > voters.size() / 2;
    }

    /** Returns whether this node reaches other voters, but none of them can connect to it. */
    boolean isReachedByNone(List<String> voters) {
        Set<String> reached = others(voters).keySet();
        return !reached.isEmpty()
                && reached.stream().allMatch(node -> answersInARow.getOrDefault(node, 0) >= ONE_WAY_ANSWERS);
    }

    /** Returns the other voters that can lead: they can be reached, have not failed, and have space on their disks. */
    private Map<String, PeerStatus> able(List<String> voters) {
        Map<String, PeerStatus> able = others(voters);
        able.values().removeIf(status -> status.lacksSpace() || status.role() == MemberStatus.Role.FAILED);
        return able;
    }

    /** Returns the status of the other voters that can be reached, by node name. */
    private Map<String, PeerStatus> others(List<String> voters) {
        Map<String, PeerStatus> others = new TreeMap<>();
        heard.forEach((name, last) -> {
            if (voters.contains(last.status().member()) && isReachable(name)) {
                others.put(name, last.status());
            }
        });
        return others;
    }

    /**
     * Returns how much more log the disks of the reachable voters can take, by node name. Includes this node.
     *
     * @param bytesBehind returns how many bytes the log of this node has behind an entry
     */
    public Map<String, Long> logRooms(List<String> voters, LongUnaryOperator bytesBehind) {
        Map<String, Long> rooms = new TreeMap<>();
        voters.stream()
                .map(MessageIds::node)
                .filter(node -> !heard.containsKey(node))
                .forEach(node -> rooms.put(node, Long.MAX_VALUE)); // Its first report comes soon.
        others(voters).forEach((name, status) -> rooms.put(name, status.room(bytesBehind)));
        rooms.put(transport.identity().node(), own.get().room(bytesBehind));
        return rooms;
    }

    /** Returns the median fsync time of the other voters, the slower one of two; 0 if none was reported recently. */
    long othersSyncMicros(List<String> voters) {
        long[] sorted = syncMicros(voters).values().stream()
                .mapToLong(Long::longValue)
                .sorted()
                .toArray();
        return sorted.length == 0 ? 0 : sorted[sorted.length / 2];
    }

    /** Returns the other voter with the shortest fsync time; null if none was reported recently. */
    @Nullable
    String fastest(List<String> voters) {
        return syncMicros(voters).entrySet().stream()
                .min(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElse(null);
    }

    private Map<String, Long> syncMicros(List<String> voters) {
        Map<String, Long> known = new TreeMap<>();
        able(voters).forEach((name, status) -> {
            if (status.syncMicros() > 0) {
                known.put(name, status.syncMicros());
            }
        });
        return known;
    }

    /**
     * Returns the median of the voters' wall clocks less their lags, in microseconds since 1970; the earlier one of
     * two. Returns empty if fewer than a majority have reported theirs recently.
     */
    OptionalLong wallMicros(List<String> voters) {
        long now = ticker.elapsedNanos();
        List<Long> clocks = new ArrayList<>();
        for (String member : voters) {
            String node = MessageIds.node(member);
            Heard last = heard.get(node);
            if (node.equals(transport.identity().node())) {
                clocks.add(own.get().clockMicros());
            } else if (last != null
                    && last.status().clockMicros() != PeerStatus.UNKNOWN
                    && now - last.elapsedNanos() < SILENT_NANOS) {
                clocks.add(last.status().clockMicros() + TimeUnit.NANOSECONDS.toMicros(now - last.elapsedNanos()));
            }
        }
        Collections.sort(clocks);
        return clocks.size() <= voters.size() / 2
                ? OptionalLong.empty()
                : OptionalLong.of(clocks.get((clocks.size() - 1) / 2));
    }

    private boolean isRecent(Heard last) {
        return ticker.nanos() - last.nanos() < SILENT_NANOS;
    }

    private @Nullable PeerStatus status(String node) {
        Heard last = heard.get(node);
        return last == null ? null : last.status();
    }

    /** Returns how many entries this node has not applied that another node knows to be committed. */
    public long lag(long appliedIndex) {
        return Math.max(0, committed() - appliedIndex);
    }

    /** Returns the last entry of the leader's log; empty unless that node has recently reported that it leads. */
    public OptionalLong leaderIndex(String leader) {
        Heard last = heard.get(leader);
        if (last == null || !isRecent(last) || last.status().role() != MemberStatus.Role.LEADER) {
            return OptionalLong.empty();
        }
        // A new leader does not know yet what is committed.
        return OptionalLong.of(Math.max(last.status().lastIndex(), last.status().commitIndex()));
    }

    private long committed() {
        long committed = 0;
        for (Heard each : heard.values()) {
            committed = Math.max(committed, each.status().commitIndex());
        }
        return committed;
    }

    /**
     * Returns whether a node has answered recently and its connection is open. A process that dies loses its
     * connection. Always true for this node.
     */
    public boolean isReachable(String node) {
        Heard last = heard.get(node);
        return node.equals(transport.identity().node())
                || (last != null && isRecent(last) && transport.trouble(node).isEmpty());
    }

    /** Returns whether another node no longer answers, or its connection is broken. False while nothing is known. */
    public boolean isGone(String node) {
        Heard last = heard.get(node);
        return !node.equals(transport.identity().node())
                && ((last != null && !isRecent(last))
                        || !transport.trouble(node).isEmpty());
    }

    /**
     * Returns all nodes: the members, and those that may become members.
     *
     * @param leader the leader, if this node knows it for certain
     * @param removed returns whether a node was removed
     * @param wallMicros this node's wall clock, by which certificates expire
     */
    public List<ClusterView.MemberView> view(
            RaftConfiguration members, @Nullable String leader, Predicate<String> removed, long wallMicros) {
        String self = transport.identity().node();
        Map<String, String> ids = new TreeMap<>();
        members.learners().forEach(member -> ids.put(MessageIds.node(member), member));
        members.voters().forEach(member -> ids.put(MessageIds.node(member), member));
        Set<String> names = new TreeSet<>(ids.keySet());
        names.add(self);
        peers.stream()
                .filter(name -> !names.contains(name) && !removed.test(name))
                .forEach(names::add);
        PeerStatus ownStatus = own.get();
        long committed = Math.max(committed(), ownStatus.commitIndex());
        List<ClusterView.MemberView> views = new ArrayList<>();
        for (String name : names) {
            PeerStatus status = name.equals(self) ? ownStatus : status(name);
            String id = status != null && status.member().equals(ids.get(name)) ? status.member() : "";
            views.add(view(
                    name,
                    status,
                    members.voters().contains(id),
                    members.learners().contains(id),
                    name.equals(leader),
                    committed,
                    wallMicros));
        }
        return views;
    }

    private ClusterView.MemberView view(
            String name,
            @Nullable PeerStatus status,
            boolean voter,
            boolean learner,
            boolean leads,
            long committed,
            long nowMicros) {
        boolean reachable = isReachable(name);
        String trouble = reachable ? "" : transport.trouble(name);
        if (status == null) {
            return new ClusterView.MemberView(
                    name, null, false, false, false, "unknown", 0, 0, committed, trouble, "", null, List.of());
        }
        return new ClusterView.MemberView(
                name,
                status.http().isEmpty() ? null : status.http(),
                voter,
                learner,
                reachable,
                role(status.role(), leads).name().toLowerCase(Locale.ROOT),
                status.commitIndex(),
                status.appliedIndex(),
                Math.max(0, committed - status.appliedIndex()),
                reachable ? status.trouble() : trouble,
                status.build(),
                status.limitsLevel() ? status.level() : null,
                ClusterView.CertificateView.of(status.certificates(), nowMicros));
    }

    /** Corrects a reported role, which may be half a second old, by the current leader. */
    private static MemberStatus.Role role(MemberStatus.Role said, boolean leads) {
        return leads ? MemberStatus.Role.LEADER : said == MemberStatus.Role.LEADER ? MemberStatus.Role.FOLLOWER : said;
    }
}
