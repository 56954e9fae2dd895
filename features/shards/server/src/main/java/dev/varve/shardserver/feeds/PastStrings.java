package dev.varve.shardserver.feeds;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.service.feeds.PastString;
import dev.varve.service.feeds.RangeLogs;
import dev.varve.service.feeds.Refusal;
import dev.varve.storage.Store;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Reads and holds a {@link PastString} in the replicas of its shard on other nodes. Thread-safe.
 */
final class PastStrings {

    private static final FeedRpc<Slice, byte[]> SLICE =
            FeedRpc.of(MessageIds.FEED_STRING, Codec.ofFields(Slice::write, Slice::read), Codec.BYTES);

    private static final FeedRpc<Long, Empty> HOLD =
            FeedRpc.of(MessageIds.FEED_HOLD, Codec.ofFields(BodyWriter::i64, BodyReader::i64), Codec.EMPTY);

    /** Another node sends a string in slices of this size, so it needs no reserved memory. */
    private static final int SLICE_BYTES = 192 << 10;

    /** The holds of all readers within this time share their messages. */
    private static final long HOLD_MILLIS = 250;

    private final ShardLogs logs;

    /** The lowest position in each shard that was not sent yet. Guarded by this. */
    private Map<Integer, Long> unsent = new HashMap<>();

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Slice(Tenant tenant, long revision, byte[] key, int offset, int length) {

        private static BodyWriter write(BodyWriter out, Slice slice) {
            out.text(slice.tenant.user()).i64(slice.tenant.connection());
            return out.i64(slice.revision)
                    .longBytes(slice.key)
                    .i32(slice.offset)
                    .i32(slice.length);
        }

        private static Slice read(BodyReader in) {
            Slice slice = new Slice(new Tenant(in.text(), in.i64()), in.i64(), in.longBytes(), in.i32(), in.i32());
            if (slice.offset < 0 || slice.length < 0 || slice.length > SLICE_BYTES) {
                throw new IllegalArgumentException("a slice of a string has " + slice.length + " bytes");
            }
            return slice;
        }
    }

    PastStrings(ShardLogs logs) {
        this.logs = logs;
    }

    /** Answers the readers of other nodes. */
    void serve(NodeHost host) {
        SLICE.serve(host, this::answer);
        HOLD.serve(host, (replica, position) -> {
            replica.store().reader().holdEdits(position);
            return CompletableFuture.completedFuture(Empty.EMPTY);
        });
    }

    /** See {@link RangeLogs#fetch}. */
    CompletableFuture<Optional<byte[]>> fetch(Tenant tenant, PastString wanted) {
        return logs.start(tenant, Math.min(wanted.length(), SLICE_BYTES), () -> {
                    byte[] value = new byte[wanted.length()];
                    int offset = 0;
                    do {
                        int length = Math.min(SLICE_BYTES, value.length - offset);
                        Slice slice = new Slice(tenant, wanted.revision(), wanted.key(), offset, length);
                        System.arraycopy(logs.ask(SLICE, wanted.range(), slice, length), 0, value, offset, length);
                        offset += length;
                    } while (offset < value.length);
                    return Optional.of(value);
                })
                .exceptionallyCompose(failure -> Refusal.of(failure).isCompacted
                        ? CompletableFuture.completedFuture(Optional.empty())
                        : CompletableFuture.failedFuture(failure));
    }

    private CompletableFuture<byte[]> answer(ShardReplica replica, Slice asked) {
        return logs.onPool(asked.tenant, out -> {
            Store store = replica.store();
            if (store.revision() < asked.revision) {
                throw new Refusal();
            }
            byte[] bytes = PastString.read(store, asked.revision, asked.key, asked.offset, asked.length);
            if (bytes == null) {
                throw new Refusal(asked.revision, true);
            }
            out.accept(bytes);
        });
    }

    /** See {@link RangeLogs#holdStrings}. */
    synchronized void hold(int shard, long position) {
        if (unsent.isEmpty()) {
            logs.later(this::sendHolds, HOLD_MILLIS);
        }
        unsent.merge(shard, position, Math::min);
    }

    /** Nobody waits for the answers, since readers repeat their holds. */
    private void sendHolds() {
        Map<Integer, Long> due;
        synchronized (this) {
            due = unsent;
            unsent = new HashMap<>();
        }
        Peers peers = logs.peers();
        due.forEach((shard, position) -> {
            for (String node : peers.replicas(shard)) {
                var _ = peers.send(node, shard, HOLD.rpc(), position, null, peers.in(FeedRpc.TIMEOUT_MILLIS));
            }
        });
    }
}
