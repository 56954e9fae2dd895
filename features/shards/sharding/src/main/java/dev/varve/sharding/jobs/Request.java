package dev.varve.sharding.jobs;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sequencer.Sender;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.CatalogueRows;
import org.jspecify.annotations.Nullable;

/**
 * An operator's request to the root's leader.
 *
 * @param id a random number other than 0. A repetition has the same one, and finds the job of the first attempt
 * @param repeated true if an earlier attempt may have taken effect
 */
public record Request(long id, boolean repeated, Sender sender, Wish wish) {

    /** The answer has the job, or no bytes if the request needs none. */
    public static final Rpc<Request, byte[]> CALL =
            Rpc.of(MessageIds.SHARD_JOB, Codec.of(Request::encode, Request::decode), Codec.BYTES.orFailure());

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public sealed interface Wish {

        /** Enables shards, with a balancer that runs or is paused. */
        record Enable(int replicas, boolean paused) implements Wish {
            Enable(int replicas) {
                this(replicas, false);
            }
        }

        /** Gives a shard a higher epoch, and its survivor as the only voter. */
        record Recover(Catalogue.Listed row) implements Wish {}

        record SplitAt(byte[] key) implements Wish {}

        /** Splits a shard at a key that its leader chooses. */
        record Split(int shard) implements Wish {}

        /** Merges two neighbours, in either order. */
        record Merge(int one, int other) implements Wish {}

        record Balance(BalancerChange change) implements Wish {}

        record Drain(String node, boolean isDrained) implements Wish {}

        /** Cancels a move, a split or a merge. */
        record Cancel(long job) implements Wish {}

        record Move(
                int shard, @Nullable String from, @Nullable String to) implements Wish {}

        record Keep(byte[] prefix, boolean isKept) implements Wish {}

        /** Keeps a split prefix of so many bytes. The root's leader turns a {@link Keep} into this wish. */
        record Join(byte[] prefix, long bytes) implements Wish {}
    }

    /** Returns whether the cluster itself or its program asks, so that no rights are checked. */
    static boolean isSystem(Sender sender) {
        return sender.user().equals(Sender.SYSTEM.user()) && sender.usersRevision() == Sender.SYSTEM.usersRevision();
    }

    byte[] encode() {
        BodyWriter out = new BodyWriter(128)
                .i64(id)
                .u8(repeated ? 1 : 0)
                .text(sender.user())
                .i64(sender.usersRevision())
                .i64(sender.secretId());
        return (switch (wish) {
                    case Wish.Enable enable -> out.u8(1).i32(enable.replicas()).u8(enable.paused() ? 1 : 0);
                    case Wish.Recover recover -> CatalogueRows.write(out.u8(20), recover.row());
                    case Wish.SplitAt split -> out.u8(2).longBytes(split.key());
                    case Wish.Split split -> out.u8(3).i32(split.shard());
                    case Wish.Balance balance -> balance.change().write(out.u8(6));
                    case Wish.Drain drain -> out.u8(7).text(drain.node()).u8(drain.isDrained() ? 1 : 0);
                    case Wish.Merge merge -> out.u8(8).i32(merge.one()).i32(merge.other());
                    case Wish.Join _ -> throw new IllegalStateException("the wish stays on its node");
                    case Wish.Cancel cancel -> out.u8(19).i64(cancel.job());
                    case Wish.Move move ->
                        out.u8(4).i32(move.shard()).optionalText(move.from()).optionalText(move.to());
                    case Wish.Keep keep -> out.u8(5).longBytes(keep.prefix()).u8(keep.isKept() ? 1 : 0);
                })
                .bytes();
    }

    static Request decode(byte[] body) {
        BodyReader in = new BodyReader(body);
        return new Request(in.i64(), in.u8() != 0, new Sender(in.text(), in.i64(), in.i64()), wish(in));
    }

    private static Wish wish(BodyReader in) {
        int kind = in.u8();
        return switch (kind) {
            case 1 -> new Wish.Enable(in.i32(), in.u8() != 0);
            case 2 -> new Wish.SplitAt(in.longBytes());
            case 3 -> new Wish.Split(in.i32());
            case 4 -> new Wish.Move(in.i32(), in.optionalText(), in.optionalText());
            case 5 -> new Wish.Keep(in.longBytes(), in.u8() != 0);
            case 6 -> new Wish.Balance(BalancerChange.read(in));
            case 7 -> new Wish.Drain(in.text(), in.u8() != 0);
            case 8 -> new Wish.Merge(in.i32(), in.i32());
            case 19 -> new Wish.Cancel(in.i64());
            case 20 -> new Wish.Recover(CatalogueRows.readListed(in));
            default -> throw new IllegalArgumentException("unknown kind of request: " + kind);
        };
    }
}
