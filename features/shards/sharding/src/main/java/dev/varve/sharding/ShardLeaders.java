package dev.varve.sharding;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.io.Ticker;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the leaders of the shards, also of those without a replica on this node. It asks the replicas of a shard, but
 * only while a request needs the answer. A leader is <em>confirmed</em> once it has itself reported that it decides
 * commands. Of two such nodes, the one with the higher term counts. Thread-safe, and never blocks.
 */
final class ShardLeaders {

    /** The pause between two questions while the leader is unknown or in doubt. */
    private static final long SEARCH_NANOS = TimeUnit.MILLISECONDS.toNanos(15);

    /** The same if no local replica would notice a change. A frozen leader refuses nothing. */
    private static final long REFRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** A leader answers more often than this while requests need it. */
    private static final long RECENT_NANOS = 2 * REFRESH_NANOS;

    private static final long ANSWER_MILLIS = 2000;
    private static final byte[] QUESTION = {};

    /** Learns that the confirmed leader of a shard has changed. Called without a lock. */
    interface Listener {
        /** Reports a change; {@code before} is the confirmed leader until now, or null. */
        void changed(int shard, @Nullable String before);
    }

    private final ShardHost host;
    private final IntFunction<List<String>> nodes;
    private final Ticker ticker;
    private final Listener listener;
    private final Map<Integer, Search> searches = new ConcurrentHashMap<>();

    /** @param nodes returns the nodes with a replica of a shard */
    ShardLeaders(ShardHost host, IntFunction<List<String>> nodes, Ticker ticker, Listener listener) {
        this.host = host;
        this.nodes = nodes;
        this.ticker = ticker;
        this.listener = listener;
    }

    /** Lets a replica answer the questions of other nodes. */
    static void answerFor(ShardReplica replica) {
        replica.transport().handle(MessageIds.SHARD_LEADER, (_, _, reply) -> {
            BodyWriter out = new BodyWriter(32).i64(decidingTerm(replica));
            reply.answer(
                    out.text(Objects.requireNonNullElse(replica.leader(), "")).bytes());
        });
    }

    private static long decidingTerm(@Nullable ShardReplica replica) {
        return replica != null && replica.requests().decides() ? replica.leadingTerm() : 0;
    }

    /** Returns the leader that the local replica knows, or else the confirmed one, or null. */
    @Nullable
    String likely(int shard) {
        String local = local(shard);
        return local != null || shard == 0 ? local : confirmed(shard);
    }

    /**
     * Returns the confirmed leader, or null. Raft announces a leader before that decides commands. It would refuse the
     * first of some writes, and take the later ones.
     */
    @Nullable
    String confirmed(int shard) {
        Search search = search(shard);
        String leader = search.leader;
        String local = local(shard);
        if (leader == null || !leader.equals(local)) {
            boolean isPlausible = leader != null && local == null && !leader.equals(host.node());
            search.askAfter(isPlausible ? REFRESH_NANOS : SEARCH_NANOS);
        }
        return leader;
    }

    /**
     * Returns whether the local replica knows a leader, or the confirmed one has answered lately. This node calls
     * a leader only when a request needs the shard, so a confirmed leader may have been silent for hours.
     */
    boolean isRecent(int shard) {
        return local(shard) != null
                || (likely(shard) != null && ticker.nanos() - search(shard).confirmedNanos < RECENT_NANOS);
    }

    /** Asks again, because the leader has refused a call or has not answered. */
    void doubt(int shard) {
        if (shard != 0) {
            search(shard).askAfter(SEARCH_NANOS);
        }
    }

    /** Forgets all leaders and open questions. */
    void clear() {
        searches.clear();
    }

    /** Forgets the leaders of some shards. */
    void forget(IntPredicate shards) {
        searches.keySet().removeIf(shards::test);
    }

    private @Nullable String local(int shard) {
        ShardReplica replica = host.replica(shard);
        return replica == null ? null : replica.leader();
    }

    private Search search(int shard) {
        Search known = searches.get(shard);
        return known != null ? known : searches.computeIfAbsent(shard, Search::new);
    }

    /** The known leader of one shard. */
    private final class Search {

        private final int shard;

        /** Written under the monitor. */
        private volatile @Nullable String leader;

        /** Written under the monitor. */
        private volatile long askedNanos = ticker.nanos() - REFRESH_NANOS;

        /** When the leader last answered. Written under the monitor. */
        private volatile long confirmedNanos = ticker.nanos() - RECENT_NANOS;

        @GuardedBy("this")
        private long term;

        /**
         * The nodes that have not answered yet, with the transport of the question. A silent node delays no question to
         * another one. A question can get lost with its transport, when this node joins again.
         */
        @GuardedBy("this")
        private final Map<String, RaftTransport> asked = new HashMap<>();

        Search(int shard) {
            this.shard = shard;
        }

        void askAfter(long pauseNanos) {
            long now = ticker.nanos();
            if (now - askedNanos >= pauseNanos && isTurn(now, pauseNanos)) {
                host.nodeHost().transport(shard).schedule(this::askAll, 0); // The caller may hold the lock of a router.
            }
        }

        private synchronized boolean isTurn(long now, long pauseNanos) {
            boolean isDue = now - askedNanos >= pauseNanos;
            askedNanos = isDue ? now : askedNanos;
            return isDue;
        }

        private void askAll() {
            Set<String> all = new HashSet<>(nodes.apply(shard));
            all.add(Objects.requireNonNullElse(leader, host.node()));
            all.add(Objects.requireNonNullElse(local(shard), host.node()));
            all.forEach(node -> ask(node, all));
        }

        /** @param round the nodes that are asked anyway; null if no further one is to be asked */
        private void ask(String node, @Nullable Set<String> round) {
            RaftTransport transport = host.nodeHost().transport(shard);
            synchronized (this) {
                if (transport.equals(asked.put(node, transport))) {
                    return;
                }
            }
            if (node.equals(host.node())) {
                heard(node, decidingTerm(host.replica(shard)));
                return;
            }
            CallCallback callback = new CallCallback() {
                @Override
                public void answered(byte[] body) {
                    long deciding;
                    String named;
                    try {
                        BodyReader in = new BodyReader(body);
                        deciding = in.i64();
                        named = in.text();
                    } catch (IllegalArgumentException malformed) {
                        heard(node, 0);
                        return;
                    }
                    heard(node, deciding);
                    if (round != null && !named.isEmpty() && !round.contains(named)) { // The catalogue is behind.
                        ask(named, null);
                    }
                }

                @Override
                public void failed(boolean unsent, String why) {
                    heard(node, 0);
                }
            };
            transport.callUrgently(node, MessageIds.SHARD_LEADER, QUESTION, ANSWER_MILLIS, callback);
        }

        /** @param deciding the term in which the node decides commands, or 0 */
        private void heard(String node, long deciding) {
            String before;
            boolean changed;
            synchronized (this) {
                asked.remove(node);
                before = leader;
                if (deciding > term || node.equals(before)) {
                    term = Math.max(0, deciding);
                    confirmedNanos = ticker.nanos();
                    leader = deciding > 0 ? node : null;
                }
                changed = !Objects.equals(before, leader);
            }
            if (changed) {
                listener.changed(shard, before);
            }
        }
    }
}
