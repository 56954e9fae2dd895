package dev.varve.sharding.replicas;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.group.GroupRequests;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.UserRows;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The users of a shard. Only the root has users, and a shard has a row with a revision of the root. Nothing behind that
 * row may be served or decided before the node's root has this revision. {@link UserSpread} requests the row.
 * Thread-safe.
 *
 * <pre>
 * key   = 3:u8            the kind of users, without a name
 * value = revision:u64    big-endian
 * </pre>
 */
public final class ShardUsers {

    private static final Logger logger = LoggerFactory.getLogger(ShardUsers.class);
    private static final byte[] KEY = {UserRows.KIND};

    /** No root ever has this revision. */
    private static final long UNREADABLE = Long.MAX_VALUE;

    /** The leader waits so long for its own root. Then it is asked again. */
    static final long WAIT_MILLIS = 1000;

    /**
     * Asks to write the row. The answer says whether it is committed.
     *
     * @param child unless it is 0, the answer is yes only if this child will inherit the row
     */
    public record Request(long revision, int child) {}

    public static final Rpc<Request, Boolean> WRITE = Rpc.of(
                    MessageIds.SHARD_USERS,
                    Codec.<Request>ofFields((out, it) -> out.i64(it.revision), in -> new Request(in.i64(), 0)),
                    Codec.BOOLEAN)
            .urgent();

    public static final Rpc<Request, Boolean> WRITE_FOR_CHILD = Rpc.of(
                    MessageIds.SHARD_CHILD_USERS,
                    Codec.<Request>ofFields(
                            (out, it) -> out.i64(it.revision).i32(it.child), in -> new Request(in.i64(), in.i32())),
                    Codec.BOOLEAN)
            .urgent();

    private final StateMachine state;
    private final RootUsers root;

    /** Held while the row is read. The monitor is held while a write is submitted, and must not delay the log. */
    private final Object reading = new Object();

    private volatile long revision;

    /** The highest revision that this node has proposed, so that the row never falls. */
    @GuardedBy("this")
    private long proposed;

    /** Reads the row, and from now on each change of it. Must be called before the store applies entries. */
    public ShardUsers(StateMachine state, RootUsers root) {
        this.state = state;
        this.root = root;
        state.users().listen(this::read);
        read();
    }

    /** Adds the row with a revision of the root to a client write. */
    public static FrameEncoder addRow(FrameEncoder frames, long rootRevision) {
        byte[] value = ByteBuffer.allocate(Long.BYTES).putLong(rootRevision).array();
        return frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, KEY, value);
    }

    private void read() {
        synchronized (reading) {
            try {
                StateMachine.Found row = state.get(Frames.SYSTEM, KEY, Long.MAX_VALUE, false);
                revision = row == null ? 0 : ByteBuffer.wrap(row.value()).getLong();
            } catch (IOException | RuntimeException e) { // Such as damage, which another replica may repair.
                if (revision != UNREADABLE) {
                    logger.error(
                            "shard {} serves nothing until it can read the revision of its users", state.shard(), e);
                }
                revision = UNREADABLE;
            }
        }
    }

    /** Reads the row again if that has failed. May wait for the disk. */
    public void look() {
        if (revision == UNREADABLE) {
            read();
        }
    }

    /** Returns the revision of the root that is needed for all that is visible in the shard now. */
    public long revision() {
        state.users().awaitReported();
        return revision;
    }

    /** Returns whether this node has the users for all that is visible in the shard now. */
    public boolean areKnown() {
        return revision() <= root.revision();
    }

    /** Waits until this node has the users for all that is visible in the shard now. */
    public void await(long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        long needed = revision();
        if (needed <= root.revision()) {
            callback.accept(null);
        } else {
            root.await(needed, deadlineNanos, late -> callback.accept(late == null ? null : behind(late)));
        }
    }

    private StoreException behind(StoreException cause) {
        return new StoreException(
                StoreException.Kind.NO_LEADER,
                "this node lacks a change of users that shard " + state.shard() + " has seen; ask another node",
                cause);
    }

    /**
     * Starts to answer the nodes, and to write the row while this node leads the shard.
     *
     * @param lacksChild returns whether the replica has applied no split with a child
     */
    public void answer(
            RaftTransport transport, GroupRequests requests, BooleanSupplier leads, IntPredicate lacksChild) {
        Rpc.Handler<Request, Boolean> handler = it -> {
            CompletableFuture<Boolean> answer = new CompletableFuture<>();
            // In this order: a split that the replica lacks after it has the row follows that row in the log.
            Consumer<Boolean> callback = has ->
                    answer.complete(has && (it.child == 0 || (revision >= it.revision && lacksChild.test(it.child))));
            transport.offLoop(() -> ensure(it.revision, transport, requests, leads.getAsBoolean(), callback));
            return answer;
        };
        List.of(WRITE, WRITE_FOR_CHILD).forEach(rpc -> transport.handle(rpc.number(), rpc.handledBy(handler)));
    }

    private void ensure(
            long wanted, RaftTransport transport, GroupRequests requests, boolean leads, Consumer<Boolean> callback) {
        long present = revision();
        if (present >= wanted || !leads) {
            callback.accept(present >= wanted && present != UNREADABLE);
            return;
        }
        // The commands behind the row are checked against the users of this node.
        root.await(
                wanted, Deadline.in(state.environment().ticker(), WAIT_MILLIS).nanos(), late -> {
                    if (late != null) {
                        callback.accept(false);
                    } else { // This may be the thread that applies the root's log.
                        transport.scheduleOnWorker(() -> write(wanted, requests, callback), 0);
                    }
                });
    }

    private synchronized void write(long wanted, GroupRequests requests, Consumer<Boolean> callback) {
        long present = revision;
        if (present == UNREADABLE) {
            callback.accept(false);
            return;
        }
        proposed = Math.max(proposed, Math.max(wanted, present));
        long row = proposed;
        Command change = Command.changeUsers(frames -> addRow(frames, row), Sender.SYSTEM);
        requests.decide(change, outcome -> callback.accept(outcome instanceof Outcome.Committed));
    }
}
