package dev.varve.replication.members;

import dev.varve.replication.raft.ProposalException;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores which nodes may join the cluster, and as what, which nodes were removed, and where the members listen. These
 * are rows in the system's keyspace, so all nodes know them, whichever node leads, and also after a restart (see
 * {@code docs/formats/requests.md}). A node without a row may join if it is among the {@code --peers} of a member.
 *
 * <p>Thread-safe.
 */
public final class MemberRegister {

    /** Keys with this prefix follow the rows of requests, whose prefix is 1. */
    private static final byte PREFIX = 2;

    /** The key of the row with the members' addresses. */
    private static final byte[] ADDRESSES = {7};

    private static final Logger logger = LoggerFactory.getLogger(MemberRegister.class);

    private final ReplicaNode replica;
    private final Executor coldReads;

    /** The last registered standing of a node. The numbers are stored in rows and never change. */
    public enum Standing {
        /** The node may join, and votes. */
        VOTER(1),
        /** The node may join, and does not vote. */
        LEARNER(2),
        /** The node was removed, and cannot join until it is added. */
        REMOVED(3),
        /** Like {@link #LEARNER}, but a cluster with shards has chosen that, and its balancer may promote the node. */
        SPARE(4);

        private final byte number;

        Standing(int number) {
            this.number = (byte) number;
        }
    }

    /** @param coldReads runs reads that may wait for the disk */
    public MemberRegister(ReplicaNode replica, Executor coldReads) {
        this.replica = replica;
        this.coldReads = coldReads;
    }

    /**
     * Returns the standing of a node; null if none was registered. May wait for the disk.
     *
     * @throws IOException if the row cannot be read
     */
    public @Nullable Standing standing(String node) throws IOException {
        return decode(replica.state().get(Frames.SYSTEM, key(node), Long.MAX_VALUE, false));
    }

    /**
     * Like {@link #standing}, but never waits. Returns null if the row is not in memory, and loads it for a later call.
     */
    @Nullable
    public Standing standingNow(String node) {
        try {
            StateMachine.Found found = replica.state().get(Frames.SYSTEM, key(node), Long.MAX_VALUE, true);
            if (found != null && found.isCold()) {
                warmLater(node);
                return null;
            }
            return decode(found);
        } catch (IOException e) {
            logger.warn("cannot read whether node '{}' may join", node, e);
            return null;
        }
    }

    /**
     * Returns all registered standings, by the name of the node. May wait for the disk.
     *
     * @throws IOException if a row cannot be read
     */
    Map<String, Standing> standings() throws IOException {
        Map<String, Standing> standings = new TreeMap<>();
        StateMachine state = replica.state();
        long revision = state.openSnapshot();
        try (RangeReader rows = state.range(
                IndexKey.of(Frames.SYSTEM, new byte[] {PREFIX}),
                IndexKey.of(Frames.SYSTEM, new byte[] {PREFIX + 1}),
                true,
                revision)) {
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                Standing standing = decode(row.value());
                if (standing != null) {
                    standings.put(new String(row.key(), 1, row.key().length - 1, StandardCharsets.UTF_8), standing);
                }
            }
        } finally {
            state.releaseSnapshot(revision);
        }
        return standings;
    }

    /** Returns whether a frame of the system keyspace writes or deletes a standing. */
    static boolean concerns(FrameCursor frame) {
        return frame.keyLength() > 0 && frame.payload().get(frame.keyOffset()) == PREFIX;
    }

    /** Returns the standing for a node that does not vote. That of an operator's learner stays as it is. */
    public Standing asLearner(@Nullable Standing present) {
        return present == Standing.LEARNER || !replica.state().isSharded() ? Standing.LEARNER : Standing.SPARE;
    }

    /** Returns whether {@link #standingNow} can tell the standing of a node. If not, loads it for a later call. */
    public boolean isLoaded(String node) {
        try {
            StateMachine.Found found = replica.state().get(Frames.SYSTEM, key(node), Long.MAX_VALUE, true);
            if (found != null && found.isCold()) {
                warmLater(node);
                return false;
            }
        } catch (IOException e) {
            logger.warn("cannot read whether node '{}' may join", node, e);
        }
        return true;
    }

    private void warmLater(String node) {
        try {
            coldReads.execute(() -> warm(node));
        } catch (RejectedExecutionException e) {
            logger.debug("no thread is free to read whether node '{}' may join; the next call tries again", node, e);
        }
    }

    private void warm(String node) {
        try {
            var _ = standing(node);
        } catch (IOException e) {
            logger.warn("cannot read whether node '{}' may join", node, e);
        }
    }

    /**
     * Registers the standing of a node. Only the leader can do this.
     *
     * @param standing null if the node has none
     * @param callback receives null once the row is committed, or why it is not
     */
    public void set(String node, @Nullable Standing standing, Consumer<@Nullable StoreException> callback) {
        if (standing == null) {
            write(FrameKind.DELETE, key(node), new byte[0], callback);
        } else {
            write(FrameKind.PUT, key(node), new byte[] {standing.number}, callback);
        }
    }

    /**
     * Returns the addresses at which the members listen for each other, by node name; empty if they were never written.
     * May wait for the disk.
     *
     * @throws IOException if the row cannot be read
     */
    Map<String, String> addresses() throws IOException {
        StateMachine.Found row = replica.state().get(Frames.SYSTEM, ADDRESSES, Long.MAX_VALUE, false);
        return row == null ? Map.of() : PeerAddressBook.parse(new String(row.value(), StandardCharsets.UTF_8));
    }

    /** Writes the addresses of the members. Only the leader can do this; see {@link #set}. */
    void setAddresses(Map<String, String> addresses, Consumer<@Nullable StoreException> callback) {
        write(FrameKind.PUT, ADDRESSES, PeerAddressBook.text(addresses).getBytes(StandardCharsets.UTF_8), callback);
    }

    private void write(byte kind, byte[] key, byte[] value, Consumer<@Nullable StoreException> callback) {
        FrameEncoder row = new FrameEncoder(Frames.HEADER_BYTES + key.length + value.length)
                .add(kind, true, Frames.SYSTEM, key, value);
        write(replica, replica.leadingTerm(), row, "the members were not changed: ", callback);
    }

    /**
     * Writes a row to the system's keyspace. Only the leader can do this.
     *
     * @param trouble the beginning of the error message
     * @param callback receives null once the row is committed, or why it is not
     */
    public static void write(
            ReplicaNode replica,
            long term,
            FrameEncoder row,
            String trouble,
            Consumer<@Nullable StoreException> callback) {
        replica.propose(term, List.of(row.payload()), new ReplicaNode.EntryCallback() {
            @Override
            public void applied(long firstRevision) {
                callback.accept(null);
            }

            @Override
            public void failed(ProposalException failure) {
                callback.accept(new StoreException(
                        switch (failure.outcome()) {
                            case NOT_LEADER -> Kind.NO_LEADER;
                            case OVERLOADED -> Kind.OVERLOADED;
                            case UNKNOWN -> Kind.OUTCOME_UNKNOWN;
                        },
                        trouble + failure.getMessage(),
                        failure));
            }
        });
    }

    private static byte[] key(String node) {
        byte[] name = node.getBytes(StandardCharsets.UTF_8);
        byte[] key = new byte[name.length + 1];
        key[0] = PREFIX;
        System.arraycopy(name, 0, key, 1, name.length);
        return key;
    }

    private static @Nullable Standing decode(StateMachine.@Nullable Found found) {
        return found == null ? null : decode(found.value());
    }

    private static @Nullable Standing decode(byte[] value) {
        return value.length == 0
                ? null
                : Arrays.stream(Standing.values())
                        .filter(each -> each.number == value[0])
                        .findFirst()
                        .orElse(null);
    }
}
