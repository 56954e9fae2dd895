package dev.varve.replication.members;

import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.ClusterLevel;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Raises the {@link ClusterLevel} when a request needs formats that the cluster may not write yet. The leader asks all
 * members, including learners, which levels they can read. It writes the new level to a row only if all of them can
 * read it, and no operator forbids it. Meanwhile no node can join. From then on the row decides, and no member is asked
 * again. Thread-safe.
 */
public final class LevelRaising {

    private static final long ASK_MILLIS = 5000;

    /** Pause before another attempt while a node is joining or the level is being raised. */
    private static final long PAUSE_MILLIS = 100;

    private final RaftTransport transport;
    private final KnownMembers known;
    private final JoinAdmission admission;
    private final LevelRequests requests;
    private final IntSupplier level;
    private final int highest;
    private final Row row;

    /** Writes the row on the leader. The callback receives null once the row is committed, or why it is not. */
    @FunctionalInterface
    public interface Row {
        void write(int level, Consumer<@Nullable StoreException> callback);
    }

    /**
     * @param level the level of the cluster, as far as this node has applied its log
     * @param highest the highest level that this node can read and allows
     * @param leader returns the name of the leader, or null if it is unknown
     */
    public LevelRaising(
            RaftTransport transport,
            KnownMembers known,
            JoinAdmission admission,
            IntSupplier level,
            int highest,
            Supplier<@Nullable String> leader,
            Row row) {
        this.transport = transport;
        this.known = known;
        this.admission = admission;
        this.level = level;
        this.highest = highest;
        this.row = row;
        this.requests = new LevelRequests(
                transport,
                level,
                highest,
                leader,
                this::raise,
                (ofShard, _, callback) -> writeAdopted(ofShard, callback));
    }

    /** See {@link LevelRequests#require}. */
    public void require(int wanted, long timeoutMillis, Consumer<@Nullable StoreException> callback) {
        requests.require(wanted, timeoutMillis, callback);
    }

    /** See {@link LevelRequests#adopt}. */
    public void adopt(int ofShard) {
        requests.adopt(ofShard);
    }

    /** Finds out whether the cluster has a level or could get it, and changes nothing. Any member may call this. */
    public void check(int wanted, Consumer<@Nullable StoreException> callback) {
        if (wanted <= level.getAsInt()) {
            callback.accept(null);
        } else if (wanted > highest) {
            callback.accept(forbidden(wanted, "node '" + transport.identity().node() + "'", highest));
        } else {
            askMembers(wanted, callback);
        }
    }

    /** Returns the error for a level that some nodes cannot read. */
    public static StoreException refusal(int wanted, String nodes) {
        return new StoreException(
                Kind.UNSUPPORTED_VERSION,
                "the request needs level " + wanted + " of the cluster, but " + nodes
                        + " cannot read it, or did not answer; nothing was written. Upgrade all nodes first");
    }

    /**
     * Returns the error for a level that the operator of a node forbids. Its kind tells clients that another attempt is
     * of no use.
     */
    public static StoreException forbidden(int wanted, String node, int maxLevel) {
        return new StoreException(
                Kind.INVALID_ARGUMENT,
                "the request needs level " + wanted + ", but " + node + " runs with --max-level " + maxLevel
                        + "; nothing was written. Restart it without the option when you no longer need a way back to version "
                        + ClusterLevel.oldestVersion(maxLevel));
    }

    /** Returns why the leader refuses a node that cannot read the level of the cluster. */
    static String tooOld(String node, int reads, int has) {
        return "node '" + node + "' needs a newer Varve: it can read clusters up to level " + reads
                + ", and this one has level " + has + "; run version " + ClusterView.BUILD
                + " on it, as the leader does, or a later one";
    }

    private void raise(int wanted, long timeoutMillis, Consumer<@Nullable StoreException> callback) {
        if (!admission.pause()) {
            if (timeoutMillis > PAUSE_MILLIS) {
                transport.scheduleOnWorker(() -> require(wanted, timeoutMillis - PAUSE_MILLIS, callback), PAUSE_MILLIS);
                return;
            }
            callback.accept(busy());
            return;
        }
        Consumer<@Nullable StoreException> done = failure -> {
            admission.resume();
            callback.accept(failure);
        };
        askMembers(wanted, refusal -> {
            if (refusal == null) {
                row.write(wanted, done);
            } else {
                done.accept(refusal);
            }
        });
    }

    /** Asks no member. They all have agreed before the shard got the level, and the lost ones cannot answer. */
    private void writeAdopted(int ofShard, Consumer<@Nullable StoreException> callback) {
        if (ofShard <= level.getAsInt()) {
            callback.accept(null);
        } else if (!admission.pause()) {
            callback.accept(busy());
        } else {
            row.write(Math.max(ofShard, level.getAsInt()), failure -> {
                admission.resume();
                callback.accept(failure);
            });
        }
    }

    private static StoreException busy() {
        return new StoreException(
                Kind.OVERLOADED, "a node is joining, or the level is being raised already; nothing was written");
    }

    /** The callback receives null if all members can read a level, or why they cannot. */
    private void askMembers(int wanted, Consumer<@Nullable StoreException> callback) {
        Set<String> members = new TreeSet<>(known.members().voters());
        members.addAll(known.members().learners());
        Set<String> unable = new ConcurrentSkipListSet<>();
        AtomicReference<@Nullable StoreException> forbidden = new AtomicReference<>();
        AtomicInteger open = new AtomicInteger(1 + members.size());
        Runnable answered = () -> {
            if (open.decrementAndGet() == 0) {
                callback.accept(unable.isEmpty() ? null : refusal(wanted, unable, forbidden.get()));
            }
        };
        for (String member : members) {
            String node = MessageIds.node(member);
            boolean self = node.equals(transport.identity().node());
            if (!self || highest < wanted) {
                unable.add(node);
            }
            if (self) {
                answered.run();
                continue;
            }
            byte[] body = new BodyWriter(2).text("").bytes();
            transport.call(node, MessageIds.STATUS, body, ASK_MILLIS, new CallCallback() {
                @Override
                public void answered(byte[] answer) {
                    try {
                        PeerStatusTable.PeerStatus status = PeerStatusTable.PeerStatus.decode(answer);
                        if (status.member().equals(member) && status.level() >= wanted) {
                            unable.remove(node);
                        } else if (status.limitsLevel() && status.level() < wanted) {
                            forbidden.set(forbidden(wanted, "node '" + node + "'", status.level()));
                        }
                    } finally {
                        answered.run();
                    }
                }

                @Override
                public void failed(boolean unsent, String why) {
                    answered.run();
                }
            });
        }
        answered.run();
    }

    private static StoreException refusal(int wanted, Set<String> unable, @Nullable StoreException forbidden) {
        return forbidden != null ? forbidden : refusal(wanted, "node '" + String.join("', '", unable) + "'");
    }
}
