package dev.varve.replication.members;

import dev.varve.commands.Outcome;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.Replica;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.ClusterLevel;
import java.util.Objects;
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
    private final IntSupplier level;
    private final int highest;
    private final Supplier<@Nullable String> leader;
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
        this.leader = leader;
        this.row = row;
        transport.handle(MessageIds.LEVEL, this::asked);
    }

    /** See {@link Replica#requireLevel}. */
    public void require(int wanted, long timeoutMillis, Consumer<@Nullable StoreException> callback) {
        String leads = leader.get();
        if (wanted <= level.getAsInt()) {
            callback.accept(null);
        } else if (wanted > highest && wanted <= ClusterLevel.HIGHEST) {
            callback.accept(forbidden(wanted, "node '" + transport.identity().node() + "'", highest));
        } else if (leads == null) {
            callback.accept(new StoreException(Kind.NO_LEADER, "no leader is known; nothing was written"));
        } else if (leads.equals(transport.identity().node())) {
            raise(wanted, timeoutMillis, callback);
        } else {
            byte[] body = new BodyWriter(4).i32(wanted).bytes();
            transport.call(leads, MessageIds.LEVEL, body, Math.max(1, timeoutMillis), new CallCallback() {
                @Override
                public void answered(byte[] answer) {
                    StoreException failure = refusal(wanted, "node '" + leads + "'");
                    try {
                        failure = CommandCodec.decodeAnswer(answer) instanceof Outcome.Failed failed
                                ? failed.failure()
                                : null;
                    } finally {
                        callback.accept(failure);
                    }
                }

                @Override
                public void failed(boolean unsent, String why) {
                    callback.accept(
                            unsent
                                    ? new StoreException(Kind.NO_LEADER, "the leader did not answer: " + why)
                                    : refusal(wanted, "node '" + leads + "' (" + why + ")"));
                }
            });
        }
    }

    private void asked(String from, byte[] body, CallHandler.Reply reply) {
        int wanted = new BodyReader(body).i32();
        Consumer<@Nullable StoreException> callback = failure -> reply.answer(
                CommandCodec.encode(failure == null ? new Outcome.Committed(0) : new Outcome.Failed(failure)));
        if (Objects.equals(leader.get(), transport.identity().node())) {
            require(wanted, ASK_MILLIS, callback);
        } else {
            callback.accept(
                    new StoreException(Kind.NO_LEADER, "the node does not lead its cluster; nothing was written"));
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
            callback.accept(new StoreException(
                    Kind.OVERLOADED, "a node is joining, or the level is being raised already; nothing was written"));
            return;
        }
        Set<String> members = new TreeSet<>(known.members().voters());
        members.addAll(known.members().learners());
        Set<String> unable = new ConcurrentSkipListSet<>();
        AtomicReference<@Nullable StoreException> forbidden = new AtomicReference<>();
        AtomicInteger open = new AtomicInteger(1 + members.size());
        Runnable answered = () -> {
            if (open.decrementAndGet() == 0) {
                decide(wanted, unable, forbidden.get(), callback);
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

    private void decide(
            int wanted,
            Set<String> unable,
            @Nullable StoreException forbidden,
            Consumer<@Nullable StoreException> callback) {
        Consumer<@Nullable StoreException> done = failure -> {
            admission.resume();
            callback.accept(failure);
        };
        if (unable.isEmpty()) {
            row.write(wanted, done);
        } else if (forbidden != null) {
            done.accept(forbidden);
        } else {
            done.accept(refusal(wanted, "node '" + String.join("', '", unable) + "'"));
        }
    }
}
