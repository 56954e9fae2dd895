package dev.varve.sharding;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.sharding.catalogue.KnownGaps;
import dev.varve.sharding.leader.ShardLeader;
import dev.varve.sharding.protocol.CheckedScan;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardCodec;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Carries the messages of locks and outcomes between the {@link ShardLeader}s of all nodes. Thread-safe. */
final class LeaderCalls implements ShardCalls {

    /** No request waits longer than three seconds at its leader. */
    private static final long ANSWER_MILLIS = 5000;

    /** A lock gets a further millisecond for so many keys, which its leader may have to read from disk. */
    private static final int KEYS_PER_MILLI = 5;

    /** How long a prepare waits for an answer of the root about the level. */
    private static final long LEVEL_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long HAND_OVER_MILLIS = 1000;
    private static final ShardReply NO_LEADER = new ShardReply.Unavailable("no leader is known");
    private static final ShardReply NO_USERS = new ShardReply.Unavailable("its leader waits for the users of the root");
    private static final ShardReply NEWER_USERS =
            new ShardReply.Unavailable("it has a change of users that this node lacked when the read began");
    private static final ShardReply NO_PLACE = new ShardReply.Unavailable("too many reads of this node wait for it");

    private final Shards shards;
    private final ShardHost host;
    private final ShardLeaders leaders;
    private final Ticker ticker;
    private final Executor waitingThreads;
    private final ThreadShare runs;

    /** @param readThreads the size of the read pool. Runs get a quarter as many of the waiting threads */
    LeaderCalls(
            Shards shards,
            ShardHost host,
            ShardLeaders leaders,
            Ticker ticker,
            Executor waitingThreads,
            int readThreads) {
        this.waitingThreads = waitingThreads;
        this.shards = shards;
        this.host = host;
        this.leaders = leaders;
        this.ticker = ticker;
        this.runs = new ThreadShare(Math.max(1, readThreads / 4));
    }

    /** Gives a replica that starts its {@link ShardLeader}, and lets that answer other nodes. */
    void serve(ShardReplica replica) {
        ShardParts.serve(replica, this, runs, () -> handOver(replica, replica.leadingTerm(), 0));
        replica.transport()
                .handle(
                        MessageIds.SHARD_CALL,
                        (_, body, reply) -> handle(
                                replica,
                                ShardCodec.decodeRequest(body),
                                answer -> reply.answer(ShardCodec.write(answer))));
        replica.transport()
                .handle(
                        MessageIds.SHARD_SCAN,
                        (_, body, reply) -> handleScan(
                                replica,
                                ShardCodec.decodeScan(body),
                                answer -> reply.answer(ShardCodec.write(answer))));
    }

    /** A transfer that begins and then fails resumes the sequencer, which reads its rows again. */
    private static void handOver(ShardReplica replica, long term, long delayMillis) {
        Runnable transfer = () -> {
            if (term != 0
                    && term == replica.leadingTerm()
                    && replica.transferLeadership(null, "it cannot read the rows that a leader needs") != null) {
                handOver(replica, term, HAND_OVER_MILLIS);
            }
        };
        replica.transport().scheduleOnWorker(transfer, delayMillis);
    }

    private void handle(ShardReplica replica, ShardRequest request, Consumer<ShardReply> caller) {
        AttemptId attempt = switch (request) {
            case ShardRequest.Lock lock -> lock.attempt();
            case ShardRequest.Confirm confirm -> confirm.attempt();
            case ShardRequest.Prepare prepare -> prepare.attempt();
            default -> null;
        };
        if (attempt == null || attempt.isRead()) {
            pass(replica, request, caller);
        } else if (request instanceof ShardRequest.Lock lock && lock.throttleMillis() > 0) {
            // The home knows only its own debt. The throttle uses half of the time until a deadline.
            long deadlineNanos = ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(2L * lock.throttleMillis());
            replica.requests()
                    .throttle()
                    .run(lock.tenant(), deadlineNanos, () -> passForWrite(replica, attempt, request, caller));
        } else {
            passForWrite(replica, attempt, request, caller);
        }
    }

    /** A read that is refused starts again, and its rights are then checked against the newer users. */
    private void handleScan(ShardReplica replica, CheckedScan request, Consumer<ShardReply> caller) {
        if (request.attempt().isRead()) {
            pass(
                    replica,
                    request.scan(),
                    reply -> caller.accept(replica.usersRevision() > request.usersRevision() ? NEWER_USERS : reply));
        } else {
            passForWrite(replica, request.attempt(), request.scan(), caller);
        }
    }

    /**
     * The home checks the rights of a write. So it must have each change of users that this shard has seen. Writing
     * that row makes the home check its running writes again.
     */
    private void passForWrite(
            ShardReplica replica, AttemptId attempt, ShardRequest request, Consumer<ShardReply> caller) {
        long users = replica.usersRevision();
        if (host.userSpread().has(attempt.home(), users)) {
            pass(replica, request, caller);
        } else if (!replica.hasUsers()) {
            caller.accept(NO_USERS);
        } else {
            host.userSpread().require(attempt.home(), users, confirmed -> {
                if (confirmed) {
                    pass(replica, request, caller);
                } else {
                    caller.accept(lacksUsers(attempt.home(), replica.shard()));
                }
            });
        }
    }

    private static ShardReply lacksUsers(int home, int participant) {
        return new ShardReply.Failed(new StoreException(
                StoreException.Kind.BLOCKED,
                "shard " + home + " has not confirmed a change of users that shard " + participant + " has; nothing was"
                        + " written. Try again when `varve doctor` no longer names it"));
    }

    /**
     * A participant copies the level before it prepares. A reader learns from the confirmation which users it must have
     * before it checks its rights.
     */
    private void pass(ShardReplica replica, ShardRequest request, Consumer<ShardReply> caller) {
        ShardLeader leader = ShardParts.leader(replica);
        if (leader == null) {
            caller.accept(NO_LEADER);
        } else if (request instanceof ShardRequest.Prepare prepare && prepare.level() > replica.level()) {
            replica.requireLevel(prepare.level(), ticker.nanos() + LEVEL_NANOS, failure -> {
                if (failure == null) {
                    leader.handle(request, caller);
                } else {
                    caller.accept(ShardReply.of(failure));
                }
            });
        } else if (request instanceof ShardRequest.Confirm) {
            leader.handle(
                    request,
                    reply -> caller.accept(
                            reply instanceof ShardReply.Done ? new ShardReply.Done(replica.usersRevision()) : reply));
        } else {
            leader.handle(request, caller);
        }
    }

    @Override
    public Descriptor shardWith(byte[] key) {
        return shards.map().shardWith(key).descriptor();
    }

    @Override
    public void learn(Descriptor descriptor) {
        shards.learn(descriptor);
    }

    @Override
    public List<Integer> heirsOf(int shard, int home) {
        return shards.map().heirsOf(shard, home);
    }

    @Override
    public void call(int shard, ShardRequest asked, Consumer<ShardReply> reply) {
        route(shard, asked instanceof ShardRequest.Prepare prepare ? withLevel(prepare) : asked, null, reply);
    }

    @Override
    public void scan(int shard, CheckedScan request, Consumer<ShardReply> reply) {
        route(shard, request.scan(), request, reply);
    }

    @Override
    public long usersRevision() {
        ShardReplica root = host.replica(Descriptor.ROOT);
        return root == null ? 0 : root.store().state().visibleRevision();
    }

    /** @param checked the request with its sender, if it is a scan */
    private void route(int shard, ShardRequest request, @Nullable CheckedScan checked, Consumer<ShardReply> reply) {
        if (request instanceof ShardRequest.Lock lock && shards.gaps().containAny(lock.keys(), lock.ranges())) {
            reply.accept(new ShardReply.Failed(KnownGaps.failureOfLock()));
            return;
        } else if (shards.map().catalogue().isGone(shard)) {
            reply.accept(ofGone(request));
            return;
        }
        String leader = leaders.likely(shard);
        ShardReplica local = host.replica(shard);
        if (leader != null && !leader.equals(host.node())) {
            // The envelope of shard 0 would address the node, and not the root.
            RaftTransport transport =
                    local == null || shard != 0 ? host.nodeHost().transport(shard) : local.transport();
            if (checked != null) {
                send(transport, leader, request, MessageIds.SHARD_SCAN, ShardCodec.encode(checked), reply);
            } else {
                send(transport, leader, request, MessageIds.SHARD_CALL, ShardCodec.encode(request), reply);
            }
        } else if (leader == null || local == null) {
            reply.accept(NO_LEADER);
        } else if (checked != null) {
            handleScan(local, checked, reply);
        } else {
            handle(local, request, reply);
        }
    }

    /** A shard goes only when it has no decision row and no prepared row, unless a recovery has given it up. */
    private ShardReply ofGone(ShardRequest request) {
        return switch (request) {
            case ShardRequest.Ask ask -> new ShardReply.Done(shards.admin().outcomeInGoneHome(ask.attempt()));
            case ShardRequest.Finish _ -> new ShardReply.Done(0);
            default -> new ShardReply.Unavailable("it has been merged and deleted");
        };
    }

    /** The home is on this node. If its replica has been closed, the attempt gets no decision. */
    private ShardRequest withLevel(ShardRequest.Prepare prepare) {
        ShardReplica home = host.replica(prepare.attempt().home());
        return home == null ? prepare : prepare.at(home.level());
    }

    private void send(
            RaftTransport transport,
            String leader,
            ShardRequest request,
            int message,
            byte[] body,
            Consumer<ShardReply> reply) {
        Runnable free =
                request instanceof ShardRequest.Lock lock && lock.attempt().isRead()
                        ? host.peers().places().tryTake(leader, transport.shard(), lock.tenant(), body.length)
                        : () -> {};
        if (free == null) {
            reply.accept(NO_PLACE);
            return;
        }
        CallCallback callback = new CallCallback() {
            @Override
            public void answered(byte[] answer) {
                free.run();
                end(decode(answer, request));
            }

            @Override
            public void failed(boolean unsent, String why) {
                free.run();
                end(new ShardReply.Unavailable("its leader '" + leader + "' has not answered: " + why));
            }

            private void end(ShardReply answer) {
                if (answer instanceof ShardReply.Unavailable) {
                    leaders.doubt(transport.shard());
                }
                reply.accept(answer);
            }
        };
        if (request.isUrgent()) {
            transport.callUrgently(leader, message, body, ANSWER_MILLIS, callback);
        } else {
            int keys = request instanceof ShardRequest.Lock lock ? lock.keys().size() : 0;
            transport.call(leader, message, body, ANSWER_MILLIS + keys / KEYS_PER_MILLI, callback);
        }
    }

    private static ShardReply decode(byte[] body, ShardRequest request) {
        try {
            return ShardCodec.decodeReply(body, request);
        } catch (IllegalArgumentException e) {
            return new ShardReply.Unavailable("the answer of its leader is malformed: " + e.getMessage());
        }
    }

    @Override
    public void later(Runnable task, long millis) {
        host.nodeHost().timers().schedule(task, millis);
    }

    @Override
    public Executor waitingThreads() {
        return waitingThreads;
    }

    @Override
    public long nanos() {
        return ticker.nanos();
    }
}
