package dev.varve.sharding.jobs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.GrowingPause;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Sender;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.CatalogueRows;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.io.OwnedThread;
import dev.varve.storage.io.Ticker;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the jobs while one replica of the root leads. In each round it takes a {@link Picture}, decides the waiting
 * requests, runs the balancer, and does the next {@link Action} for each shard.
 *
 * <p>One thread makes all changes of the catalogue. It waits for each write before it decides the next one, and a write
 * commits only in the term in which it was decided. So each decision has seen all earlier ones. The thread starts with
 * the first request or row, and does not wait for orders. Thread-safe.
 */
final class ShardJobs {

    private static final Logger logger = LoggerFactory.getLogger(ShardJobs.class);

    private static final int WAITING_REQUESTS_MAX = 64;
    private static final long ORDER_MILLIS = 10_000;

    /** The pause after a round. It doubles while nothing changes. */
    private static final long PAUSE_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(20);

    private static final long PAUSE_NANOS_BUSY = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long PAUSE_NANOS_IDLE = TimeUnit.SECONDS.toNanos(1);

    /** The pause between two attempts of a step. A split that fails has held up the writes of its shard for 2 s. */
    private static final long RETRY_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(50);

    private static final long RETRY_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);

    /** The target of a merge paces its own attempts, and the job only asks for its state. */
    private static final long POLL_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(500);

    private static final int WAIT_CHARS_MAX = 2000;

    private final ShardHost host;
    private final ShardReplica root;
    private final MapKeeper keeper;
    private final Survey survey;
    private final Ticker ticker;
    private final Consumer<Sender> rights;
    private final JobListener listener;
    private final Lookout lookout;
    private final OwnedThread thread = new OwnedThread("varve-shard-jobs", this::run);
    private final Map<Long, String> waits = new ConcurrentHashMap<>();

    /** Belongs to the present term; null while this replica does not lead. */
    private volatile @Nullable BalancerRun balancer;

    @GuardedBy("this")
    private final List<Asked> waiting = new ArrayList<>();

    @GuardedBy("this")
    private boolean started;

    // The following fields belong to the thread.
    private final Map<Integer, Work> work = new HashMap<>();
    private final Map<Integer, Work> repairs = new HashMap<>(); // Beside splits and merges.
    private final Retirements retirements = new Retirements();
    private long lookedNanos;
    private long term;
    private long pauseNanos;

    private record Asked(Request request, CompletableFuture<byte[]> answer) {}

    /** This leader's state for one step of a job, or of the upkeep of a shard. */
    private final class Work {
        private final int shard;
        private final @Nullable Job job;
        private final GrowingPause attempts;
        private final WritePatience patience = new WritePatience();
        private final List<Catalogue.Listed> rows;
        private @Nullable Sent sent;

        /** The orders of the last attempt, without their contents. Other ones need no pause. */
        private List<String> lastOrders = List.of();

        private long heardNanos = ticker.nanos();
        private long advancedNanos = heardNanos;
        private long fetchedBytes;

        /** False if the split of this job is unwritten, and no order for it is under way. Set when an order ends. */
        private volatile boolean mayBeWritten;

        /** @param last the work on the same shard before this one, in this term */
        Work(int shard, @Nullable Job job, @Nullable Work last) {
            this.shard = shard;
            this.job = job;
            this.rows = rows();
            boolean polls = job != null && job.kind() == Job.Kind.MERGE && job.isUnwritten();
            this.attempts = new GrowingPause(ticker, RETRY_NANOS_MIN, polls ? POLL_NANOS_MAX : RETRY_NANOS_MAX);
            Job before = last == null ? null : last.job;
            this.mayBeWritten = job != null
                    && !job.isPlanned()
                    && !(before != null && before.number() == job.number() && before.isPlanned());
        }

        /** Returns the rows that the answer to an order may write again. A repair can change those of a merge. */
        private List<Catalogue.Listed> rows() {
            List<Integer> ids = job == null || job.child() == 0
                    ? List.of(shard)
                    : job.kind() == Job.Kind.MERGE && job.step() == Job.Step.LINK
                            ? List.of(job.shard(), job.partner())
                            : List.of();
            return ids.stream()
                    .map(keeper.catalogue()::listed)
                    .filter(Objects::nonNull)
                    .toList();
        }

        /** What follows an earlier order of a merge would overwrite the wish to cancel it. */
        boolean isFor(@Nullable Job now) {
            if (!rows.equals(rows())) {
                return false; // What follows the last order would bring the former row back.
            } else if (job == null || now == null) {
                return job == null && now == null;
            }
            return now.number() == job.number()
                    && now.step() == job.step()
                    && (job.kind() != Job.Kind.MERGE || now.isCancelling() == job.isCancelling());
        }

        boolean isUnderWay() {
            return sent != null && !sent.next.isDone();
        }

        /** Returns for how long one of some shards has had a leader, and some voter that does not run. */
        Duration incomplete(List<Integer> shards, Picture picture) {
            long now = ticker.nanos();
            if (shards.stream().allMatch(id -> isCompleteOrLeaderless(id, picture))) {
                heardNanos = now;
            }
            return Duration.ofNanos(now - heardNanos);
        }

        private static boolean isCompleteOrLeaderless(int shard, Picture picture) {
            NodeReport.Replica leader = picture.leader(shard);
            return leader == null || leader.voters().stream().allMatch(voter -> picture.runs(shard, voter));
        }

        /** Returns for how long the copy of a merge has not changed. */
        Duration stalled(Job merge, Picture picture) {
            long now = ticker.nanos();
            if (picture.leader(merge.shard()) != null && picture.copiedBytes(merge) != fetchedBytes) {
                fetchedBytes = picture.copiedBytes(merge);
                advancedNanos = now;
            }
            return Duration.ofNanos(now - advancedNanos);
        }

        JobSteps.Target watch(Job move, Picture picture) {
            String to = move.to();
            if (to == null) {
                return JobSteps.Target.LIVELY;
            }
            long now = ticker.nanos();
            NodeReport.Replica replica = picture.replica(to, move.shard());
            heardNanos = picture.answers(to) ? now : heardNanos;
            if (replica != null && replica.report().fetchedBytes() != fetchedBytes) {
                fetchedBytes = replica.report().fetchedBytes();
                advancedNanos = now;
            }
            return new JobSteps.Target(Duration.ofNanos(now - heardNanos), Duration.ofNanos(now - advancedNanos));
        }
    }

    /** @param next gets the action that follows the orders, which is a wait if one of them has failed */
    private record Sent(CompletableFuture<Action> next) {}

    /** @param rights throws unless the sender of a request may administer the cluster */
    ShardJobs(
            ShardHost host,
            ShardReplica root,
            MapKeeper keeper,
            Survey survey,
            Ticker ticker,
            Consumer<Sender> rights,
            JobListener listener,
            Lookout lookout) {
        this.host = host;
        this.root = root;
        this.keeper = keeper;
        this.survey = survey;
        this.ticker = ticker;
        this.rights = rights;
        this.listener = listener;
        this.lookout = lookout;
        this.lookedNanos = ticker.nanos();
    }

    /** Starts the thread, unless it runs or has been stopped. */
    synchronized void start() {
        if (!started && !thread.isStopping()) {
            started = true;
            thread.start();
        }
    }

    /** Lets the thread end. It uses nothing that must stay open. */
    synchronized void stop() {
        thread.stop();
    }

    /** Returns what each running job waits for. */
    Map<Long, String> waits() {
        return Map.copyOf(waits);
    }

    BalancerReport balancerReport() {
        BalancerRun present = balancer;
        return present == null ? BalancerReport.NONE : present.report();
    }

    /** Takes a request. The answer has its job, or no bytes if it needs none. */
    CompletableFuture<byte[]> request(Request request) {
        Asked asked = new Asked(request, new CompletableFuture<>());
        enqueue(asked);
        return asked.answer;
    }

    private void enqueue(Asked asked) {
        StoreException refusal = null;
        synchronized (this) {
            if (thread.isStopping() || root.leadingTerm() == 0) {
                refusal = notLeading();
            } else if (waiting.size() >= WAITING_REQUESTS_MAX) {
                refusal = new StoreException(
                        Kind.OVERLOADED, "too many requests for shards wait; nothing was changed. Try again later");
            } else {
                waiting.add(asked);
                start();
                thread.wake();
            }
        }
        if (refusal != null) {
            asked.answer.completeExceptionally(refusal);
        }
    }

    private synchronized Queue<Asked> takeWaiting() {
        Queue<Asked> taken = new ArrayDeque<>(waiting);
        waiting.clear();
        return taken;
    }

    private static StoreException notLeading() {
        return new StoreException(Kind.NO_LEADER, "the node does not lead its cluster; nothing was changed");
    }

    // ---- The thread ----

    private void run() {
        while (!thread.isStopping()) {
            Queue<Asked> requests = takeWaiting(); // First, so that the picture is newer than they are.
            try {
                round(requests);
            } catch (RuntimeException e) {
                StoreException failure = Tasks.reason(e);
                logger.debug("a round of the jobs of shards has failed", failure);
                requests.forEach(asked -> asked.answer.completeExceptionally(failure));
                pauseNanos = Math.max(pauseNanos, PAUSE_NANOS_MIN);
            }
            thread.await(pauseNanos);
            long longest = keeper.catalogue().runningJobs().isEmpty() ? PAUSE_NANOS_IDLE : PAUSE_NANOS_BUSY;
            pauseNanos = Math.clamp(2 * pauseNanos, PAUSE_NANOS_MIN, longest);
        }
        takeWaiting().forEach(asked -> asked.answer.completeExceptionally(notLeading()));
    }

    private void round(Queue<Asked> requests) {
        long leading = root.level() < ClusterLevel.BASE ? 0 : root.leadingTerm();
        if (leading != term) {
            term = leading;
            work.clear();
            repairs.clear();
            waits.clear();
            balancer = term == 0 ? null : new BalancerRun(host, ticker, new ForBalancer());
        }
        if (term == 0) {
            requests.forEach(asked -> asked.answer.completeExceptionally(notLeading()));
            if (root.leader() == null || lookout.awaitsEnd()) {
                look(() -> survey.take(List.of()));
            } else {
                lookout.rest();
            }
        } else if (keeper.isUnreadable()) {
            throw new StoreException(
                    keeper.lastFailure(),
                    "the leader cannot read the catalogue of shards; nothing was changed. Let another node lead, with"
                            + " 'varve cluster transfer'");
        } else if (!requests.isEmpty() || keeper.catalogue().isEnabled()) {
            List<String> changing = Objects.requireNonNull(balancer).changingVotes();
            Picture picture = survey.take(changing);
            while (!requests.isEmpty()) {
                decide(requests.element(), picture);
                requests.remove();
            }
            look(() -> picture);
            continueRecoveries(picture);
            balance(picture, !changing.isEmpty());
            for (Job job : keeper.catalogue().runningJobs()) {
                if (job.child() != 0 || !Repairs.isReshaped(job.shard(), keeper.catalogue())) {
                    advance(job.shard(), picture);
                }
            }
            repairBesideJobs(picture);
            keepUp(picture);
        }
    }

    /** Looks for outages, at most once a second. No fault in that may hold up the jobs. */
    private void look(Supplier<Picture> picture) {
        if (keeper.catalogue().isEnabled() && ticker.nanos() - lookedNanos >= PAUSE_NANOS_IDLE) {
            lookedNanos = ticker.nanos();
            try {
                boolean caughtUp = host.hasTime(); // First, so that the picture has the present members.
                Picture taken = picture.get();
                lookout.look(keeper.catalogue(), taken, caughtUp, ticker.nanos());
            } catch (RuntimeException e) {
                logger.debug("cannot look for outages of shards", Tasks.reason(e));
            }
        }
    }

    /** No fault of the balancer may hold up the jobs. */
    private void balance(Picture picture, boolean changesVote) {
        try {
            Objects.requireNonNull(balancer).round(picture, changesVote);
        } catch (StoreException e) {
            throw e;
        } catch (RuntimeException e) {
            logger.warn("unexpected error in the balancer", e);
        }
    }

    private final class ForBalancer implements BalancerRun.Jobs {
        @Override
        public Catalogue catalogue() {
            return keeper.catalogue();
        }

        @Override
        public void write(List<Catalogue.Change> changes) {
            ShardJobs.this.write(changes);
        }

        @Override
        public CompletableFuture<byte[]> send(Order order) {
            CompletableFuture<byte[]> answer = ShardJobs.this.send(order);
            var _ = answer.whenComplete((_, _) -> thread.wake());
            return answer;
        }

        @Override
        public void giveWay(Set<Integer> retired) {
            List<Catalogue.Change> cancellations = retirements.giveWay(retired, keeper.catalogue());
            if (!cancellations.isEmpty()) {
                write(cancellations);
            }
        }
    }

    /** A failed order is sent again in the next round. */
    private void continueRecoveries(Picture picture) {
        for (Order order : RecoverySteps.orders(keeper.catalogue(), picture)) {
            var _ = send(order);
        }
        for (Order order : MergeRecovery.cancellations(keeper.catalogue(), picture)) {
            var _ = send(order);
        }
        MergeRecovery.finishes(keeper.catalogue(), picture).forEach(order -> finish(order, picture));
        if (Epochs.of(term) == 0) {
            return;
        }
        List<Catalogue.Change> merges = LostMerges.next(keeper.catalogue(), picture);
        if (merges.isEmpty()) {
            Job split = RecoverySteps.lostSplit(keeper.catalogue(), picture.nowMicros());
            Catalogue.Change lost = split != null ? split : RecoverySteps.lostChild(keeper.catalogue(), picture);
            if (lost != null) {
                write(List.of(lost));
            }
        } else {
            write(merges);
        }
    }

    private void finish(Order.FinishMerge order, Picture picture) {
        NodeReport.Replica merged = picture.leader(order.merged());
        var _ = order.revision() != 0 || merged == null
                ? send(order)
                : send(new Order.MergeRevision(merged.node(), order.merged()))
                        .thenCompose(answer -> send(new Order.FinishMerge(
                                order.node(), order.shard(), order.merged(), new BodyReader(answer).i64())));
    }

    // ---- Requests ----

    private void decide(Asked asked, Picture picture) {
        Request request = asked.request;
        Catalogue catalogue = keeper.catalogue();
        try {
            rights.accept(request.sender());
            Job earlier = catalogue.jobs().stream()
                    .filter(job -> job.request() == request.id())
                    .findFirst()
                    .orElse(null);
            RequestCheck check = new RequestCheck(request, catalogue, picture);
            if (earlier != null) {
                asked.answer.complete(answer(earlier));
            } else if (request.wish() instanceof Request.Wish.Split(int shard)) {
                askAgain(asked, send(check.chooseKey(shard)).thenApply(Request.Wish.SplitAt::new), "no key was chosen");
            } else if (request.wish() instanceof Request.Wish.Keep keep
                    && !KeepCheck.toJoin(keep, catalogue).isEmpty()) {
                CompletableFuture<Long> size = RangeSizes.measure(
                        host.peers(), KeepCheck.toJoin(keep, catalogue), KeyRange.prefix(keep.prefix()));
                askAgain(
                        asked,
                        size.thenApply(bytes -> new Request.Wish.Join(keep.prefix(), bytes)),
                        "the prefix was not measured");
            } else {
                List<Catalogue.Change> changes = check.changes();
                write(changes);
                asked.answer.complete(changes.getLast() instanceof Job job ? answer(job) : new byte[0]);
            }
        } catch (StoreException e) {
            asked.answer.completeExceptionally(e);
        }
    }

    /** The request then waits again, with the wish that has the answer of other nodes, and is checked again. */
    private void askAgain(Asked asked, CompletableFuture<Request.Wish> completed, String otherwise) {
        Request request = asked.request;
        CompletableFuture<byte[]> answer = asked.answer;
        var _ = completed.whenComplete((wish, failure) -> {
            if (failure == null) {
                enqueue(new Asked(new Request(request.id(), request.repeated(), request.sender(), wish), answer));
                return;
            }
            StoreException reason = Tasks.reason(failure);
            answer.completeExceptionally(
                    reason.outcomeUnknown()
                            ? new StoreException(Kind.NO_LEADER, otherwise + ": " + reason.getMessage(), reason)
                            : reason);
        });
    }

    private static byte[] answer(Job job) {
        return CatalogueRows.write(new BodyWriter(128), job).bytes();
    }

    // ---- Actions ----

    /** A shard has one action in flight. So a job does not overtake the upkeep before it, or its own last step. */
    private void advance(int shard, Picture picture) {
        Catalogue catalogue = keeper.catalogue();
        Job job = catalogue.jobOf(shard);
        Work ofPartner = job == null || job.partner() == 0 ? null : work.get(job.partner());
        boolean followsRepair = !Repairs.isReshaped(shard, catalogue) || Repairs.mustWait(shard, catalogue);
        if (isUnderWay(work.get(shard)) || isUnderWay(ofPartner) || (followsRepair && isUnderWay(repairs.get(shard)))) {
            return;
        } else if (job != null && ofPartner != null) { // What was to follow its last order is out of date.
            work.remove(job.partner());
        }
        act(work, shard, job, picture);
    }

    /** Advances the move or the upkeep of each shard of a split or merge. */
    private void repairBesideJobs(Picture picture) {
        repairs.values().removeIf(last -> !last.isUnderWay() && !Repairs.isReshaped(last.shard, keeper.catalogue()));
        for (int shard : keeper.catalogue().shards()) {
            Work before = work.get(shard);
            boolean followsUpkeep = before != null && before.job == null && before.isUnderWay();
            if (Repairs.isReshaped(shard, keeper.catalogue()) && !followsUpkeep && !isUnderWay(repairs.get(shard))) {
                act(repairs, shard, keeper.catalogue().moveOf(shard), picture);
            }
        }
    }

    private static boolean isUnderWay(@Nullable Work work) {
        return work != null && work.isUnderWay();
    }

    /** Does the next action of a job, or else of the upkeep. The last one has ended. */
    private void act(Map<Integer, Work> states, int shard, @Nullable Job job, Picture picture) {
        Catalogue catalogue = keeper.catalogue();
        Work last = states.get(shard);
        Work now = last != null && last.isFor(job) ? last : new Work(shard, job, last);
        states.put(shard, now);
        if (picture.leader(shard) == null) {
            now.patience.reset();
        }
        Sent sent = now.sent;
        if (sent != null) {
            now.sent = null;
            Action next = now.patience.after(job, sent.next.join(), ticker.nanos());
            perform(now, Coverage.guard(next, catalogue, picture));
            return;
        }
        Action action = job == null ? upkeep(shard, catalogue, picture) : next(job, now, picture);
        if (action == null) {
            states.remove(shard);
        } else if (orders(action).isEmpty() || isDue(now, orders(action))) {
            perform(now, Coverage.guard(action, catalogue, picture));
        }
    }

    /** Advances each shard without a job, and each gone or undone shard of which a node still has a replica. */
    private void keepUp(Picture picture) {
        Set<Integer> shards = new LinkedHashSet<>(keeper.catalogue().shards());
        picture.groups().stream()
                .filter(shard -> isOver(shard, keeper.catalogue(), picture))
                .forEach(shards::add);
        for (int shard : shards) {
            if (keeper.catalogue().jobOf(shard) == null) {
                advance(shard, picture);
            }
        }
        Catalogue catalogue = keeper.catalogue();
        for (int shard : List.copyOf(work.keySet())) {
            if (isOver(shard, catalogue, picture) && catalogue.jobOf(shard) == null) {
                waits.remove(Retirements.waitKey(shard));
                if (!shards.contains(shard)) {
                    work.remove(shard);
                }
            }
        }
    }

    private static boolean isOver(int shard, Catalogue catalogue, Picture picture) {
        return catalogue.isGone(shard) || RecoverySteps.isUndone(shard, catalogue, picture);
    }

    private @Nullable Action upkeep(int shard, Catalogue catalogue, Picture picture) {
        if (isOver(shard, catalogue, picture)) {
            return Retirements.delete(shard, picture);
        }
        Action action = Upkeep.next(shard, catalogue, picture);
        Catalogue.Listed row = catalogue.listed(shard);
        return action == null && row != null && row.isRetired() && catalogue.jobOf(shard) == null
                ? retirements.next(row, catalogue, picture)
                : action;
    }

    private Action next(Job job, Work work, Picture picture) {
        Catalogue catalogue = keeper.catalogue();
        if (job.kind() == Job.Kind.MERGE) {
            Duration incomplete = work.incomplete(List.of(job.shard(), job.partner()), picture);
            return MergeSteps.next(job, catalogue, picture, incomplete, work.stalled(job, picture));
        } else if (job.isUnwrittenSplit()) {
            Action cancellation = SplitCancellation.next(
                    job, catalogue, picture, work.incomplete(List.of(job.shard()), picture), work.mayBeWritten);
            if (cancellation != null) {
                return cancellation;
            }
        }
        return JobSteps.next(job, catalogue, picture, work.watch(job, picture));
    }

    private static List<Order> orders(Action action) {
        return switch (action) {
            case Action.Send send -> send.orders();
            case Action.Ask ask -> List.of(ask.order());
            case Action.Wait _, Action.Write _ -> List.of();
        };
    }

    private static boolean isDue(Work work, List<Order> next) {
        List<String> orders = next.stream()
                .map(order -> order.getClass().getSimpleName() + " " + order.node())
                .toList();
        if (!orders.equals(work.lastOrders)) {
            work.lastOrders = orders;
            work.attempts.reset();
        }
        return work.attempts.tryBegin();
    }

    private void perform(Work work, Action action) {
        switch (action) {
            case Action.Wait(String why) -> {
                String words = why.substring(0, Math.min(why.length(), WAIT_CHARS_MAX));
                if (work.job != null) {
                    waits.put(work.job.number(), words);
                } else if (keeper.catalogue().isRetired(work.shard)) {
                    waits.put(Retirements.waitKey(work.shard), words);
                }
            }
            case Action.Write(List<Catalogue.Change> changes) -> write(changes);
            case Action.Ask ask -> await(work, send(ask.order()).thenApply(ask.then()));
            case Action.Send send -> {
                CompletableFuture<?> ended = CompletableFuture.allOf(
                                send.orders().stream().map(this::send).toArray(CompletableFuture<?>[]::new))
                        .whenComplete((_, cause) -> {
                            StoreException reason = cause == null ? null : Tasks.reason(cause);
                            if (send.orders().stream().anyMatch(Order.Split.class::isInstance) && !isRefusal(reason)) {
                                work.mayBeWritten = true;
                            }
                        });
                await(work, send.mayFail() ? ended.handle((_, _) -> send.then()) : ended.thenApply(_ -> send.then()));
            }
        }
    }

    private void await(Work work, CompletableFuture<Action> then) {
        CompletableFuture<Action> next = then.exceptionally(cause -> {
            String failure = String.valueOf(Tasks.reason(cause).getMessage());
            logger.debug("an order for a shard has failed, and is sent again: {}", failure);
            return new Action.Wait(failure);
        });
        work.sent = new Sent(next);
        var _ = next.thenRun(thread::wake);
    }

    /** Returns whether an order was not sent, or has ended without an effect. */
    private static boolean isRefusal(@Nullable StoreException failure) {
        return failure != null && (failure.kind() == Kind.OVERLOADED || failure.kind() == Kind.NO_LEADER);
    }

    private CompletableFuture<byte[]> send(Order order) {
        Peers peers = host.peers();
        Deadline deadline = peers.in(ORDER_MILLIS);
        return peers.tasks().start(() -> peers.call(order.node(), NodeHost.NODE, order.message(), order, deadline));
    }

    /** Returns when the catalogue has the changes. A write with an unknown outcome has ended the term. */
    private void write(List<Catalogue.Change> changes) {
        Catalogue catalogue = keeper.catalogue();
        List<Catalogue.Change> rows = catalogue.forgettingOldJobs(catalogue.keepingGone(changes));
        if (rows.isEmpty()) {
            return;
        }
        Tasks.await(done -> root.writeRows(term, frames -> CatalogueRows.addTo(frames, rows), done));
        pauseNanos = 0;
        for (Catalogue.Change change : changes) {
            if (change instanceof Job job) {
                written(job);
            } else if (change instanceof Catalogue.Unlisted(int shard)) {
                logger.info("shard {} is gone; its replicas are deleted", shard);
            }
        }
        if (keeper.isUnreadable()) { // No further decision may rest on the old catalogue.
            term = 0;
        }
    }

    private void written(Job job) {
        waits.remove(job.number());
        logger.info(
                "job {} ({}): {}{}",
                job.number(),
                job.describe()
                        + (job.rule().isEmpty() ? "" : ", by the rule '" + job.rule() + "'")
                        + (job.reason().isEmpty() ? "" : ": " + job.reason()),
                job.step().name().toLowerCase(Locale.ROOT),
                job.note().isEmpty() ? "" : (job.isRunning() ? ", cancelling" : ",") + " because " + job.note());
        if (!job.isRunning()) {
            listener.ended(job);
        }
    }
}
