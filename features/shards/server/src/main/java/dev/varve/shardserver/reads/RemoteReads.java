package dev.varve.shardserver.reads;

import static java.util.Objects.requireNonNull;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Leases;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.AccessControl;
import dev.varve.service.Caller;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.counts.KeyCount;
import dev.varve.sharding.replicas.ShardHost;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Answers the reads that other nodes send to the replicas of this one, with the rights of their users. Thread-safe. */
final class RemoteReads implements NodeHost.Listener {

    /** The snapshots that one tenant may have open through other nodes. */
    private static final int SNAPSHOTS_MAX = 4096;

    /** A lease outlasts some lost renewals. It ends soon if its release is lost, or the node of its reader is gone. */
    private static final long LEASE_NANOS = TimeUnit.MILLISECONDS.toNanos(5 * RemoteSnapshot.RENEW_MILLIS);

    private record Lent(ShardSnapshot snapshot, Tenant tenant) {}

    final AccessControl access;

    private final ShardReads reads;
    private final EncodedOperation.Decoder decoder;
    private final FairBudget places = new FairBudget(SNAPSHOTS_MAX, SNAPSHOTS_MAX / 4);
    private final Leases<Lent> lent;

    RemoteReads(ShardReads reads, AccessControl access, EncodedOperation.Decoder decoder) {
        this.reads = reads;
        this.access = access;
        this.decoder = decoder;
        this.lent = new Leases<>(reads.served.replica().store().state().environment(), reads::later, this::end);
    }

    void serve(ShardHost host) {
        host.nodeHost().serveShards(ReadCodec.READ, (replica, body) -> read(replica, new BodyReader(body.get())));
        host.nodeHost().serveShards(ReadCodec.PAGE, (replica, body) -> page(replica, new BodyReader(body)));
        host.nodeHost().serveShards(ReadCodec.LEASE, (_, body) -> lease(new BodyReader(body)));
        host.nodeHost().listen(this);
    }

    @Override
    public void started(ShardReplica replica) {}

    @Override
    public void ended(ShardReplica replica) {
        reads.counter.forget(replica.store());
    }

    private CompletableFuture<byte[]> read(ShardReplica replica, BodyReader in) {
        ReadCodec.Head head = ReadCodec.head(in, reads.nanos());
        ReplicaRequest request =
                new ReplicaRequest(reads, replica, head.sender().tenant(), head.grantedBytes());
        Runnable begin = () -> begin(replica, access.sent(head.sender()), head.terms(), in, request);
        long users = head.sender().usersRevision();
        request.take(() -> {
            if (!reads.serves(replica, head.terms().consistency())) {
                throw new ServiceException(
                        ServiceException.Kind.NO_LEADER,
                        "shard " + replica.shard() + " has no leader, or its replica on node '"
                                + reads.shards.host().node() + "' is not ready");
            } else if (reads.hasUsers(users)) {
                begin.run();
            } else {
                long deadlineNanos = RoutedReading.patience(head.terms(), reads.nanos());
                Reading.await(request, done -> reads.served.replica().awaitRevision(users, deadlineNanos, done), begin);
            }
        });
        return request.answer;
    }

    private void begin(ShardReplica replica, Caller caller, ReadTerms terms, BodyReader in, ReplicaRequest request) {
        int kind = in.u8();
        Question question = switch (kind) {
            case ReadCodec.VALUE -> KeyQuestion.Value.read(in, request);
            case ReadCodec.OPERATIONS -> {
                Question operations = KeyQuestion.Operations.read(in, decoder, request);
                request.downloads = in.u8Or(0) == 1;
                yield operations;
            }
            case ReadCodec.ITEMS -> KeyQuestion.Items.read(in, reads.root.collections, request);
            default -> ShardQuestion.read(kind, in, reads, caller.tenant(), terms);
        };
        RevisionToken known = question instanceof KeyQuestion.Value value ? value.known() : null;
        ReadTerms all = new ReadTerms(terms.consistency(), terms.least(), known, terms.deadlineNanos());
        RoutedReading reading = new RoutedReading(reads, caller, all, replica, request, null);
        switch (question) {
            case KeyQuestion ofKeys -> reading.begin(ofKeys);
            case ShardQuestion<?> ofShard -> answer(ofShard, reading, request);
            case null ->
                throw new ServiceException(
                        ServiceException.Kind.UNSUPPORTED_VERSION,
                        "node '" + reads.shards.host().node() + "' does not know reads of kind " + kind
                                + "; upgrade it");
        }
    }

    private static <A> void answer(ShardQuestion<A> question, RoutedReading reading, ReplicaRequest request) {
        question.handler()
                .accept(
                        reading,
                        result -> request.answer(0, out -> question.writer().accept(result, out)));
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

    private Lent renew(long lease, Replica replica) {
        Lent found = lent.renew(lease, leaseEndNanos());
        if (found == null) {
            throw new ServiceException(
                    ServiceException.Kind.SNAPSHOT_EXPIRED,
                    "node '" + reads.shards.host().node() + "' no longer has the snapshot of shard "
                            + replica.store().state().shard());
        }
        return found;
    }

    /** Returns the count of a snapshot that was lent for one. */
    CompletableFuture<KeyCount> countOf(long lease, Replica replica) {
        return requireNonNull(renew(lease, replica).snapshot.count(), "the snapshot has no count");
    }

    /** Returns the time up to which deadlines have passed in a snapshot that was lent. May read the disk. */
    long timeOf(long lease, Replica replica) {
        return requireNonNull(renew(lease, replica).snapshot.local()).passedMicros();
    }

    private CompletableFuture<byte[]> page(ShardReplica replica, BodyReader in) {
        Lent found = renew(in.i64(), replica);
        ReplicaRequest request = new ReplicaRequest(reads, replica, found.tenant, Integer.MAX_VALUE);
        request.suspend().execute(() -> RemoteSnapshot.answer(request, found.snapshot.keys(), in));
        return request.answer;
    }

    private CompletableFuture<byte[]> lease(BodyReader in) {
        long lease = in.i64();
        boolean ends = in.flag();
        Lent found = ends ? lent.remove(lease) : lent.renew(lease, leaseEndNanos());
        if (ends && found != null) {
            end(found);
        }
        return CompletableFuture.completedFuture(ReadCodec.done(0, 0, 0).bytes());
    }

    private void end(Lent ended) {
        places.release(ended.tenant, 1);
        ended.snapshot.close();
    }
}
