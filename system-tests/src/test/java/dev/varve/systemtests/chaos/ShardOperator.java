package dev.varve.systemtests.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Enables shards, splits them inside the keys of the clients, and moves their replicas, all by the routes of an
 * operator and whatever happens to the nodes. It runs on one thread; any thread may ask it.
 */
final class ShardOperator implements Runnable {

    /** The first splits. All groups of keys, lists and accounts then span shards. */
    static final List<String> BOUNDARIES = List.of(Keyspace.middle(0), Accounts.balance(4), Keyspace.middle(1));

    /** Shards are never merged, and a small heap holds few replicas. So further splits are spread over the run. */
    private static final int SPLITS_MAX = 10;

    private static final long SPLIT_NANOS_MIN = TimeUnit.SECONDS.toNanos(8);
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final int JOBS_MAX = 2;
    private static final Set<Integer> ANSWERS =
            Set.of(200, 400, 503, 504, 507, StoreClient.Response.UNSENT, StoreClient.Response.LOST);

    private final Chaos chaos;
    private final List<String> urls;
    private final RandomGenerator random;
    private final long splitNanos;
    private final AtomicInteger turn = new AtomicInteger();
    private final NavigableSet<String> boundaries = new ConcurrentSkipListSet<>();
    private final Map<Long, ShardJob> ended = new ConcurrentHashMap<>();
    private volatile List<String> leaders = List.of();
    private long nextSplitNanos;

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
                if (status != null && running(status).size() < JOBS_MAX) {
                    act(status);
                }
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        } catch (InterruptedException | RuntimeException e) {
            chaos.violation("the operator failed: " + e);
        }
    }

    private void act(ShardStatus status) throws InterruptedException {
        List<String> missing =
                BOUNDARIES.stream().filter(key -> !boundaries.contains(key)).toList();
        if (status.replicas() == 0) {
            ask("/v1/shards/enable?replicas=3&confirm=true&paused=true");
        } else if (status.shards().isEmpty() || !missing.isEmpty()) {
            if (running(status).isEmpty() && !missing.isEmpty()) {
                splitAt(missing.getFirst());
            }
        } else if (done("move") > 0 && chaos.recorder().nanos() > nextSplitNanos && split(status)) {
            nextSplitNanos = chaos.recorder().nanos() + splitNanos;
        } else if (done("move") == 0 || random.nextInt(3) == 0) {
            move(any(status.shards()), status);
        }
    }

    private boolean split(ShardStatus status) throws InterruptedException {
        return switch (random.nextInt(5)) {
            case 0 -> ask("/v1/shards/split?shard=" + any(status.shards()).id());
            case 1 -> splitAt(Accounts.balance(random.nextInt(Accounts.COUNT)) + (random.nextBoolean() ? "" : "/"));
            default -> splitAt(chaos.keyspace().anyKey(random));
        };
    }

    private boolean splitAt(String key) throws InterruptedException {
        return ask("/v1/shards/split?key=" + URLEncoder.encode(key, UTF_8));
    }

    /** Half of the moves take the leader away. A few only add a replica, and a later one removes one again. */
    private void move(ShardStatus.Shard shard, ShardStatus status) throws InterruptedException {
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
            ask(target + from);
        } else {
            ask(target + (random.nextInt(8) == 0 ? "" : from) + "&to=" + any(free));
        }
    }

    private <T> T any(List<T> some) {
        return some.get(random.nextInt(some.size()));
    }

    /** Returns whether a job has begun. */
    private boolean ask(String target) throws InterruptedException {
        long begin = chaos.recorder().nanos();
        StoreClient.Response response = chaos.http().exchange(nextUrl(), "POST", target, null, null);
        if (!ANSWERS.contains(response.status())) {
            chaos.violation(target + " was answered with " + response);
        } else if (response.status() == 200) {
            chaos.timeline().fault("job", target, begin, chaos.recorder().nanos());
        } else {
            chaos.timeline().note(target + " " + response);
        }
        return response.status() == 200;
    }

    private String nextUrl() {
        return urls.get(turn.getAndIncrement() % urls.size());
    }

    /** Asks the next node. Returns null if it does not answer. */
    @Nullable
    ShardStatus status() throws InterruptedException {
        StoreClient.Response response = chaos.http().exchange(nextUrl(), "GET", "/v1/shards", null, null);
        if (response.status() != 200) {
            return null;
        }
        ShardStatus status = ShardStatus.parse(response.body());
        List<String> leading = new ArrayList<>();
        for (ShardStatus.Shard shard : status.shards()) {
            ShownKey start = shard.start();
            if (start != null) {
                boundaries.add(start.toString());
            }
            if (shard.leader() != null) {
                leading.add(shard.leader());
            }
        }
        leaders = leading;
        status.jobs().stream().filter(job -> !job.isRunning()).forEach(job -> ended.put(job.number(), job));
        return status;
    }

    private static List<ShardJob> running(ShardStatus status) {
        return status.jobs().stream().filter(ShardJob::isRunning).toList();
    }

    /** Returns whether each shard survives the loss of any disk now. Moves may run. */
    boolean isWhole() throws InterruptedException {
        ShardStatus status = status();
        return status != null
                && status.nodes().stream().allMatch(ShardStatus.Node::answers)
                && running(status).stream().allMatch(job -> job.kind().equals("move"))
                && status.shards().stream().allMatch(shard -> shard.isWhole() && serving(shard) >= status.replicas());
    }

    /** Returns whether every job has ended, and each replica that exists is a member and up to date. */
    boolean isAtRest() throws InterruptedException {
        ShardStatus status = status();
        return status != null
                && running(status).isEmpty()
                && status.shards().stream()
                        .allMatch(shard -> shard.isWhole()
                                && serving(shard) >= status.replicas()
                                && serving(shard) == shard.replicas().size());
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
        return leaders;
    }

    /** Returns how many jobs of a kind have succeeded. */
    long done(String kind) {
        return ended.values().stream()
                .filter(job -> job.kind().equals(kind) && job.step().equals(ShardJob.DONE))
                .count();
    }

    String summary() {
        Map<String, Long> jobs = ended.values().stream()
                .collect(Collectors.groupingBy(
                        job -> job.kind() + " " + job.step(), TreeMap::new, Collectors.counting()));
        return "jobs: " + jobs + "; boundaries: " + boundaries;
    }
}
