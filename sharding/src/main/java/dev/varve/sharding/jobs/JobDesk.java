package dev.varve.sharding.jobs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.CommandRights;
import dev.varve.commands.Consistency;
import dev.varve.commands.Sender;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.users.Users;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The part that every node has in jobs. It brings requests to the root's leader, answers that leader's questions and
 * orders, and gives each replica of the root its {@link ShardJobs}. Thread-safe.
 */
final class JobDesk {

    private static final long RETRY_MILLIS = 100;

    /** A refusal that may end by itself is tried again for so long, and for half the time of the request at most. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** An answer waits so long for this node to apply what the root has committed. */
    private static final long CATCH_UP_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private static final int NAME_CHARS_MAX = 64;

    private final ShardHost host;
    private final MapKeeper keeper;
    private final Environment environment;
    private final Ticker ticker;
    private final JobListener listener;
    private final Lookout lookout;
    private final NodeCalls calls;
    private final Survey survey;
    final Recovery recovery;
    private final Set<Awaited> awaited = ConcurrentHashMap.newKeySet();

    /** Belongs to the last replica of the root that has started. */
    private volatile @Nullable ShardJobs jobs;

    /** All callers share the last list while it is being made. */
    @GuardedBy("this")
    private @Nullable CompletableFuture<Picture> listing;

    private record Awaited(long job, CompletableFuture<Boolean> ended) {}

    JobDesk(
            ShardHost host,
            MapKeeper keeper,
            Environment environment,
            Executor blocking,
            String zone,
            JobListener listener) {
        this.host = host;
        this.keeper = keeper;
        this.environment = environment;
        this.ticker = environment.ticker();
        this.listener = listener;
        this.lookout = new Lookout(host.node(), listener);
        this.calls = new NodeCalls(host, blocking);
        this.survey = new Survey(host, keeper, calls, environment, zone, () -> jobs);
        this.recovery = new Recovery(host, keeper, environment, calls, survey, this);
    }

    void open() {
        OrderHandler orders = new OrderHandler(host, keeper, ticker);
        for (int message : List.of(MessageIds.SHARD_ORDER, MessageIds.SHARD_UNSPLIT)) {
            calls.handle(message, body -> orders.carryOut(Order.decode(host.node(), body)));
        }
        calls.handle(MessageIds.SHARD_JOB, body -> asked(Request.decode(body)));
        keeper.onChange(this::catalogueChanged);
        host.listen(new ShardHost.Listener() {
            @Override
            public void started(ShardReplica replica) {
                if (replica.shard() == Descriptor.ROOT) {
                    jobs = new ShardJobs(
                            host, replica, keeper, survey, calls, ticker, JobDesk.this::checkRights, listener, lookout);
                    catalogueChanged();
                }
            }

            @Override
            public void ended(ShardReplica replica) {
                ShardJobs present = jobs;
                if (replica.shard() == Descriptor.ROOT && present != null) {
                    present.stop();
                }
            }
        });
    }

    private void catalogueChanged() {
        ShardJobs present = jobs;
        if (present != null && keeper.catalogue().isEnabled()) {
            present.start();
        }
        awaited.forEach(this::look);
    }

    private CompletableFuture<byte[]> asked(Request request) {
        checkRights(request);
        return Objects.requireNonNull(jobs).request(request);
    }

    private void checkRights(Request request) {
        checkRights(request.sender());
    }

    void checkRights(Sender sender) {
        ShardReplica root = Survey.root(host);
        Users users = host.users();
        if (Request.isSystem(sender)) {
            return;
        } else if (users == null || sender.usersRevision() > root.store().revision()) {
            throw new StoreException(Kind.NO_LEADER, "the node does not know all users yet; nothing was changed");
        }
        StoreException refusal = CommandRights.administration(users.find(sender.user(), sender.secretId()));
        if (refusal != null) {
            throw refusal;
        }
    }

    // ---- Requests ----

    /** Sends a request to the root's leader, and repeats it as long as that may help. */
    CompletableFuture<byte[]> request(Wish wish, Sender sender, long deadlineNanos) {
        Attempts attempts = new Attempts(wish, sender, deadlineNanos);
        attempts.begin();
        return attempts.answer.thenCompose(answer -> caughtUp().thenApply(_ -> answer));
    }

    /** The attempts of one request, one after the other. */
    private final class Attempts {
        private final long id = environment.random().nextLong() | 1;
        private final CompletableFuture<byte[]> answer = new CompletableFuture<>();
        private final Wish wish;
        private final Sender sender;
        private final long deadlineNanos;
        private final long patientUntilNanos;

        /** The last failure with an unknown outcome, or null. */
        private volatile @Nullable StoreException unknown;

        Attempts(Wish wish, Sender sender, long deadlineNanos) {
            long now = ticker.nanos();
            this.wish = wish;
            this.sender = sender;
            this.deadlineNanos = deadlineNanos;
            this.patientUntilNanos = now + Math.min(PATIENCE_NANOS, (deadlineNanos - now) / 2);
        }

        void begin() {
            Request request = new Request(id, unknown != null, sender, wish);
            var _ = current(deadlineNanos)
                    .thenCompose(_ -> calls.blocking(() -> prepare(request)))
                    .thenCompose(_ -> send(request))
                    .whenComplete((bytes, failure) -> {
                        if (failure == null) {
                            answer.complete(bytes);
                        } else {
                            failed(NodeCalls.reason(failure));
                        }
                    });
        }

        /** Older nodes know no message of shards. So this node refuses what it can, and looks for older nodes. */
        private CompletableFuture<byte[]> prepare(Request request) {
            ShardReplica root = Survey.root(host);
            checkRights(request);
            checkSizes(wish, root.store().options().maxKeyBytes());
            if (!request.repeated()) {
                List<String> nodes = Objects.requireNonNull(
                                survey.own().replicas().get(Descriptor.ROOT))
                        .memberNodes();
                RequestCheck.checkBasics(wish, keeper.catalogue(), nodes);
            }
            return NodeCalls.ended(done -> host.members().checkLevel(ShardAdmin.LEVEL, done));
        }

        private CompletableFuture<byte[]> send(Request request) {
            String leader = Survey.root(host).leader();
            if (leader == null) {
                throw new StoreException(Kind.NO_LEADER, "no leader is known; nothing was changed");
            }
            return calls.call(leader, MessageIds.SHARD_JOB, request.encode(), Math.max(1, leftMillis(deadlineNanos)));
        }

        private void failed(StoreException failure) {
            if (failure.outcomeUnknown()) {
                unknown = new StoreException(
                        Kind.OUTCOME_UNKNOWN,
                        failure.getMessage() + ". 'varve shards list' shows whether the change was made",
                        failure);
            }
            boolean mayEnd = failure.kind() == Kind.NO_LEADER || failure.outcomeUnknown();
            boolean isBusy = failure.kind() == Kind.OVERLOADED;
            if (leftMillis(isBusy ? patientUntilNanos : deadlineNanos) > RETRY_MILLIS && (mayEnd || isBusy)) {
                CompletableFuture.delayedExecutor(RETRY_MILLIS, TimeUnit.MILLISECONDS, Runnable::run)
                        .execute(this::begin);
            } else {
                StoreException earlier = unknown;
                answer.completeExceptionally(earlier != null && (mayEnd || isBusy) ? earlier : failure);
            }
        }
    }

    private static void checkSizes(Wish wish, int keyBytesMax) {
        int keyBytes = switch (wish) {
            case Wish.Recover _ -> 0;
            case Wish.SplitAt split -> split.key().length;
            case Wish.Keep keep -> keep.prefix().length;
            case Wish.Balance _, Wish.Drain _ -> 0;
            case Wish.Cancel _ -> 0;
            case Wish.Enable _, Wish.Split _, Wish.Move _ -> 0;
        };
        Stream<@Nullable String> names = switch (wish) {
            case Wish.Move move -> Stream.of(move.from(), move.to());
            case Wish.Drain drain -> Stream.of(drain.node());
            default -> Stream.of();
        };
        if (wish instanceof Wish.Balance(BalancerChange change)) {
            change.check();
        } else if (keyBytes > keyBytesMax) {
            throw RequestCheck.invalid(
                    "the key has " + keyBytes + " bytes, and the limit is " + keyBytesMax, "Choose a shorter one");
        } else if (names.anyMatch(name -> name != null && (name.isEmpty() || name.length() > NAME_CHARS_MAX))) {
            throw RequestCheck.invalid(
                    "the name of a node has 1 to " + NAME_CHARS_MAX + " characters",
                    "'varve shards list' shows the nodes");
        }
    }

    private long leftMillis(long deadlineNanos) {
        return TimeUnit.NANOSECONDS.toMillis(deadlineNanos - ticker.nanos());
    }

    /** Waits until this node has applied all that the root has committed. */
    CompletableFuture<byte[]> current(long deadlineNanos) {
        return CompletableFuture.completedFuture(host)
                .thenApply(Survey::root)
                .thenCompose(root ->
                        NodeCalls.ended(done -> root.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, done)));
    }

    /** Like {@link #current}, but it waits only briefly, and does not fail. */
    private CompletableFuture<byte[]> caughtUp() {
        return current(ticker.nanos() + CATCH_UP_NANOS)
                .exceptionally(_ -> NodeCalls.NOTHING)
                .completeOnTimeout(NodeCalls.NOTHING, CATCH_UP_NANOS, TimeUnit.NANOSECONDS);
    }

    // ---- Questions ----

    /** See {@link ShardAdmin#await}. */
    CompletableFuture<Job> await(long number, long deadlineNanos) {
        Awaited wait = new Awaited(number, new CompletableFuture<>());
        awaited.add(wait);
        look(wait);
        return wait.ended
                .completeOnTimeout(false, Math.max(0, leftMillis(deadlineNanos)), TimeUnit.MILLISECONDS)
                .thenApply(_ -> {
                    awaited.remove(wait);
                    Job job = keeper.catalogue().job(number);
                    if (job == null) {
                        throw new StoreException(
                                Kind.INVALID_ARGUMENT,
                                "this node knows no job " + number + "; 'varve shards list' shows the last jobs");
                    }
                    return job;
                });
    }

    private void look(Awaited wait) {
        boolean isForgotten = wait.job < keeper.catalogue().nextJobNumber();
        Job job = keeper.catalogue().job(wait.job);
        if (job == null ? isForgotten : !job.isRunning()) {
            wait.ended.complete(true);
        }
    }

    /** See {@link ShardAdmin#list}. */
    CompletableFuture<ShardList> list() {
        if (!keeper.catalogue().isEnabled()) {
            return CompletableFuture.completedFuture(ShardList.EMPTY);
        }
        return caughtUp().thenCompose(_ -> picture()).thenApply(picture -> ShardList.of(keeper.catalogue(), picture));
    }

    private synchronized CompletableFuture<Picture> picture() {
        if (listing == null || listing.isDone()) {
            listing = calls.blocking(survey::take);
        }
        return listing;
    }
}
