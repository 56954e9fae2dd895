package dev.varve.sharding.jobs;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sequencer.shards.MergePlan;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An order of the root's leader for one node's replica of a shard. An order may arrive late or twice, also from
 * a deposed leader. So each one that changes a shard names the state that it expects.
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public sealed interface Order {

    /** The answer has no bytes, unless an order says so. */
    Rpc<Order, byte[]> CALL =
            Rpc.of(MessageIds.SHARD_ORDER, Codec.of(Order::encode, body -> decode("", body)), Codec.BYTES.orFailure());

    /** Carries {@link ConfirmUnsplit}. */
    Rpc<Order, byte[]> UNSPLIT_CALL = Rpc.of(MessageIds.SHARD_UNSPLIT, CALL.request(), CALL.answer());

    /** Returns the node that gets the order. It is not sent. */
    String node();

    int shard();

    record Flush(String node, int shard) implements Order {}

    /**
     * Asks for a key at which the shard can be split. The answer has its bytes.
     *
     * @param parts see {@link SplitKey#choose}
     */
    record ChooseKey(String node, int shard, int parts, List<byte[]> keptPrefixes) implements Order {}

    /** Asks the leader to write a split, if its descriptor has this version. Without a key it enables shards. */
    record Split(String node, int shard, long version, byte @Nullable [] key, int child) implements Order {}

    /**
     * Asks the leader to confirm that its descriptor has this version, and that no split is under way. Its node has the
     * present catalogue by then, so it refuses each later order of a split that has left the step {@code WRITE}.
     */
    record ConfirmUnsplit(String node, int shard, long version) implements Order {}

    /** Asks the leader to delete its foreign keys, if its descriptor has this version. */
    record Trim(String node, int shard, long version) implements Order {}

    /**
     * Asks the leader to change the voters. Success confirms that the wanted voters are committed, that there is no
     * other member, and that no change is under way. So equal lists only ask for that confirmation.
     */
    record SetVoters(String node, int shard, List<String> expected, List<String> wanted) implements Order {}

    /** Asks a node to create a replica, unless it has one, and to fetch its data from another node. */
    record Create(String node, int shard, String from) implements Order {}

    /** Asks a node to delete its replica, if that is this member, or if the shard is gone. */
    record Delete(String node, int shard, String member) implements Order {}

    /** Asks the leader to begin a transfer of its leadership. */
    record Transfer(String node, int shard, String to) implements Order {}

    /** Asks a node to make this member the only voter of a higher epoch, under a new id. The root takes it too. */
    record Recover(String node, int shard, int epoch, String member, String newMember) implements Order {}

    /** An order for the leader of a merge's target. The answer has a {@code MergeStatus}. */
    record Merge(String node, int shard, Verb verb, MergePlan plan) implements Order {

        /** The methods of {@link dev.varve.sharding.protocol.MergeOrders}. Messages have these names. */
        public enum Verb {
            OPEN,
            COMMIT,
            CANCEL
        }
    }

    /** Asks a replica of a merged shard for the revision of its merge. The answer has that number. */
    record MergeRevision(String node, int shard) implements Order {}

    /** Asks the leader of a frozen source to finish a merge that is known to be committed. */
    record FinishMerge(String node, int shard, int merged, long revision) implements Order {}

    /**
     * Asks a replica of a retired shard to confirm that no backup needs it.
     *
     * @param leads true if it must also confirm, as the leader, that no other shard needs its rows
     */
    record Release(String node, int shard, boolean leads) implements Order {}

    /** Returns the message that carries this order. */
    default Rpc<Order, byte[]> message() {
        return this instanceof ConfirmUnsplit ? UNSPLIT_CALL : CALL;
    }

    default byte[] encode() {
        BodyWriter out = new BodyWriter(128).i32(shard());
        return (switch (this) {
                    case Flush _ -> out.u8(1);
                    case ChooseKey order -> {
                        out.u8(2).i32(order.parts).i32(order.keptPrefixes.size());
                        order.keptPrefixes.forEach(out::longBytes);
                        yield out;
                    }
                    case Split order ->
                        out.u8(3).i64(order.version).optionalBytes(order.key).i32(order.child);
                    case Trim order -> out.u8(4).i64(order.version);
                    case SetVoters order -> out.u8(5).texts(order.expected).texts(order.wanted);
                    case Create order -> out.u8(6).text(order.from);
                    case Recover order ->
                        out.u8(20).i32(order.epoch).text(order.member).text(order.newMember);
                    case Delete order -> out.u8(7).text(order.member);
                    case Transfer order -> out.u8(8).text(order.to);
                    case ConfirmUnsplit order -> out.u8(9).i64(order.version);
                    case Merge order -> out.u8(10).text(order.verb.name()).longBytes(order.plan.encode());
                    case MergeRevision _ -> out.u8(11);
                    case FinishMerge order -> out.u8(12).i32(order.merged).i64(order.revision);
                    case Release order -> out.u8(13).u8(order.leads ? 1 : 0);
                })
                .bytes();
    }

    /** Decodes an order that this node has got. */
    static Order decode(String node, byte[] body) {
        BodyReader in = new BodyReader(body);
        int shard = in.i32();
        int kind = in.u8();
        return switch (kind) {
            case 1 -> new Flush(node, shard);
            case 2 -> {
                int parts = in.i32();
                List<byte[]> prefixes = new ArrayList<>();
                for (int left = in.i32(); left > 0; left--) {
                    prefixes.add(in.longBytes());
                }
                yield new ChooseKey(node, shard, parts, prefixes);
            }
            case 3 -> new Split(node, shard, in.i64(), in.optionalBytes(), in.i32());
            case 4 -> new Trim(node, shard, in.i64());
            case 5 -> new SetVoters(node, shard, in.texts(), in.texts());
            case 6 -> new Create(node, shard, in.text());
            case 7 -> new Delete(node, shard, in.text());
            case 8 -> new Transfer(node, shard, in.text());
            case 9 -> new ConfirmUnsplit(node, shard, in.i64());
            case 10 -> new Merge(node, shard, Merge.Verb.valueOf(in.text()), MergePlan.decode(in.longBytes()));
            case 11 -> new MergeRevision(node, shard);
            case 12 -> new FinishMerge(node, shard, in.i32(), in.i64());
            case 13 -> new Release(node, shard, in.u8() != 0);
            case 20 -> new Recover(node, shard, in.i32(), in.text(), in.text());
            default -> throw new IllegalArgumentException("unknown kind of order: " + kind);
        };
    }
}
