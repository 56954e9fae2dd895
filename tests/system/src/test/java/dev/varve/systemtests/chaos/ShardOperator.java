package dev.varve.systemtests.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import dev.varve.sharding.catalogue.Job.Step;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Enables shards, splits them inside the keys of the clients, merges them and splits them again, moves their replicas,
 * starts the balancer and drains nodes, all by the routes of an operator. It runs on one thread; any thread may ask it.
 */
final class ShardOperator implements Runnable {

    /** The first splits. All groups of keys, lists, accounts and seats then span shards. */
    static final List<String> BOUNDARIES =
            List.of(Keyspace.middle(0), Accounts.balance(4), Keyspace.middle(1), Seats.BOUNDARY);

    /** Each idle replica costs processor time. So a few splits are spread over the run. */
    private static final int SPLITS_MAX = 6;

    /** With the retired ones. Three nodes must have room for all replicas. */
    private static final int SHARDS_MAX = 10;

    /** Retired shards wait for backups and the archive. No merge begins while there are more of them. */
    private static final int RETIRED_MAX = 2;

    private static final long MERGE_NANOS = TimeUnit.SECONDS.toNanos(15);

    /** So short that the balancer replaces a node during its restart, and soon undoes what the operator has done. */
    private static final String WAITS = "replace_after=5&rest=4";

    /** The size limit is small now and then, until it has split a shard. For good, it would stop the rule spread. */
    private static final long SMALL_SHARD_BYTES = 1 << 20;

    private static final long LARGE_SHARD_BYTES = 1 << 30;
    private static final long SMALL_SECONDS = 30;

    /** The longest pause between drains, and the longest time of one that is stopped early. */
    private static final long DRAIN_NANOS_MAX = TimeUnit.SECONDS.toNanos(40);

    /** A move can end a backup's hold. The operator pauses for so long, so that a slow machine completes backups. */
    private static final long CALM_SECONDS = 150;

    private static final long SPLIT_NANOS_MIN = TimeUnit.SECONDS.toNanos(8);
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final int JOBS_MAX = 2;
    private static final Set<Integer> ANSWERS =
            Set.of(200, 204, 400, 503, 504, 507, StoreClient.Response.UNSENT, StoreClient.Response.LOST);

    private final Chaos chaos;
    private final List<String> urls;
    private final RandomGenerator random;
    private final long splitNanos;
    private final AtomicInteger turn = new AtomicInteger();
    private final Map<Long, ShardJob> ended = new ConcurrentHashMap<>();
    private final AtomicInteger drains = new AtomicInteger();
    private final AtomicInteger stoppedDrains = new AtomicInteger();
    private volatile @Nullable ShardStatus last;
    private volatile NavigableSet<String> boundaries = new TreeSet<>();

    /** Whether all {@link #BOUNDARIES} have existed once. */
    private volatile boolean isFounded;

    /** The address of a node that sleeps, or null. */
    private volatile @Nullable String avoided;

    /** Whether a fault waits for a job. */
    private volatile boolean hurried;

    /** From then on a fault gets a split. If none waits, the split begins a while later. */
    private volatile long nextSplitNanos;

    /** The same for a merge. */
    private volatile long nextMergeNanos;

    private long nextDrainNanos;

    /** When the present drain is stopped, even if its node is not empty. */
    private long drainStopNanos = Long.MAX_VALUE;

    /** The node of the last drain, until that is counted. */
    private @Nullable String uncounted;

    ShardOperator(Chaos chaos, List<String> urls, Duration length, RandomGenerator random) {
        this.chaos = chaos;
        this.urls = urls;
        this.random = random;
        this.splitNanos = Math.max(SPLIT_NANOS_MIN, length.toNanos() / SPLITS_MAX);
    }

    @Override
    public void run() {
        try {
            while (!chaos.stopped()) {
                ShardStatus status = status();
                if (status != null) {
                    act(status);
                }
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        } catch (InterruptedException | RuntimeException e) {
            chaos.violation(Check.HARNESS, "the operator failed: " + e);
        }
    }

    private void act(ShardStatus status) throws InterruptedException {
        List<String> missing = missing();
        if (status.replicas() == 0) {
            ask("POST", "/v1/shards/enable?replicas=3&confirm=true&paused=true");
        } else if (status.shards().isEmpty() || !isFounded) {
            if (running(status).isEmpty() && !missing.isEmpty()) {
                splitAt(missing.getFirst());
            }
        } else {
            setBalancer(status);
            drain(status);
            if (running(status).stream().filter(job -> job.rule() == null).count() < JOBS_MAX) {
                beginJob(status, missing);
            }
        }
    }

    /** Returns the first boundaries that do not exist yet, or that a merge has removed. */
    private List<String> missing() {
        return BOUNDARIES.stream().filter(key -> !boundaries.contains(key)).toList();
    }

    private static Stream<ShardStatus.Shard> withRetired(ShardStatus status) {
        return Stream.concat(status.shards().stream(), status.retired().stream().map(ShardStatus.Retired::shard));
    }

    /** Returns true in a third of a long run. The faults and the balancer go on. */
    private boolean isCalm() {
        return drains.get() > 2
                && avoided == null
                && TimeUnit.NANOSECONDS.toSeconds(chaos.recorder().nanos()) / CALM_SECONDS % 3 == 2;
    }

    private void setBalancer(ShardStatus status) throws InterruptedException {
        boolean small = TimeUnit.NANOSECONDS.toSeconds(chaos.recorder().nanos()) / SMALL_SECONDS % 3 == 2
                && merges() > 0 // The small limit refuses merges.
                && withRetired(status).count() < SHARDS_MAX
                && done(job -> job.kind().equals("split") && job.rule() != null) == 0;
        long bytes = small ? SMALL_SHARD_BYTES : LARGE_SHARD_BYTES;
        ShardStatus.Balancer balancer = status.balancer();
        if (balancer == null || balancer.paused() || balancer.maxShardBytes() != bytes) {
            ask("POST", "/v1/shards/balancer?paused=false&" + WAITS + "&max_shard_bytes=" + bytes);
        }
    }

    /** Drains one node after the other. Each drain but the first may be stopped early. */
    private void drain(ShardStatus status) throws InterruptedException {
        long now = chaos.recorder().nanos();
        ShardStatus.Node drained = drained(status);
        if (drained != null) {
            stopDrain(drained, now > drainStopNanos);
            nextDrainNanos = now + random.nextLong(DRAIN_NANOS_MAX / 2, DRAIN_NANOS_MAX);
        } else if (now > nextDrainNanos && !isCalm()) {
            uncounted = any(status.nodes().stream()
                            .filter(node -> !isEmpty(node))
                            .toList())
                    .name();
            boolean early = drains.get() > 0 && random.nextInt(4) == 0;
            drainStopNanos = early ? now + random.nextLong(DRAIN_NANOS_MAX / 4) : Long.MAX_VALUE;
            nextDrainNanos = now + SPLIT_NANOS_MIN; // The next node that is asked may not know of this drain yet.
            ask("PUT", "/v1/shards/drained?id=" + uncounted);
        }
    }

    private static ShardStatus.@Nullable Node drained(ShardStatus status) {
        return status.nodes().stream()
                .filter(ShardStatus.Node::draining)
                .findFirst()
                .orElse(null);
    }

    private static boolean isEmpty(ShardStatus.Node node) {
        return node.replicas() == 0 && !node.votes();
    }

    private void stopDrain(ShardStatus.Node node, boolean early) throws InterruptedException {
        if (isEmpty(node) || early) {
            if (node.name().equals(uncounted)) {
                (isEmpty(node) ? drains : stoppedDrains).incrementAndGet();
                uncounted = null;
            }
            ask("DELETE", "/v1/shards/drained?id=" + node.name());
        }
    }

    /** Stops a drain whose node is empty. Returns whether there is none. The thread of the operator must have ended. */
    boolean endDrains() throws InterruptedException {
        ShardStatus status = status();
        ShardStatus.Node drained = status == null ? null : drained(status);
        if (drained != null) {
            stopDrain(drained, false);
        }
        return status != null && hasAllNodes(status) && drained == null;
    }

    /** Returns whether the balancer has been paused now. */
    boolean pauseBalancer() throws InterruptedException {
        return ask("POST", "/v1/shards/balancer?paused=true");
    }

    /** Begins a job soon, and returns its steps. Returns none while the operator pauses. */
    List<Step> hurry() {
        ShardStatus status = last;
        if (status == null || status.replicas() == 0) {
            return List.of(Step.FLUSH, Step.WRITE, Step.LINK, Step.MEMBERS, Step.TRIM);
        } else if (isCalm()) {
            return List.of();
        }
        hurried = true;
        if (missing().isEmpty() && isMergeDue(status)) {
            return List.of(Step.COPY, Step.FLUSH, Step.WRITE, Step.LINK, Step.TRIM);
        }
        return !missing().isEmpty() || isSplitDue(status)
                ? List.of(Step.FLUSH, Step.WRITE, Step.LINK, Step.TRIM)
                : List.of(Step.FETCH, Step.SWAP);
    }

    private boolean isMergeDue(ShardStatus status) {
        boolean waitsForFault = !hurried && merges() > 0 && avoided == null;
        return chaos.recorder().nanos() > nextMergeNanos + (waitsForFault ? MERGE_NANOS / 2 : 0)
                && status.retired().size() <= RETIRED_MAX
                && running(status).stream().noneMatch(job -> job.kind().equals("merge"));
    }

    private boolean isSplitDue(ShardStatus status) {
        boolean waitsForFault = !hurried && doneByHand("split") > BOUNDARIES.size();
        return doneByHand("move") > 0
                && chaos.recorder().nanos() > nextSplitNanos + (waitsForFault ? splitNanos / 2 : 0)
                && withRetired(status).count() < SHARDS_MAX - RETIRED_MAX;
    }

    private void beginJob(ShardStatus status, List<String> missing) throws InterruptedException {
        if (!missing.isEmpty()) { // The clients cannot span shards without it, so this does not pause.
            splitAt(missing.getFirst());
        } else if (!isCalm()) {
            beginAnyJob(status);
        }
    }

    private void beginAnyJob(ShardStatus status) throws InterruptedException {
        if (isMergeDue(status) && merge(status)) {
            nextMergeNanos = chaos.recorder().nanos() + (merges() > 0 ? MERGE_NANOS : 0);
            hurried = false;
        } else if (isSplitDue(status) && split(status)) {
            nextSplitNanos = chaos.recorder().nanos() + splitNanos;
            hurried = false;
        } else if (hurried || doneByHand("move") == 0 || random.nextInt(10) == 0) {
            if (move(any(status.shards()), status) && !isSplitDue(status)) {
                hurried = false;
            }
        }
    }

    /** Removes any boundary between two shards without a job. One of the first boundaries is made again at once. */
    private boolean merge(ShardStatus status) throws InterruptedException {
        List<Integer> ids = status.shards().stream().map(ShardStatus.Shard::id).toList();
        List<List<Integer>> pairs = IntStream.range(1, ids.size())
                .mapToObj(upper -> ids.subList(upper - 1, upper + 1))
                .filter(pair ->
                        running(status).stream().noneMatch(job -> pair.stream().anyMatch(job::concerns)))
                .toList();
        if (pairs.isEmpty()) {
            return false;
        }
        List<Integer> pair = any(pairs);
        return ask("POST", "/v1/shards/merge?shard=" + pair.getFirst() + "&with=" + pair.getLast());
    }

    private boolean split(ShardStatus status) throws InterruptedException {
        return switch (random.nextInt(5)) {
            case 0 ->
                ask("POST", "/v1/shards/split?shard=" + any(status.shards()).id());
            case 1 -> splitAt(Accounts.balance(random.nextInt(Accounts.COUNT)) + (random.nextBoolean() ? "" : "/"));
            default -> splitAt(chaos.keyspace().anyKey(random));
        };
    }

    private boolean splitAt(String key) throws InterruptedException {
        return ask("POST", "/v1/shards/split?key=" + URLEncoder.encode(key, UTF_8));
    }

    /** Half of the moves take the leader away. Some only add a replica, and the balancer or a move removes one. */
    private boolean move(ShardStatus.Shard shard, ShardStatus status) throws InterruptedException {
        List<String> free = status.nodes().stream()
                .map(ShardStatus.Node::name)
                .filter(node -> shard.on(node) == null)
                .toList();
        String leader = shard.leader();
        String from = "&from="
                + (leader != null && random.nextBoolean()
                        ? leader
                        : any(shard.replicas()).node());
        String target = "/v1/shards/move?shard=" + shard.id();
        if (shard.replicas().size() > status.replicas() || free.isEmpty()) {
            return ask("POST", target + from);
        }
        return ask("POST", target + (random.nextInt(4) == 0 ? "" : from) + "&to=" + any(free));
    }

    private <T> T any(List<T> some) {
        return some.get(random.nextInt(some.size()));
    }

    /** Returns whether a request has succeeded. A refusal is no violation: a job may run, or a node be drained. */
    private boolean ask(String method, String target) throws InterruptedException {
        long begin = chaos.recorder().nanos();
        StoreClient.Response response = chaos.http().exchange(nextUrl(), method, target, null, null);
        String request = method + " " + target;
        boolean succeeded = response.status() / 100 == 2;
        if (!ANSWERS.contains(response.status()) && !chaos.http().tellsOfDamage(response.body())) {
            chaos.violation(Check.ANSWERS, request + " was answered with " + response);
        } else if (succeeded) {
            chaos.timeline().fault("job", request, begin, chaos.recorder().nanos());
        } else {
            chaos.timeline().note(request + " " + response);
        }
        return succeeded;
    }

    private String nextUrl() {
        String url = urls.get(turn.getAndIncrement() % urls.size());
        return url.equals(avoided) ? nextUrl() : url;
    }

    /** Sets the node that is not asked, since it sleeps. Merges do not pause meanwhile. Null ends that. */
    void avoid(@Nullable String url) {
        avoided = url;
    }

    /** Asks the next node. Returns null if it does not answer. */
    @Nullable
    ShardStatus status() throws InterruptedException {
        StoreClient.Response response = chaos.http().exchange(nextUrl(), "GET", "/v1/shards", null, null);
        if (response.status() != 200) {
            return null;
        }
        ShardStatus status = ShardStatus.parse(response.body());
        boundaries = status.shards().stream()
                .flatMap(shard -> Stream.ofNullable(shard.start()))
                .map(ShownKey::toString)
                .collect(Collectors.toCollection(TreeSet::new));
        if (missing().isEmpty()) {
            isFounded = true;
        }
        last = status;
        status.jobs().stream().filter(job -> !job.isRunning()).forEach(job -> ended.put(job.number(), job));
        return status;
    }

    private static List<ShardJob> running(ShardStatus status) {
        return status.jobs().stream().filter(ShardJob::isRunning).toList();
    }

    /** Returns whether the root and each shard survive the loss of any disk now. Moves may run. */
    boolean isWhole() throws InterruptedException {
        ShardStatus status = status();
        return status != null
                && hasAllNodes(status)
                && status.nodes().stream().allMatch(node -> node.answers() && (node.votes() || node.draining()))
                && running(status).stream().allMatch(job -> job.kind().equals("move"))
                && withRetired(status).allMatch(shard -> shard.isWhole() && serving(shard) >= status.replicas());
    }

    /** Returns whether every job has ended, and each replica that exists is a member and up to date. */
    boolean isAtRest() throws InterruptedException {
        ShardStatus status = status();
        return status != null
                && running(status).isEmpty()
                && withRetired(status)
                        .allMatch(shard -> shard.isWhole()
                                && serving(shard) >= status.replicas()
                                && serving(shard) == shard.replicas().size());
    }

    /** A node leaves the root for a moment to get or lose its vote. Without shards, the status names no node. */
    private boolean hasAllNodes(ShardStatus status) {
        return status.replicas() == 0 || status.nodes().size() == urls.size();
    }

    private static long serving(ShardStatus.Shard shard) {
        return shard.replicas().stream().filter(ShardStatus.Replica::serves).count();
    }

    /** Returns whether keys are known to lie in several shards. */
    boolean spans(Collection<String> keys) {
        return keys.stream().map(boundaries::floor).distinct().count() > 1;
    }

    /** Returns the last known leader of each shard. */
    List<String> leaders() {
        ShardStatus status = last;
        return status == null
                ? List.of()
                : status.shards().stream()
                        .flatMap(shard -> Stream.ofNullable(shard.leader()))
                        .toList();
    }

    /** Returns the last known nodes of a shard. Its leader is there twice, so that it is drawn more often. */
    List<String> nodesOf(int id) {
        return Stream.ofNullable(last)
                .flatMap(status -> status.shards().stream())
                .filter(shard -> shard.id() == id)
                .flatMap(shard -> Stream.concat(
                        Stream.ofNullable(shard.leader()),
                        shard.replicas().stream().map(ShardStatus.Replica::node)))
                .toList();
    }

    /** Returns the last answer to {@link #status}, or null. */
    @Nullable
    ShardStatus last() {
        return last;
    }

    /** Returns whether the balancer is known to run, and a node to have replicas. */
    boolean mayReplace(String name) {
        ShardStatus status = last;
        ShardStatus.Balancer balancer = status == null ? null : status.balancer();
        return status != null
                && balancer != null
                && !balancer.paused()
                && status.shards().stream().anyMatch(shard -> shard.on(name) != null);
    }

    /** Returns how many jobs of a kind have succeeded that the balancer has not begun. */
    long doneByHand(String kind) {
        return done(job -> job.kind().equals(kind) && job.rule() == null && !isPin(job));
    }

    /** A node that lags can show a boundary as missing. A split then only pins it. */
    private static boolean isPin(ShardJob job) {
        return job.kind().equals("split") && job.child() == null;
    }

    /** Returns how many merges have succeeded, also those of the balancer. */
    long merges() {
        return done(job -> job.kind().equals("merge"));
    }

    /** Returns the number of the last job that is known. */
    long lastJob() {
        return Stream.ofNullable(last)
                .flatMap(status -> status.jobs().stream())
                .mapToLong(ShardJob::number)
                .max()
                .orElse(0);
    }

    /** Returns the merges whose two partners are gone. */
    List<ShardJob> completeMerges() {
        ShardStatus status = last;
        return ended.values().stream()
                .filter(job -> job.kind().equals("merge") && job.step().equals(ShardJob.DONE))
                .filter(job -> status != null
                        && withRetired(status).noneMatch(shard -> partners(job).contains(shard.id())))
                .toList();
    }

    static List<Integer> partners(ShardJob merge) {
        return List.of(merge.shard(), Objects.requireNonNull(merge.partner()));
    }

    long doneByBalancer() {
        return done(job -> job.rule() != null);
    }

    private long done(Predicate<ShardJob> filter) {
        return ended.values().stream()
                .filter(job -> job.step().equals(ShardJob.DONE))
                .filter(filter)
                .count();
    }

    /** Returns how many nodes were drained completely. */
    int drains() {
        return drains.get();
    }

    String summary() {
        Map<String, Long> jobs = ended.values().stream()
                .collect(Collectors.groupingBy(
                        job -> (isPin(job) ? "pin" : job.kind())
                                + (job.rule() == null ? "" : " by " + job.rule())
                                + (job.step().equals(ShardJob.DONE) ? "" : " " + job.step()),
                        TreeMap::new,
                        Collectors.counting()));
        return "%d shards, %d merges (the partners of %d are gone), jobs %s, %d drains completed and %d stopped early"
                .formatted(
                        boundaries.size() + 1,
                        merges(),
                        completeMerges().size(),
                        jobs,
                        drains.get(),
                        stoppedDrains.get());
    }
}
