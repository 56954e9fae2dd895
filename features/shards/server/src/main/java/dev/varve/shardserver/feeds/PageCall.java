package dev.varve.shardserver.feeds;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Empty;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.RecordReader;
import dev.varve.service.feeds.Refusal;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Fetches one {@link LogPage} from any replica, and holds it until it is read. Thread-safe. */
final class PageCall implements AutoCloseable {

    /** The revisions of shards are microseconds. */
    private static final long BEHIND_MICROS = TimeUnit.SECONDS.toMicros(1);

    static final FeedRpc<Request, List<ByteBuffer>> PAGE =
            FeedRpc.ofPieces(MessageIds.FEED_PAGE, Codec.ofFields(Request::write, Request::read));

    /** A page is dropped after this time, since other readers may wait for its memory. Its reader then asks again. */
    private static final long KEPT_MILLIS = 2000;

    /** A page up to this size, such as that of an idle feed, is kept without reserved memory. */
    private static final int FREE_BYTES = 256;

    /** A page up to this size does not reach the allocator. */
    private static final int UNCOUNTED_BYTES = 16 << 10;

    /** The sender of a page holds its values, and then also the message. */
    private static final int SENDER_COPIES = 2;

    /** Asks for the records that follow a place. */
    record Request(Tenant tenant, long position, long part, int bytesMax, KeyRange keys, Interest interest) {

        private static BodyWriter write(BodyWriter out, Request request) {
            out.text(request.tenant.user()).i64(request.tenant.connection());
            LogPage.write(out.i64(request.position).i64(request.part).i32(request.bytesMax), request.keys);
            request.interest.write(out);
            return out;
        }

        private static Request read(BodyReader in) {
            Tenant tenant = new Tenant(in.text(), in.i64());
            return new Request(tenant, in.i64(), in.i64(), in.i32(), LogPage.readRange(in), Interest.read(in));
        }
    }

    final Request request;

    private final CompletableFuture<Empty> closed = new CompletableFuture<>();
    private volatile @Nullable LogPage page;
    private volatile boolean answered;
    private volatile @Nullable Refusal failure;

    /** Starts the call. {@code wake} runs when it has ended. */
    PageCall(ShardLogs logs, int shard, Request request, Runnable wake) {
        this.request = request;
        var _ = logs.start(request.tenant, request.bytesMax, () -> fetch(logs, shard, wake))
                .exceptionally(thrown -> {
                    failure = Refusal.of(thrown);
                    wake.run();
                    return Empty.EMPTY;
                });
    }

    private Empty fetch(ShardLogs logs, int shard, Runnable wake) {
        if (!closed.isDone()) {
            List<ByteBuffer> answer = logs.ask(PAGE, shard, request, request.bytesMax);
            int bytes = FeedRpc.sizeOf(answer);
            page = new LogPage(answer);
            answered = true;
            wake.run();
            if (bytes > FREE_BYTES) {
                keep(logs, bytes);
            }
        }
        return Empty.EMPTY;
    }

    /** A large page was charged before the call. The others are only counted, so small changes never wait. */
    private void keep(ShardLogs logs, int bytes) {
        try (Account memory = logs.node.allocator().open(Purpose.WORK)) {
            if (bytes > UNCOUNTED_BYTES && !ShardLogs.isLarge(request.bytesMax)) {
                memory.adopt(bytes);
            }
            var _ = logs.peers().in(KEPT_MILLIS).await(closed);
            page = null;
        }
    }

    /** Reads a page for a node. A replica that does not serve may be behind, and so sends no empty end. */
    static CompletableFuture<List<ByteBuffer>> answer(ShardLogs logs, ShardReplica replica, Request asked) {
        if (!ShardLogs.isOfUse(replica, asked.position)) {
            throw new Refusal();
        }
        return read(logs, replica, asked, task -> logs.later(task, logs.memoryWaitMillis(asked.bytesMax)));
    }

    /** @param afterWait runs a task when a large page has waited long enough for its memory */
    static CompletableFuture<List<ByteBuffer>> read(
            ShardLogs logs, Replica replica, Request asked, Executor afterWait) {
        Consumer<Consumer<List<ByteBuffer>>> read = page -> {
            try (LocalLog log = new LocalLog(
                    logs, replica, asked.keys, asked.position, asked.part, store -> readerOf(logs, store, asked))) {
                log.refresh();
                if (log.end() < 0) {
                    throw new Refusal();
                }
                page.accept(LogPage.encode(log, asked.interest, asked.bytesMax, logs::nanos));
            }
        };
        return ShardLogs.isLarge(asked.bytesMax)
                ? logs.onPool(asked.tenant, SENDER_COPIES * Allocator.sizeOf(asked.bytesMax), afterWait, read)
                : logs.onPool(asked.tenant, read);
    }

    /** The watches of other nodes share their pass of the log too, unless they keep up. */
    private static RecordReader readerOf(ShardLogs logs, Store store, Request asked) {
        boolean isBehind = store.revision() - asked.position > BEHIND_MICROS;
        return isBehind && asked.interest.kind() == Interest.Kind.CHANGES
                ? logs.node.excerpts().readerOf(store)
                : RecordReader.DIRECT;
    }

    boolean hasEnded() {
        return answered || failure != null;
    }

    /** Returns the page, or null if there is none yet, or none any more. */
    @Nullable
    LogPage page() {
        return page;
    }

    /** Returns why the call has ended without a page, or null. */
    @Nullable
    Refusal failure() {
        return failure;
    }

    @Override
    public void close() {
        closed.complete(Empty.EMPTY);
    }
}
