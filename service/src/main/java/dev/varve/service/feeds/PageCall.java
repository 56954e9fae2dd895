package dev.varve.service.feeds;

import dev.varve.commands.sharing.Tenant;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Empty;
import dev.varve.storage.KeyRange;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Fetches one {@link LogPage} from any replica, and holds it until it is read. Thread-safe. */
final class PageCall implements AutoCloseable {

    static final FeedRpc<Request, byte[]> PAGE =
            FeedRpc.of(MessageIds.FEED_PAGE, Codec.ofFields(Request::write, Request::read), Codec.BYTES);

    /** A page is dropped after this time, since other readers may wait for its memory. Its reader then asks again. */
    private static final long KEPT_MILLIS = 2000;

    /** A page up to this size, such as that of an idle feed, is kept without reserved memory. */
    private static final int FREE_BYTES = 256;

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
            byte[] answer = PAGE.ask(logs, shard, request, request.bytesMax);
            page = new LogPage(answer);
            answered = true;
            wake.run();
            if (answer.length > FREE_BYTES) {
                var _ = logs.peers().in(KEPT_MILLIS).await(closed);
                page = null;
            }
        }
        return Empty.EMPTY;
    }

    /** Reads a page for a node. A replica that does not serve may be behind, and so sends no empty end. */
    static CompletableFuture<byte[]> answer(ShardLogs logs, ShardReplica replica, Request asked) {
        if (!ShardLogs.isOfUse(replica, asked.position)) {
            throw new Refusal();
        }
        return logs.onPool(asked.tenant, page -> {
            try (LocalLog log = new LocalLog(logs, replica, asked.keys, asked.position, asked.part)) {
                log.refresh();
                if (log.end() < 0 || !LogPage.send(logs, asked.tenant, log, asked.interest, asked.bytesMax, page)) {
                    throw new Refusal();
                }
            }
        });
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
