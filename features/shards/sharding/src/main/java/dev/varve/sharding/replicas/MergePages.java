package dev.varve.sharding.replicas;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.replication.transfer.ByteRate;
import dev.varve.replication.transport.Timers;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.leader.SourcePages;
import dev.varve.sharding.protocol.MergeHost;
import dev.varve.sharding.protocol.PageReply;
import dev.varve.sharding.protocol.PageRequest;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Carries the pages of merges: a replica answers as a source, and its leader fetches as a target. Thread-safe.
 *
 * <p>Pages share the {@code --catch-up-bytes-per-second} of the target's node, except while the source is frozen.
 */
final class MergePages implements MergeHost {

    /** A changed source answers {@code INVALID_ARGUMENT}. After any other failure the next replica is asked. */
    static final Rpc<PageRequest, PageReply.Page> PAGE = Rpc.of(
                    MessageIds.MERGE_PAGE,
                    Codec.of(PageRequest::encode, PageRequest::decode),
                    Codec.<PageReply.Page>largeOrFailure(
                            page -> List.of(page.head(), page.changes().frames(), page.tail()), PageReply.Page::decode))
            .repeatable()
            .retryingIf(failure -> !is(Kind.INVALID_ARGUMENT, failure));

    /** A replica waits so long for a revision. A follower learns of the prepared row just after the target. */
    private static final long REVISION_MILLIS = 200;

    /** The time for one replica, and while the source is frozen. */
    private static final long PAGE_MILLIS = 10_000;

    private static final long DRAIN_MILLIS = 400;
    private static final long ROUND_MILLIS = 3 * PAGE_MILLIS;
    private static final long LEVEL_MILLIS = 3000;

    /** A usual page has 1 MiB, and a merge has one page at a time. A larger record or value needs reserved memory. */
    private static final int FREE_BYTES = 2 << 20;

    /** A page is held as its value and its frames, then as its frames and the message or the write. */
    private static final int COPIES = 2;

    private final HostedReplica replica;
    private final Peers peers;
    private final Timers timers;
    private final Allocator allocator;
    private final ByteRate rate;
    private final SourcePages pages;

    /** The memory of the largest page that has needed some. Later pages get that much before they are asked for. */
    private final AtomicLong largestPageBytes = new AtomicLong();

    MergePages(HostedReplica replica, Peers peers, Timers timers, ByteRate rate) {
        this.timers = timers;
        this.allocator = replica.store().state().environment().allocator();
        this.replica = replica;
        this.peers = peers;
        this.rate = rate;
        this.pages = new SourcePages(replica.store(), ShardParts.view(replica), replica::usersRevision);
    }

    private static boolean is(Kind kind, RuntimeException failure) {
        return failure instanceof StoreException known && known.kind() == kind;
    }

    // ---- As a source ----

    CompletableFuture<PageReply.Page> answer(PageRequest request) {
        if (!replica.isServing()) {
            throw new StoreException(Kind.NO_LEADER, "a replica of shard " + replica.shard() + " does not serve");
        }
        CompletableFuture<Boolean> waited = new CompletableFuture<>();
        replica.awaitRevision(
                request.neededRevision(), peers.in(REVISION_MILLIS).nanos(), _ -> waited.complete(true));
        CompletableFuture<PageReply.Page> answer = new CompletableFuture<>();
        Account memory = allocator.open(Purpose.WORK);
        var _ = waited.thenCompose(_ -> peers.tasks().startOnDisk(() -> read(request, memory)))
                .whenComplete((page, failure) -> {
                    try (memory) { // The page is encoded within this block. The transport then charges the message.
                        var _ = failure == null ? answer.complete(page) : answer.completeExceptionally(failure);
                    }
                });
        return answer;
    }

    /** Waits in turn with the clients. A page can be read again, and its copies exceed the reserve of the node. */
    private void reserve(Account memory, int pageBytes) {
        if (pageBytes <= FREE_BYTES) {
            return;
        }
        long bytes = Math.min(COPIES * Allocator.sizeOf(pageBytes), allocator.clientBytes());
        if (bytes > memory.heldBytes() && !memory.awaitBlocking(bytes, peers.in(PAGE_MILLIS)::hasPassed)) {
            throw new StoreException(
                    Kind.OVERLOADED, "node '" + peers.node() + "' has no free memory for a large page");
        }
    }

    private PageReply.Page read(PageRequest request, Account memory) {
        String shard = "shard " + replica.shard();
        try {
            return switch (pages.read(request, replica.raft().epoch(), bytes -> reserve(memory, bytes))) {
                case PageReply.Page page -> page;
                case PageReply.Changed _ -> throw new StoreException(Kind.INVALID_ARGUMENT, shard + " has changed");
                case PageReply.Compacted _ -> throw new StoreException(Kind.COMPACTED, shard + " lacks the log");
                case PageReply.Unavailable lags -> throw new StoreException(Kind.NO_LEADER, lags.reason());
            };
        } catch (IOException e) {
            throw new StoreException(Kind.IO, "cannot read a page of " + shard + ": " + IoErrors.describe(e), e);
        } catch (IllegalStateException e) {
            throw new StoreException(Kind.CLOSED, "a replica of " + shard + " has been closed", e);
        }
    }

    // ---- As a target ----

    /** A large page counts as a message of another node until it is written. A merge has only one. */
    @Override
    public void fetch(PageRequest request, BiConsumer<PageReply, Runnable> reply) {
        Account received = allocator.open(Purpose.PEER);
        Account memory = allocator.open(Purpose.WORK);
        var _ = peers.tasks().start(() -> receive(request, received, memory)).whenComplete((answer, failure) -> {
            if (failure != null) {
                received.close();
            }
            // The callback takes the sequencer's lock, and may then read files.
            Runnable write = () -> {
                try (memory) {
                    reply.accept(failure == null ? answer : replyFor(failure), received::close);
                }
            };
            if (received.heldBytes() > 0) { // A replica that closes or stops leading calls nothing back.
                timers.schedule(memory::close, PAGE_MILLIS);
                timers.schedule(received::close, PAGE_MILLIS);
            }
            replica.transport().scheduleOnWorker(write, 0);
        });
    }

    private PageReply receive(PageRequest request, Account received, Account memory) {
        long expectedBytes = largestPageBytes.get();
        if (expectedBytes > 0 && !received.awaitBlocking(expectedBytes, peers.in(PAGE_MILLIS)::hasPassed)) {
            return new PageReply.Unavailable("large requests of other nodes hold the memory for a page");
        }
        PageReply answer = ask(request);
        int bytes = answer instanceof PageReply.Page page ? page.changes().frames().length : 0;
        received.settle(bytes > FREE_BYTES ? Allocator.sizeOf(bytes) : 0);
        largestPageBytes.accumulateAndGet(received.heldBytes(), Math::max);
        reserve(memory, bytes);
        return answer;
    }

    private PageReply ask(PageRequest request) {
        int source = request.plan().source().id();
        Peers.Answers<PageReply.Page> round = peers.inTurn(
                source, PAGE, request, peers.in(ROUND_MILLIS), request.least() == 0 ? PAGE_MILLIS : DRAIN_MILLIS);
        Collection<RuntimeException> failures = round.failures().values();
        if (!round.values().isEmpty()) {
            return round.values().firstEntry().getValue();
        } else if (failures.stream().anyMatch(failure -> is(Kind.COMPACTED, failure))) {
            return new PageReply.Compacted();
        }
        return failures.stream()
                .findFirst()
                .map(MergePages::replyFor)
                .orElse(new PageReply.Unavailable("no replica of shard " + source + " is known"));
    }

    private static PageReply replyFor(Throwable thrown) {
        StoreException failure = Tasks.reason(thrown);
        return failure.kind() == Kind.INVALID_ARGUMENT
                ? new PageReply.Changed()
                : new PageReply.Unavailable(String.valueOf(failure.getMessage()));
    }

    @Override
    public void reach(int level, long usersRevision, Consumer<@Nullable StoreException> callback) {
        if (replica.level() >= level) {
            reachUsers(usersRevision, callback);
            return;
        }
        replica.requireLevel(level, peers.in(LEVEL_MILLIS).nanos(), failure -> {
            if (failure == null) {
                reachUsers(usersRevision, callback);
            } else {
                callback.accept(failure);
            }
        });
    }

    private void reachUsers(long revision, Consumer<@Nullable StoreException> callback) {
        if (revision == 0 || replica.usersRevision() >= revision) {
            callback.accept(null);
        } else {
            ShardUsers.Request request = new ShardUsers.Request(revision, 0);
            var _ = peers.send(peers.node(), replica.shard(), ShardUsers.WRITE, request, Tenant.SYSTEM, peers.in(0))
                    .whenComplete((isWritten, failure) ->
                            callback.accept(failure == null && isWritten ? null : lacksUsers()));
        }
    }

    private StoreException lacksUsers() {
        return new StoreException(
                Kind.OVERLOADED, "shard " + replica.shard() + " waits for a change of users that its source has");
    }

    @Override
    public long pauseMillis(int pageBytes) {
        return TimeUnit.NANOSECONDS.toMillis(rate.reserve(pageBytes));
    }
}
