package dev.varve.service;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.Outage;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sharding.ShardRouter;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.storage.StoreException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A read that one replica answers, and the search for that replica. It is this node's if that serves. Otherwise the
 * read is sent to another node, where the same subclass begins it. The search starts again after a split, a move or
 * an election, until the deadline. Without shards the replica is the root. One thread at a time.
 */
abstract class RoutedRead {

    /** Values up to this size need no reserved memory, on either node. */
    static final int FREE_BYTES = 32 << 10;

    private static final long PAUSE_MILLIS_MAX = 100;

    /** A read fails so long before its deadline if its shard has no leader. The front end could not name the cause. */
    private static final long MARGIN_MILLIS = 100;

    /** A {@link RemoteCall} notices within this time that its node is frozen or cut off. */
    private static final long SILENCE_MILLIS = 5000;

    /** A longer question might not fit into a message. */
    private static final int QUESTION_BYTES_MAX = 4 << 20;

    final ShardReads reads;
    final Caller caller;
    final ReadRequest request;
    ReadTerms terms;

    /** Whether another node has sent the read. That node searches further. */
    private boolean isSent;

    private int tries;

    /** The size of the values for which the request has memory. */
    private int grantedBytes;

    RoutedRead(ShardReads reads, Caller caller, ReadTerms terms, ReadRequest request) {
        this.reads = reads;
        this.caller = caller;
        this.terms = terms;
        this.request = request;
    }

    /** Returns the key by which the read finds its shard. */
    abstract byte[] homeKey();

    /** Returns whether the shard of the home key has all that the read names. */
    boolean liesIn(Descriptor shard) {
        return true;
    }

    /** Goes on without one replica that could answer. */
    void span() {
        throw new IllegalStateException("a read of one key lies in one shard");
    }

    /** Returns false if the read waits for a certain revision instead of the leader's. */
    boolean needsRound() {
        return true;
    }

    /** Reads a replica of this node. */
    abstract void begin(Reading reading);

    /** Writes the kind and the arguments for another node. Returns false if the read cannot be sent. */
    abstract boolean ask(BodyWriter out);

    /** Passes on the answer of another node, on the thread of the request. */
    abstract void answered(BodyReader in, int shard, String node);

    /** Returns the size of the values that the first answer of another node may have. */
    int firstBytes() {
        return FREE_BYTES;
    }

    /** Returns that size for the next question, when the other node has needed so much. */
    long nextBytes(long neededBytes) {
        return neededBytes;
    }

    // ---- On this node ----

    final void start() {
        try {
            ShardMap map = reads.shards.map();
            if (map.isSharded()) {
                route(map.shardWith(homeKey()).descriptor());
            } else {
                read(reads.served.replica());
            }
        } catch (StoreException e) {
            request.failed(ServiceException.of(e));
        } catch (ServiceException e) {
            request.failed(e);
        }
    }

    private void route(Descriptor shard) {
        terms = reads.inShards(terms, false);
        if (!liesIn(shard)) {
            span();
            return;
        }
        ShardReplica replica = reads.serving(shard.id(), terms.consistency());
        if (replica != null) {
            grantedBytes = 0; // The local read reserves its own memory.
            read(replica);
        } else if (grantedBytes == 0) {
            grant(firstBytes());
        } else {
            send(shard.id());
        }
    }

    /** Begins a read that another node has sent to a replica. */
    final void serve(ShardReplica replica) {
        isSent = true;
        read(replica);
    }

    final boolean isSent() {
        return isSent;
    }

    private void read(Replica replica) {
        Reading reading = new Reading(this, replica);
        Reading.guarded(reading, () -> {
            if (needsRound()) {
                reading.whenCurrent(() -> begin(reading));
            } else {
                begin(reading);
            }
        });
    }

    /** Takes the failure of a read on this node. */
    final void failed(Reading reading, ServiceException failure) {
        Descriptor moved = failure.moved();
        if (moved != null) {
            reads.shards.learn(moved);
        }
        if (!isSent && (moved != null || reading.mayTryElsewhere(failure))) {
            again(failure);
        } else {
            request.failed(failure);
        }
    }

    private void again(ServiceException failure) {
        long pauseMillis = pauseMillis(tries++);
        long leftMillis = leftMillis();
        if (leftMillis <= pauseMillis + MARGIN_MILLIS && failure.kind() == ServiceException.Kind.NO_LEADER) {
            int shard = reads.shards.map().shardWith(homeKey()).id();
            if (reads.shards.router().leader(shard) == null) {
                request.failed(outage(shard));
                return;
            }
        }
        if (leftMillis <= 0) {
            request.failed(failure);
            return;
        }
        Executor suspended = request.suspend();
        reads.later(() -> suspended.execute(this::start), pauseMillis);
    }

    /** Returns whether a read in parts may begin again. It must not hide the outage that a part has met. */
    static boolean hasTimeAfter(ServiceException failure, long leftNanos) {
        long marginMillis = failure.kind() == ServiceException.Kind.NO_LEADER ? PAUSE_MILLIS_MAX + MARGIN_MILLIS : 0;
        return TimeUnit.NANOSECONDS.toMillis(leftNanos) > marginMillis;
    }

    private long leftMillis() {
        return TimeUnit.NANOSECONDS.toMillis(terms.deadlineNanos() - reads.nanos());
    }

    private static ServiceException outage(int shard) {
        return new ServiceException(ServiceException.Kind.NO_LEADER, Outage.of(shard));
    }

    /** Returns the pause after so many repetitions. */
    static long pauseMillis(int tries) {
        return Math.min(PAUSE_MILLIS_MAX, (1L << Math.min(tries, Byte.SIZE)) - 1);
    }

    // ---- On another node ----

    /** Reserves the memory for an answer before it is asked for. */
    private void grant(long bytes) {
        int size = (int) Math.min(bytes, Integer.MAX_VALUE);
        long memory = request.memoryFor(size);
        Runnable then = () -> {
            grantedBytes = size;
            start();
        };
        if (memory == 0) {
            then.run();
        } else {
            request.withMemory(memory, then);
        }
    }

    private void send(int shard) {
        BodyWriter out = ReadCodec.question(caller.current().sender(), terms, reads.nanos(), grantedBytes);
        byte[] question = ask(out) ? out.bytes() : null;
        if (question == null || question.length > QUESTION_BYTES_MAX) {
            span();
            return;
        }
        String node = reads.otherNode(shard, tries);
        if (node == null) {
            again(outage(shard));
            return;
        }
        Runnable free = reads.shards.host().peers().places().tryTake(node, shard, caller.tenant(), question.length);
        if (free == null) {
            again(new ServiceException(
                    ServiceException.Kind.OVERLOADED, "too many reads of this node wait for shard " + shard));
            return;
        }
        var call = RemoteCall.send(reads, shard, node, MessageIds.SHARD_READ, question, terms.deadlineNanos())
                .whenComplete((_, _) -> free.run());
        Executor suspended = request.suspend();
        var _ = endingInTime(call, shard)
                .whenComplete((answer, failure) ->
                        suspended.execute(() -> Reading.guarded(request, () -> arrived(answer, failure, shard, node))));
    }

    /** Lets a call into a shard without a leader fail before the deadline, also if its node is silent. */
    private <T> CompletableFuture<T> endingInTime(CompletableFuture<T> call, int shard) {
        ShardRouter router = reads.shards.router();
        long millis = leftMillis() - MARGIN_MILLIS;
        if (millis <= 0 || millis > SILENCE_MILLIS || (tries == 0 && router.leader(shard) != null)) {
            return call;
        }
        CompletableFuture<T> ending = call.copy();
        reads.later(
                () -> {
                    if (!ending.isDone() && router.leader(shard) == null) {
                        ending.completeExceptionally(outage(shard));
                    }
                },
                millis);
        return ending;
    }

    private void arrived(ReadCodec.@Nullable Answer answer, @Nullable Throwable thrown, int shard, String node) {
        if (answer != null) {
            reads.shards.router().answered(answer.revision());
            whenUsersAreKnown(answer.usersRevision(), () -> answered(answer.result(), shard, node));
            return;
        }
        ServiceException failure = ServiceException.ofFuture(thrown);
        Descriptor moved = failure.moved();
        long neededBytes = ReadCodec.neededBytes(failure);
        if (neededBytes > 0) {
            grant(nextBytes(neededBytes));
        } else if (moved != null) {
            reads.shards.learn(moved);
            again(failure);
        } else if (failure.concernsReplica()) {
            reads.shards.router().doubt(shard);
            again(failure);
        } else {
            request.failed(failure);
        }
    }

    private void whenUsersAreKnown(long revision, Runnable then) {
        if (reads.served.replica().store().state().visibleRevision() >= revision) {
            then.run();
        } else {
            Reading.await(request, done -> reads.awaitUsers(revision, terms.deadlineNanos(), done), then);
        }
    }
}
