package dev.varve.systemtests.chaos;

import dev.varve.protocol.ReplicaComparison;
import dev.varve.protocol.ShardStatus;
import dev.varve.systemtests.ClusterProcesses;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** What shards add to a run: an operator, clients whose commands span shards, and their checks. For one thread. */
final class ShardChaos {

    private static final long THINKING_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(60);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final Duration WATCH_PATIENCE = Duration.ofMinutes(2);
    private static final int SHORT_WATCH_LINES = 30;

    /** A run with fewer spanning writes, reads, transfers or lines of watches has shown too little. */
    private static final int LEAST = 20;

    private static final Pattern UNFINISHED = Pattern.compile("(?m)^varve_(prepared_rows|spanning_commands) [1-9]");

    private final Chaos chaos;
    private final ClusterProcesses cluster;
    private final List<Session.Node> nodes;
    private final List<String> urls;
    private final SplittableRandom random;
    private final ShardOperator operator;
    private final Accounts accounts;
    private final WriterLists lists;
    private final List<Thread> watchers = new ArrayList<>();
    private int sessions;

    /** The work of a client. */
    @FunctionalInterface
    private interface Work {
        void run(Session session) throws InterruptedException;
    }

    ShardChaos(
            Chaos chaos,
            ClusterProcesses cluster,
            Map<String, Integer> redisPorts,
            Duration length,
            SplittableRandom random) {
        this.chaos = chaos;
        this.cluster = cluster;
        this.nodes = cluster.names().stream()
                .map(node -> new Session.Node(cluster.node(node).url(), Objects.requireNonNull(redisPorts.get(node))))
                .toList();
        this.urls = nodes.stream().map(Session.Node::url).toList();
        this.random = random;
        this.operator = new ShardOperator(chaos, urls, length, random.split());
        this.accounts = new Accounts(chaos, operator);
        this.lists = new WriterLists(chaos, operator);
    }

    /** Fits the faults to shards. A node with replicas cannot be removed, and a shard survives one lost disk. */
    void adapt(Map<String, Fault> faults) {
        faults.remove("replace");
        for (String kind : List.of("wipe", MachineFaults.FLIP)) {
            faults.computeIfPresent(kind, (_, fault) -> (target, hold, draws) -> {
                awaitWhole();
                String said = fault.strike(target, hold, draws);
                chaos.await(
                        target + " is not ready after it has lost data",
                        () -> chaos.http().page(cluster.node(target).url(), "/readyz") != null);
                awaitWhole();
                return said;
            });
        }
    }

    /**
     * Starts the operator and the clients, and returns the threads that end with the run. Waits for some of the first
     * splits, or for none, so the faults of some runs also meet the enabling.
     */
    List<Thread> start(int clients) throws InterruptedException {
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < clients; i++) {
            Work call = i % 2 == 0 ? lists::call : accounts::call;
            threads.add(start(session -> repeat(session, call)));
        }
        watchers.add(start(session -> accounts.watch(session, urls, Integer.MAX_VALUE)));
        watchers.add(start(session -> accounts.watch(session, urls, SHORT_WATCH_LINES)));
        threads.add(Thread.startVirtualThread(operator));
        int splits = random.nextInt(ShardOperator.BOUNDARIES.size() + 1);
        chaos.await("the first splits do not end", () -> operator.done("split") >= splits);
        return threads;
    }

    private Thread start(Work work) {
        Session session = newSession();
        return Thread.startVirtualThread(() -> {
            try (session) {
                work.run(session);
            } catch (InterruptedException | RuntimeException e) {
                if (chaos.violations().isEmpty()) { // Otherwise it may be a watch that was interrupted.
                    chaos.violation("a client of the shards failed: " + e + " at " + List.of(e.getStackTrace()));
                }
            }
        });
    }

    private Session newSession() {
        return new Session("w" + sessions++, chaos, nodes, random.split());
    }

    private void repeat(Session session, Work call) throws InterruptedException {
        while (!chaos.stopped()) {
            session.wander();
            call.run(session);
            LockSupport.parkNanos(session.random().nextLong(THINKING_NANOS_MAX));
        }
    }

    /** Returns the leader of some shard, or that of the root. */
    String anyLeader(String ofRoot, RandomGenerator draws) {
        List<String> leaders = operator.leaders();
        int drawn = draws.nextInt(leaders.size() + 1);
        return drawn < leaders.size() ? leaders.get(drawn) : ofRoot;
    }

    /** Waits until commands span shards again. The writes of one healthy shard would hide a stuck one. */
    void awaitSpanningWrites() throws InterruptedException {
        if (operator.done("split") < ShardOperator.BOUNDARIES.size()) {
            return;
        }
        long writes = lists.spanningWrites() + 3;
        long transfers = accounts.spanningTransfers() + 3;
        long lines = accounts.lines() + 3;
        chaos.await(
                "spanning writes or watches stall although nothing is done to the nodes",
                () -> lists.spanningWrites() >= writes
                        && accounts.spanningTransfers() >= transfers
                        && accounts.lines() >= lines);
    }

    /** Waits until each shard has all its replicas. */
    void awaitWhole() throws InterruptedException {
        awaitShards("the shards do not become whole", operator::isWhole);
    }

    private void awaitShards(String failure, Chaos.Hope hope) throws InterruptedException {
        chaos.await(failure, () -> {
            LockSupport.parkNanos(POLL_NANOS);
            return hope.fulfilled();
        });
    }

    /** Returns what the run has yet to do to show anything, or null. */
    @Nullable
    String lack() {
        if (operator.done("split") <= ShardOperator.BOUNDARIES.size() || operator.done("move") == 0) {
            return "too few splits or moves have ended";
        } else if (lists.spanningWrites() < LEAST || lists.spanningReads() < LEAST) {
            return "too few commands have spanned shards";
        }
        return accounts.spanningTransfers() < LEAST || accounts.lines() < LEAST
                ? "too few transfers have spanned shards, or were watched"
                : null;
    }

    /** Checks the end of the run. The threads that {@link #start} has returned must have ended. */
    void finish() throws InterruptedException {
        try (Session session = newSession()) {
            accounts.endWatches(session);
            for (Thread watcher : watchers) {
                if (chaos.violations().isEmpty() && !watcher.join(WATCH_PATIENCE)) {
                    chaos.violation("a watch does not report the last write");
                }
                watcher.interrupt();
            }
            awaitShards("a job does not end, or a replica does not become a member or leave", operator::isAtRest);
            accounts.finish(session);
            lists.finish(session);
        }
        for (String url : urls) {
            awaitShards("a prepared row or a spanning command stays at " + url, () -> {
                String metrics = chaos.http().page(url, "/metrics");
                return metrics != null
                        && metrics.contains("\nvarve_prepared_rows ")
                        && !UNFINISHED.matcher(metrics).find();
            });
        }
        awaitShards("the replicas cannot be compared", this::compare);
        if (lack() != null && chaos.violations().isEmpty()) {
            chaos.violation("the run has done too little: " + lack());
        }
    }

    /** Returns whether all replicas were compared. */
    private boolean compare() throws InterruptedException {
        StoreClient.Response response =
                chaos.http().exchange(urls.getFirst(), "POST", "/v1/cluster/compare?timeout=1m", null, null);
        if (response.status() != 200) {
            return false;
        }
        ReplicaComparison comparison = ReplicaComparison.parse(response.body());
        if (comparison.groups().anyMatch(group -> !group.differences().isEmpty())) {
            chaos.violation("replicas differ in the end: " + response.body());
        }
        return Boolean.TRUE.equals(comparison.equal());
    }

    String summary() throws InterruptedException {
        ShardStatus status = chaos.violations().isEmpty() ? null : operator.status();
        return String.join("\n", operator.summary(), lists.summary(), accounts.summary())
                + (status == null
                        ? ""
                        : "\nshards in the end: " + status.toJson().strip());
    }
}
