package dev.varve.service;

import dev.varve.commands.operations.EncodedOperation;
import dev.varve.commands.sharing.FairBudget;
import dev.varve.commands.sharing.Tenant;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.transport.CallHandler;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Answers the reads that other nodes send to the replicas of this one, with the rights of their users. Thread-safe. */
final class RemoteReads implements ShardHost.Listener {

    /** The snapshots that one tenant may have open through other nodes. */
    private static final int SNAPSHOTS_MAX = 4096;

    /** A lease outlasts some lost renewals. It ends soon if its release is lost, or the node of its reader is gone. */
    private static final long LEASE_NANOS = TimeUnit.MILLISECONDS.toNanos(5 * RemoteSnapshot.RENEW_MILLIS);

    private record Lent(ShardSnapshot snapshot, Tenant tenant) {}

    final AccessControl access;

    /** Null until the node counts space. */
    volatile ShardedSpace.@Nullable Counter space;

    private final ShardReads reads;
    private final EncodedOperation.Decoder decoder;
    private final FairBudget places = new FairBudget(SNAPSHOTS_MAX, SNAPSHOTS_MAX / 4);
    private final Leases<Lent> lent;

    RemoteReads(ShardReads reads, AccessControl access, EncodedOperation.Decoder decoder) {
        this.reads = reads;
        this.access = access;
        this.decoder = decoder;
        this.lent = new Leases<>(reads, this::end);
    }

    @Override
    public void started(ShardReplica replica) {
        if (replica.shard() != 0) {
            replica.transport().handle(MessageIds.SHARD_READ, (_, body, reply) -> read(replica, body, reply));
            replica.transport().handle(MessageIds.SHARD_PAGE, (_, body, reply) -> page(replica, body, reply));
            replica.transport().handle(MessageIds.SHARD_LEASE, (_, body, reply) -> lease(body, reply));
        }
    }

    @Override
    public void ended(ShardReplica replica) {
        reads.counter.forget(replica.store());
    }

    private void read(ShardReplica replica, byte[] body, CallHandler.Reply reply) {
        BodyReader in = new BodyReader(body);
        ReadCodec.Question question = ReadCodec.question(in, reads.nanos());
        SentRead.Call call =
                new SentRead.Call(reads, replica, question.sender().tenant(), question.grantedBytes(), reply);
        SentRead start = new SentRead(call);
        Runnable begin = () -> begin(call, access.sent(question.sender()), question.terms(), in);
        long users = question.sender().usersRevision();
        start.take(() -> {
            if (!reads.serves(replica, question.terms().consistency())) {
                throw new ServiceException(
                        ServiceException.Kind.NO_LEADER,
                        "shard " + replica.shard() + " has no leader, or its replica on node '"
                                + reads.shards.host().node() + "' is not ready");
            } else if (reads.served.replica().store().state().visibleRevision() >= users) {
                begin.run();
            } else {
                long deadlineNanos = Reading.patience(question.terms(), reads.nanos());
                Reading.await(start, done -> reads.awaitUsers(users, deadlineNanos, done), begin);
            }
        });
    }

    private void begin(SentRead.Call call, Caller caller, ReadTerms terms, BodyReader in) {
        int kind = in.u8();
        RoutedRead read = switch (kind) {
            case ReadCodec.VALUE -> RoutedValue.received(call, caller, terms, in);
            case ReadCodec.OPERATIONS -> RoutedOperations.received(call, caller, terms, in, decoder);
            case ReadCodec.ITEMS -> RoutedItems.received(call, caller, terms, in);
            case ReadCodec.SNAPSHOT ->
                SnapshotPart.received(reads, caller, terms, in).answering(call);
            case ReadCodec.RAISE -> RaisePart.received(reads, caller, terms, in).answering(call);
            case ReadCodec.COUNT ->
                ShardedCount.received(reads, caller, terms, in).answering(call);
            case ReadCodec.SPACE ->
                ShardedSpace.received(reads, caller, terms, in).answering(call);
            case ReadCodec.SHOW -> ShowPart.received(reads, caller, terms, in).answering(call);
            case ReadCodec.CHECK -> CheckPart.received(reads, caller, terms, in).answering(call);
            case ReadCodec.SPREAD ->
                KeySpreads.received(reads, caller, terms, in).answering(call);
            default ->
                throw new ServiceException(
                        ServiceException.Kind.UNSUPPORTED_VERSION,
                        "node '" + reads.shards.host().node() + "' does not know reads of kind " + kind
                                + "; upgrade it");
        };
        read.serve(call.replica());
    }

    // ---- Snapshots for other nodes ----

    /** Keeps a snapshot for another node, as long as that node renews the lease. Returns the lease. */
    long lend(ShardSnapshot snapshot, Tenant tenant) {
        if (!places.tryTake(tenant, 1)) {
            snapshot.close();
            throw new ServiceException(
                    ServiceException.Kind.OVERLOADED,
                    "other nodes stream " + SNAPSHOTS_MAX + " ranges from node '"
                            + reads.shards.host().node() + "', which is the limit");
        }
        return lent.add(new Lent(snapshot, tenant), leaseEndNanos());
    }

    private long leaseEndNanos() {
        return reads.nanos() + LEASE_NANOS;
    }

    private void page(ShardReplica replica, byte[] body, CallHandler.Reply reply) {
        BodyReader in = new BodyReader(body);
        Lent found = lent.renew(in.i64(), leaseEndNanos());
        Tenant tenant = found == null ? Tenant.SYSTEM : found.tenant;
        SentRead request = new SentRead(new SentRead.Call(reads, replica, tenant, Integer.MAX_VALUE, reply));
        if (found == null) {
            request.failed(new ServiceException(
                    ServiceException.Kind.SNAPSHOT_EXPIRED,
                    "node '" + reads.shards.host().node() + "' no longer has the snapshot of shard "
                            + replica.shard()));
        } else {
            request.suspend().execute(() -> RemoteSnapshot.answer(request, found.snapshot.keys(), in));
        }
    }

    private void lease(byte[] body, CallHandler.Reply reply) {
        BodyReader in = new BodyReader(body);
        long lease = in.i64();
        boolean ends = ReadCodec.flag(in);
        Lent found = ends ? lent.remove(lease) : lent.renew(lease, leaseEndNanos());
        if (ends && found != null) {
            end(found);
        }
        reply.answer(ReadCodec.done(0, 0, 0).bytes());
    }

    private void end(Lent ended) {
        places.release(ended.tenant, 1);
        ended.snapshot.close();
    }
}
