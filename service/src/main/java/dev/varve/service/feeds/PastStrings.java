package dev.varve.service.feeds;

import dev.varve.commands.collections.Head;
import dev.varve.commands.collections.KeyRows;
import dev.varve.commands.operations.ChunkedString;
import dev.varve.commands.sharing.Tenant;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Reads a chunked string as a write has left it, from any replica of the shard whose log has that write. The stores
 * keep such revisions only for seconds, so a reader that is behind must {@link #hold} its position. Thread-safe.
 */
public final class PastStrings {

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

    /**
     * The value of a key after a write.
     *
     * @param revision the revision of the write in that shard
     * @param key empty to learn only whether the revision is readable
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Wanted(int shard, long revision, byte[] key, int length) {}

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
    void serve(ShardHost host) {
        SLICE.serve(host, this::answer);
        HOLD.serve(host, (replica, position) -> {
            replica.store().reader().holdEdits(position);
            return CompletableFuture.completedFuture(Empty.EMPTY);
        });
    }

    /** Returns the value from the replica on this node, or null if there is none that has it. May wait for the disk. */
    public byte @Nullable [] readHere(Wanted wanted) {
        Replica replica = logs.replica(wanted.shard);
        try {
            return replica == null ? null : read(replica.store(), wanted.revision, wanted.key, 0, wanted.length);
        } catch (StoreException e) { // The store has noted any damage, and another replica may be sound.
            return null;
        }
    }

    private static byte @Nullable [] read(Store store, long revision, byte[] key, int offset, int length) {
        try (Snapshot past = store.reader().snapshotOfEdit(revision)) {
            if (past == null || key.length == 0) {
                return past == null ? null : new byte[0];
            }
            StoredKeys keys = StoredKeys.of(past);
            Stored stored = keys.key(key, -1, false);
            Head head = stored == null ? null : Head.of(stored);
            return head == null || !head.isChunked()
                    ? null
                    : new ChunkedString(KeyRows.reading(keys, key, head)).read(offset, length);
        }
    }

    /** Asks the replicas of a shard for the value. If none sends it, the future fails with a {@link Refusal}. */
    public CompletableFuture<byte[]> fetch(Tenant tenant, Wanted wanted) {
        return logs.start(tenant, Math.min(wanted.length, SLICE_BYTES), () -> {
            byte[] value = new byte[wanted.length];
            int offset = 0;
            do {
                int length = Math.min(SLICE_BYTES, value.length - offset);
                Slice slice = new Slice(tenant, wanted.revision, wanted.key, offset, length);
                System.arraycopy(SLICE.ask(logs, wanted.shard, slice, length), 0, value, offset, length);
                offset += length;
            } while (offset < value.length);
            return value;
        });
    }

    /** Returns whether a {@link #fetch} has failed because no replica has the value any more. */
    public static boolean isGone(Throwable failure) {
        return Refusal.of(failure).isCompacted;
    }

    private CompletableFuture<byte[]> answer(ShardReplica replica, Slice asked) {
        return logs.onPool(asked.tenant, out -> {
            Store store = replica.store();
            if (store.revision() < asked.revision) {
                throw new Refusal();
            }
            byte[] bytes = read(store, asked.revision, asked.key, asked.offset, asked.length);
            if (bytes == null) {
                throw new Refusal(asked.revision, true);
            }
            out.accept(bytes);
        });
    }

    /** Makes all replicas of a shard keep the edits after a position for some more seconds. Never blocks. */
    public void hold(int shard, long position) {
        if (!logs.isSharded()) {
            try {
                logs.served().replica().store().reader().holdEdits(position);
            } catch (StoreException e) {
                // The store is being replaced, which its readers notice.
            }
            return;
        }
        synchronized (this) {
            if (unsent.isEmpty()) {
                logs.later(this::sendHolds, HOLD_MILLIS);
            }
            unsent.merge(shard, position, Math::min);
        }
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
