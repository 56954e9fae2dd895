package dev.varve.service.feeds;

import dev.varve.commands.sharing.Tenant;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.ShardReplica;
import dev.varve.storage.KeyRange;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Fetches one {@link LogPage} from another node, and holds it until it is read. Thread-safe. */
final class PageCall implements AutoCloseable {

    /** A page is dropped after this time, since other readers may wait for its memory. Its reader then asks again. */
    private static final long KEPT_MILLIS = 2000;

    /** The reader's interest when it asked. */
    final Interest interest;

    private final AtomicReference<@Nullable Runnable> release = new AtomicReference<>();
    private volatile @Nullable LogPage page;
    private volatile ReplicaCalls.@Nullable Result failure;
    private volatile boolean ended;
    private volatile boolean closed;

    /** Asks for the records that follow the place of a feed. {@code wake} runs when the call has ended. */
    PageCall(ShardLogs logs, Tenant tenant, ShardFeed feed, Interest interest, int bytesMax, Runnable wake) {
        this.interest = interest;
        BodyWriter out = new BodyWriter(256).text(tenant.user()).i64(tenant.connection());
        LogPage.write(out.i64(feed.position()).i64(feed.part()).i32(bytesMax), feed.keys());
        interest.write(out);
        byte[] question = out.bytes();
        int shard = feed.shard();
        logs.calls().reserve(tenant, bytesMax, memory -> {
            if (closed) {
                memory.run();
                return;
            }
            logs.calls().askOthers(shard, ReplicaCalls.PAGE, question, bytesMax, result -> {
                release.set(memory);
                take(result, logs);
                wake.run();
            });
        });
    }

    private void take(ReplicaCalls.Result result, ShardLogs logs) {
        byte[] answer = result.answer();
        if (answer == null) {
            failure = result;
        } else {
            page = new LogPage(answer);
            logs.later(this::close, KEPT_MILLIS);
        }
        ended = true;
        if (answer == null || closed) {
            close();
        }
    }

    /** Answers the question of another node. A replica that does not serve may be behind, and so sends no empty end. */
    static void answer(ShardLogs logs, ShardReplica replica, BodyReader in, ReplicaCalls.Reply reply) {
        Tenant tenant = new Tenant(in.text(), in.i64());
        long position = in.i64();
        long part = in.i64();
        int bytesMax = in.i32();
        KeyRange keys = LogPage.readRange(in);
        Interest interest = Interest.read(in);
        Runnable read = () -> {
            try (LocalLog log = new LocalLog(logs, replica, keys, position, part)) {
                log.refresh();
                if (log.end() < 0 || !LogPage.send(logs, tenant, log, interest, bytesMax, reply::answer)) {
                    reply.refuse();
                }
            }
        };
        if (!ShardLogs.isOfUse(replica, position) || !logs.pool().begin(tenant, () -> reply.guard(read))) {
            reply.refuse();
        }
    }

    boolean hasEnded() {
        return ended;
    }

    /** Returns the page, or null if there is none yet, or none any more. */
    @Nullable
    LogPage page() {
        return page;
    }

    /** Returns why the call has ended without a page, or null. */
    ReplicaCalls.@Nullable Result failure() {
        return failure;
    }

    @Override
    public void close() {
        closed = true;
        page = null;
        Runnable memory = release.getAndSet(null);
        if (memory != null) {
            memory.run();
        }
    }
}
