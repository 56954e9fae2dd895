package dev.varve.service.feeds;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.sharing.FairBudget;
import dev.varve.commands.sharing.Tenant;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.CallHandler;
import dev.varve.sharding.Shards;
import dev.varve.storage.CompactedException;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Puts a question to the replicas of a shard, one after the other, until one answers. An answer is handed on only when
 * this node has the users of the replica that gave it. {@code docs/formats/raft-messages.md} has the messages.
 * Thread-safe; no method blocks.
 */
public final class ReplicaCalls {

    /** Asks for a {@link LogPage}. */
    static final int PAGE = MessageIds.FEED_PAGE;

    /** Asks for the revision of a replica; see {@link ShardRevisions}. */
    static final int REVISION = MessageIds.FEED_REVISION;

    /** Asks what blocked commands find in their keys. */
    public static final int LOOK = MessageIds.FEED_LOOK;

    /** The longest that a replica waits for anything before it answers. */
    public static final long WAIT_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    private static final Logger logger = LoggerFactory.getLogger(ReplicaCalls.class);

    private static final long TIMEOUT_MILLIS = 2000;

    /** A call gets a further millisecond for each so many bytes. */
    private static final int BYTES_PER_MILLI = 2 << 10;

    /** The pause before a failure is reported, so that the caller may repeat its question at once. */
    private static final long RETRY_MILLIS = 50;

    /** A question takes at least so much of the budget, so the budget also limits their number. */
    private static final int QUESTION_BYTES = 64 << 10;

    private static final int ANSWERED = 0;
    private static final int UNAVAILABLE = 1;
    private static final int COMPACTED = 2;
    private static final byte[] NOTHING = {};

    private final ShardLogs logs;
    private final Shards shards;

    /** The questions of clients, and the answers that they have not read yet. */
    private final FairBudget underWay = new FairBudget(16 << 20, 4 << 20);

    private final Map<Integer, Handler> handlers = new ConcurrentHashMap<>();

    /** The node that has answered last, for each shard. */
    private final Map<Integer, String> preferred = new ConcurrentHashMap<>();

    /** Answers one kind of questions for a replica. It must not block, and may throw instead of replying. */
    public interface Handler {
        void handle(ShardReplica replica, BodyReader question, Reply reply);
    }

    /** Sends the answer to one question. */
    public static final class Reply {

        private final ShardReplica replica;
        private final CallHandler.Reply out;

        private Reply(ShardReplica replica, CallHandler.Reply out) {
            this.replica = replica;
            this.out = out;
        }

        public void answer(byte[] answer) {
            out.answer(encode(ANSWERED, replica.usersRevision(), answer));
        }

        /** Lets the caller ask another replica. */
        public void refuse() {
            out.answer(encode(UNAVAILABLE, 0, NOTHING));
        }

        /** Runs a step of the handler, and refuses the question if it fails. */
        public void guard(Runnable step) {
            try {
                step.run();
            } catch (CompactedException e) {
                out.answer(encode(COMPACTED, e.oldest(), NOTHING));
            } catch (StoreException e) {
                logger.debug("Shard {} cannot answer a follower of its log", replica.shard(), e);
                refuse();
            } catch (RuntimeException | Error e) { // Such as a lack of memory. The call must end all the same.
                logger.warn("Shard {} cannot answer a follower of its log", replica.shard(), e);
                refuse();
            }
        }
    }

    /**
     * How a question has ended.
     *
     * @param answer null if no replica has answered
     * @param oldest the lowest revision after which a log begins that was too short; the largest number if none was
     * @param allCompacted whether the logs of all replicas were too short
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Result(byte @Nullable [] answer, long oldest, boolean allCompacted) {}

    ReplicaCalls(ShardLogs logs, Shards shards) {
        this.logs = logs;
        this.shards = shards;
    }

    private static byte[] encode(int status, long revision, byte[] answer) {
        return new BodyWriter(1 + Long.BYTES + Integer.BYTES + answer.length)
                .u8(status)
                .i64(revision)
                .longBytes(answer)
                .bytes();
    }

    /** Answers a kind of questions for all replicas of this node, from now on. */
    public void handle(int number, Handler handler) {
        ShardHost host = logs.served().shards();
        if (host == null) {
            return;
        }
        handlers.put(number, handler);
        // The root is asked like the node itself, so that no page delays its Raft messages.
        host.handle(number, (from, body, out) -> answer(host.replica(Descriptor.ROOT), handler, body, out));
        host.listen(new ShardHost.Listener() {
            @Override
            public void started(ShardReplica replica) {
                if (replica.shard() != Descriptor.ROOT) {
                    replica.transport().handle(number, (from, body, out) -> answer(replica, handler, body, out));
                }
            }

            @Override
            public void ended(ShardReplica replica) {}
        });
    }

    private static void answer(@Nullable ShardReplica replica, Handler handler, byte[] body, CallHandler.Reply out) {
        if (replica == null) {
            out.answer(encode(UNAVAILABLE, 0, NOTHING));
            return;
        }
        Reply reply = new Reply(replica, out);
        reply.guard(() -> handler.handle(replica, new BodyReader(body), reply));
    }

    /**
     * Waits for a tenant's share of the memory for questions and answers.
     *
     * @param granted receives the task that frees the memory, which must run once
     */
    public void reserve(Tenant tenant, long bytes, Consumer<Runnable> granted) {
        long amount = Math.clamp(bytes, QUESTION_BYTES, underWay.capacity());
        // Another thread goes on, since a long queue would otherwise be served by recursion.
        Runnable go = () -> granted.accept(() -> underWay.release(tenant, amount));
        if (underWay.tryTake(tenant, amount)) {
            go.run();
        } else {
            var _ = underWay.await(tenant, amount, () -> logs.later(go, 0));
        }
    }

    /** Asks the replica on this node if it serves, and then the others. */
    public void ask(int shard, int number, byte[] question, Consumer<Result> then) {
        Round round = new Round(shard, number, question, question.length, then);
        ShardReplica own = shards.host().replica(shard);
        Handler handler = handlers.get(number);
        if (own != null && handler != null && own.isServing()) {
            answer(own, handler, question, new CallHandler.Reply() {
                @Override
                public void answer(byte[] body) {
                    round.answered(body);
                }

                @Override
                public void fail(String why) {
                    round.failed(false, why);
                }
            });
        } else {
            round.askNext();
        }
    }

    /** Asks the replicas on other nodes, for an answer of about so many bytes. */
    void askOthers(int shard, int number, byte[] question, int answerBytes, Consumer<Result> then) {
        new Round(shard, number, question, answerBytes, then).askNext();
    }

    /** Returns the other nodes with a replica, in the order in which they are asked. */
    private List<String> nodes(int shard) {
        String own = shards.host().node();
        List<String> nodes = new ArrayList<>(
                shard == Descriptor.ROOT // Every node has the root.
                        ? shards.map().shards().stream()
                                .flatMap(each -> each.nodes().stream())
                                .distinct()
                                .toList()
                        : shards.map().nodes(shard));
        nodes.remove(own);
        int first = nodes.indexOf(preferred.get(shard));
        if (!nodes.isEmpty()) {
            Collections.rotate(nodes, -(first >= 0 ? first : Math.floorMod(own.hashCode() + shard, nodes.size())));
        }
        return nodes;
    }

    /** One question on its way through the replicas. One thread at a time uses it. */
    private final class Round implements CallCallback {

        private final int shard;
        private final int number;
        private final byte[] question;
        private final long timeoutMillis;
        private final Consumer<Result> then;
        private final List<String> nodes;

        /** The node that is being asked; null for this one. */
        private @Nullable String node;

        private long oldest = Long.MAX_VALUE;
        private boolean allCompacted = true;

        Round(int shard, int number, byte[] question, int bytes, Consumer<Result> then) {
            this.shard = shard;
            this.number = number;
            this.question = question;
            this.timeoutMillis = TIMEOUT_MILLIS + bytes / BYTES_PER_MILLI;
            this.then = then;
            this.nodes = nodes(shard);
        }

        void askNext() {
            if (nodes.isEmpty()) {
                Result failure = new Result(null, oldest, allCompacted);
                logs.later(() -> then.accept(failure), failure.allCompacted && node != null ? 0 : RETRY_MILLIS);
            } else {
                String next = nodes.removeFirst();
                node = next;
                shards.host().transport(shard).call(next, number, question, timeoutMillis, this);
            }
        }

        @Override
        public void answered(byte[] body) {
            BodyReader in = new BodyReader(body);
            int status = in.u8();
            long revision = in.i64();
            if (status == ANSWERED) {
                if (node != null) {
                    preferred.put(shard, node);
                }
                withUsers(revision, in.longBytes());
            } else if (status == COMPACTED) {
                oldest = Math.min(oldest, revision);
                askNext();
            } else {
                failed(false, "the replica does not serve");
            }
        }

        private void withUsers(long revision, byte[] answer) {
            Replica root = logs.served().replica();
            if (root.store().revision() >= revision) {
                root.store().state().users().awaitReported();
                then.accept(new Result(answer, oldest, false));
            } else { // The callback may run on the thread that applies the root's log.
                root.awaitRevision(
                        revision,
                        logs.nanos() + WAIT_NANOS_MAX,
                        late -> logs.later(
                                late == null ? () -> withUsers(revision, answer) : () -> failed(false, "no users"), 0));
            }
        }

        @Override
        public void failed(boolean unsent, String why) {
            allCompacted = false;
            askNext();
        }
    }
}
