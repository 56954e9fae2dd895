package dev.varve.sharding.admin;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.rpc.Backoff;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.replicas.LostShards.Rebirth;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;

/** Orders a node to make the new replica that the catalogue awaits from it, and answers that order. Thread-safe. */
final class Rebirths {

    /** The replica is made from a staged store, or is empty. */
    static final Rpc<Rebirth, Empty> REBIRTH = message(MessageIds.SHARD_REBIRTH);

    /** The replica is made from the node's replica of {@link Rebirth#archive}. */
    static final Rpc<Rebirth, Empty> SALVAGE = message(MessageIds.SHARD_SALVAGE);

    private static final long CURRENT_MILLIS = 10_000;

    private final ShardHost host;
    private final Peers peers;
    private final MapKeeper keeper;
    private final JobRequests requests;

    Rebirths(ShardHost host, MapKeeper keeper, JobRequests requests) {
        this.host = host;
        this.peers = host.peers();
        this.keeper = keeper;
        this.requests = requests;
        host.nodeHost().serve(REBIRTH, order -> peers.tasks().start(() -> enter(order, false)));
        host.nodeHost().serve(SALVAGE, order -> peers.tasks().start(() -> enter(order, true)));
    }

    private static Rpc<Rebirth, Empty> message(int number) {
        return Rpc.of(number, Codec.ofFields(Rebirths::writeOrder, Rebirths::readOrder), Codec.OUTCOME)
                .repeatable()
                .retryingIf(failure -> Tasks.reason(failure).kind() == Kind.OVERLOADED);
    }

    /** Returns when the replica is durable. */
    void order(Rpc<Rebirth, Empty> message, String node, Rebirth order, Deadline deadline) {
        Backoff backoff = new Backoff(deadline);
        while (true) {
            try {
                var _ = peers.call(node, NodeHost.NODE, message, order, deadline);
                return;
            } catch (StoreException e) {
                StoreException unfinished = new StoreException(
                        Kind.OUTCOME_UNKNOWN,
                        "the recovery of shard " + order.shard().id() + " was ordered, but has not ended: "
                                + e.getMessage() + ". Repeat the command",
                        e);
                if (!message.mayPass().test(e)) {
                    throw unfinished;
                }
                backoff.pauseOrThrow(unfinished);
            }
        }
    }

    /** A late order must not make a second replica of its epoch, after the first one has moved away. */
    private Empty enter(Rebirth order, boolean hasDonor) {
        var _ = Tasks.join(requests.current(peers.in(CURRENT_MILLIS)));
        Catalogue.Listed row = keeper.catalogue().listed(order.shard().id());
        if (row == null || row.epoch() != order.epoch()) {
            throw new StoreException(Kind.BLOCKED, "another request has replaced it");
        } else if (row.voters().equals(RestoredRow.awaiting(host.node()))) {
            Tasks.await(done -> host.recoveries().rebirth(order, hasDonor, done));
        }
        return Empty.EMPTY;
    }

    private static BodyWriter writeOrder(BodyWriter out, Rebirth order) {
        Descriptor parent = order.parent();
        return out.longBytes(order.shard().encode())
                .optionalBytes(parent == null ? null : parent.encode())
                .i32(order.epoch())
                .i32(order.archive());
    }

    private static Rebirth readOrder(BodyReader in) {
        Descriptor shard = Descriptor.decode(in.longBytes());
        byte[] parent = in.optionalBytes();
        return new Rebirth(shard, parent == null ? null : Descriptor.decode(parent), in.i32(), in.i32());
    }
}
