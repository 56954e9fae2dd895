package dev.varve.systemtests.chaos;

import dev.varve.protocol.ReplicaComparison;
import dev.varve.protocol.ShardStatus;
import dev.varve.systemtests.ClusterProcesses;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What shards add to a run: an operator, clients whose commands span shards, an archive, and their checks. For one
 * thread; any thread may ask for the progress.
 */
final class ShardChaos implements AutoCloseable {

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long LOST_NANOS_MAX = TimeUnit.SECONDS.toNanos(30);
    private static final int SHORT_WATCH_LINES = 30;

    /** The clients of the lists and accounts. They share few keys, so more of them would only wait for locks. */
    private static final int CLIENTS = 8;

    /** A run that has done too little with its shards goes on for so long at most. */
    private static final long OVERTIME_NANOS = TimeUnit.MINUTES.toNanos(3);

    /** A run with fewer spanning writes, reads, transfers or lines of watches has shown too little. */
    private static final int LEAST = 20;

    /** One prefix in each of the first shards, outside the keys of the other clients. */
    private static final List<String> REGIONS = List.of("a-side/", "b-side/", "c0/side/", "e-side/");

    /** Retired shards stay for about a minute. So a node sleeps through a merge only in a run of this length. */
    private static final Duration WITH_SLEEP = Duration.ofMinutes(2);

    private static final Pattern UNFINISHED = Pattern.compile("(?m)^varve_(prepared_rows|spanning_commands) [1-9]");

    /** Transfers of leaders and votes are no jobs, so only the logs show them. */
    private static final Pattern BALANCER_STEP = Pattern.compile("the balancer's rule '(\\w+)' will ");

    private final Chaos chaos;
    private final ClusterProcesses cluster;
    private final Clients clients;
    private final List<String> urls;
    private final SplittableRandom random;
    private final ShardOperator operator;
    private final JobAim aim;
    private final Accounts accounts;
    private final WriterLists lists;
    private final Archive archive;
    private final Restores restores;
    private final List<Mailbox> mailboxes;
    private final Workloads workloads;
    private final @Nullable Sleep sleep;
    private final List<Thread> watchers = new ArrayList<>();
    private final List<Thread> listeners = new ArrayList<>();

    ShardChaos(
            Chaos chaos,
            ClusterProcesses cluster,
            Clients clients,
            Journal journal,
            Path directory,
            Duration length,
            SplittableRandom random)
            throws IOException {
        this.chaos = chaos;
        this.cluster = cluster;
        this.clients = clients;
        this.urls = clients.urls();
        this.random = random;
        this.operator = new ShardOperator(chaos, urls, length, random.split());
        this.aim = new JobAim(chaos, operator, new JobLog(directory, cluster.names()));
        this.accounts = new Accounts(chaos, operator);
        this.lists = new WriterLists(chaos, operator);
        this.archive = new Archive(chaos, directory.resolve("backup"), urls, length);
        this.restores = new Restores(chaos, archive.repository(), accounts, journal, length, random.split());
        // Each of the first boundaries has one of these two shards on one side.
        this.mailboxes = List.of(new Mailbox(chaos, REGIONS.get(1)), new Mailbox(chaos, REGIONS.get(2)));
        this.workloads = new Workloads(
                chaos,
                clients,
                List.of(
                        mailboxes.getFirst(),
                        mailboxes.getLast(),
                        new Locks(chaos, operator, REGIONS),
                        new LargeHash(chaos, operator, REGIONS.get(1) + "hash", REGIONS.getLast() + "hash"),
                        new Cache(chaos, REGIONS.get(2) + "cache/", urls.getFirst())));
        this.sleep = length.compareTo(WITH_SLEEP) < 0 ? null : new Sleep(chaos, cluster, operator, directory);
    }

    /** Returns the fault that follows all others, or null. */
    @Nullable
    Sleep sleep() {
        return sleep;
    }

    /** Fits the faults to shards. The balancer replaces nodes, and a shard survives one lost disk. */
    void adapt(Map<String, Fault> faults) {
        faults.put("replace", (target, _, _) -> lose(target));
        faults.put("kill-backup", (_, _, _) -> {
            archive.kill();
            return "";
        });
        for (String kind : List.of("wipe", MachineFaults.FLIP)) {
            faults.computeIfPresent(kind, (_, fault) -> (target, hold, draws) -> {
                if (!awaitWhole()) {
                    return "left out";
                }
                try {
                    return fault.strike(target, hold, draws);
                } finally {
                    var _ = chaos.awaitReady(cluster) && awaitWhole();
                }
            });
        }
    }

    /** Keeps a node away until the balancer has replaced its replicas, or for a while. It returns with its old ones. */
    private String lose(String target) throws IOException {
        long end = chaos.recorder().nanos() + LOST_NANOS_MAX;
        cluster.node(target).kill();
        while (operator.mayReplace(target) && chaos.recorder().nanos() < end && !chaos.isLate()) {
            LockSupport.parkNanos(POLL_NANOS);
        }
        cluster.node(target).launch();
        return "";
    }

    /**
     * Starts the archive and the clients, and waits for the first backup.
     *
     * @param threads gets those that end with the faults
     */
    void start(List<Thread> threads) throws IOException, InterruptedException {
        threads.add(Thread.ofPlatform().name("archive").start(archive));
        for (int i = 0; i < CLIENTS; i++) {
            threads.add(clients.repeat(i % 2 == 0 ? lists::call : accounts::call));
        }
        workloads.start(threads);
        for (Mailbox mailbox : mailboxes) {
            listeners.add(clients.start(mailbox::subscribe));
            listeners.add(clients.start(mailbox::work));
        }
        watchers.add(clients.start(session -> accounts.watch(session, Integer.MAX_VALUE)));
        watchers.add(clients.start(session -> accounts.watch(session, SHORT_WATCH_LINES)));
        if (awaitShards("the first backup does not end", archive::hasBackup)) {
            threads.add(Thread.ofPlatform().name("restores").start(restores));
        }
    }

    /** Starts the operator. Waits for some first splits, or for none, so the faults of some runs meet the enabling. */
    void startOperator(List<Thread> threads) throws IOException, InterruptedException {
        threads.add(Thread.startVirtualThread(operator));
        int splits = random.nextInt(ShardOperator.BOUNDARIES.size() + 1);
        awaitShards("the first splits do not end", () -> operator.doneByHand("split") >= splits);
    }

    JobAim aim() {
        return aim;
    }

    /** Returns the leader of some shard, or that of the root. */
    String anyLeader(String ofRoot, RandomGenerator draws) {
        List<String> leaders = operator.leaders();
        int drawn = draws.nextInt(leaders.size() + 1);
        return drawn < leaders.size() ? leaders.get(drawn) : ofRoot;
    }

    /** Returns whether commands span shards again. The writes of one healthy shard would hide a stuck one. */
    boolean awaitSpanningWrites() throws IOException, InterruptedException {
        if (operator.doneByHand("split") < ShardOperator.BOUNDARIES.size()) {
            return true;
        }
        long writes = lists.spanningWrites();
        long transfers = accounts.spanningTransfers();
        long lines = accounts.lines();
        List<BooleanSupplier> messages =
                mailboxes.stream().map(Mailbox::progress).toList();
        return awaitShards(
                        "spanning writes or watches stall although nothing is done to the nodes",
                        () -> lists.spanningWrites() > writes
                                && accounts.spanningTransfers() > transfers
                                && accounts.lines() > lines)
                && awaitShards(
                        "a subscriber or a blocked command stalls although nothing is done to the nodes",
                        () -> messages.stream().allMatch(BooleanSupplier::getAsBoolean));
    }

    /** Returns whether each shard gets all its replicas, and the root its voters. */
    boolean awaitWhole() throws IOException, InterruptedException {
        return awaitShards("the shards do not become whole", operator::isWhole);
    }

    private boolean awaitShards(String failure, Chaos.Hope hope) throws IOException, InterruptedException {
        boolean fulfilled = chaos.awaitInPeace(cluster, failure, () -> {
            LockSupport.parkNanos(POLL_NANOS);
            return hope.fulfilled();
        });
        ShardStatus status = operator.last();
        if (!fulfilled && status != null) {
            chaos.timeline().note("the shards: " + status.toJson());
        }
        return fulfilled;
    }

    /** Lets the operator and the clients go on without faults, until the run has done enough. */
    void awaitEnough() throws IOException, InterruptedException {
        long end = chaos.recorder().nanos() + OVERTIME_NANOS;
        awaitShards(
                "the jobs do not advance although nothing is done to the nodes",
                () -> lack() == null || chaos.isOver() || chaos.recorder().nanos() > end);
    }

    /** Returns what the run has yet to do to show anything, or null. */
    private @Nullable String lack() {
        if (operator.doneByHand("split") <= ShardOperator.BOUNDARIES.size() || operator.doneByHand("move") == 0) {
            return "too few splits or moves have ended";
        } else if (operator.merges() == 0) {
            return "no merge has ended";
        } else if (!workloads.haveWorked()) {
            return "a client has done nothing: " + workloads.summary();
        } else if (operator.doneByBalancer() == 0 || operator.drains() == 0) {
            return "the balancer has ended no job, or no drain";
        } else if (lists.spanningWrites() < LEAST || lists.spanningReads() < LEAST || accounts.namedReads() == 0) {
            return "too few commands have spanned shards";
        }
        return accounts.spanningTransfers() < LEAST || accounts.lines() < LEAST
                ? "too few transfers have spanned shards, or were watched"
                : null;
    }

    /** Checks the end of the run, apart from the archive. The threads of {@link #start} must have ended. */
    void finish() {
        try (Session session = clients.newSession()) {
            chaos.attempt(Check.WATCHES, () -> {
                accounts.endWatches(session);
                chaos.require(
                        "a watch does not report the last write",
                        () -> watchers.stream().noneMatch(Thread::isAlive));
            });
            watchers.forEach(Thread::interrupt);
            chaos.attempt(Check.LIVENESS, this::awaitRest);
            chaos.attempt(Check.LOST_WRITES, () -> accounts.finish(session));
            chaos.attempt(Check.LOST_WRITES, () -> lists.finish(session));
            workloads.finish();
            listeners.forEach(Thread::interrupt);
        }
        chaos.attempt(Check.WATCHES, accounts::compareWatches);
        chaos.attempt(
                Check.LIVENESS,
                () -> chaos.awaitPages(
                        cluster,
                        "/metrics",
                        " keeps a prepared row or a spanning command",
                        page -> page.contains("\nvarve_prepared_rows ")
                                && !UNFINISHED.matcher(page).find()));
        chaos.attempt(Check.LOST_WRITES, () -> chaos.require("the replicas cannot be compared", this::compare));
        if (lack() != null) {
            chaos.violation(Check.HARNESS, "the run has done too little: " + lack());
        }
        chaos.attempt(Check.HARNESS, () -> {
            if (aim.isBlind()) {
                chaos.violation(Check.HARNESS, "the logs name no step of a job, so no fault was aimed at one");
            }
        });
    }

    /** The balancer must end its drain and make all groups whole. It is then paused, so that replicas stay. */
    private void awaitRest() throws IOException, InterruptedException {
        if (awaitShards("a drain does not end", operator::endDrains)) {
            awaitWhole();
        }
        awaitShards("the balancer cannot be paused", operator::pauseBalancer);
        awaitShards("a job does not end, or a replica does not become a member or leave", operator::isAtRest);
    }

    /**
     * Archives the last writes, kills the nodes, and restores moments.
     *
     * @param contents the lasting values of the cluster; empty if they are unknown
     */
    void finishArchive(Map<String, String> contents) {
        chaos.attempt(Check.RESTORED_MOMENTS, archive::finish);
        close();
        cluster.close();
        chaos.say("the nodes have ended, and the last restores begin");
        chaos.attempt(Check.RESTORED_MOMENTS, () -> restores.finish(contents));
    }

    /** Returns whether all replicas were compared. */
    private boolean compare() throws InterruptedException {
        StoreClient.Response response =
                chaos.http().exchange(urls.getFirst(), "POST", "/v1/cluster/compare?timeout=1m", null, null);
        if (response.status() != 200) {
            LockSupport.parkNanos(POLL_NANOS);
            return false;
        }
        ReplicaComparison comparison = ReplicaComparison.parse(response.body());
        if (comparison.groups().anyMatch(group -> !group.differences().isEmpty())) {
            chaos.violation(Check.LOST_WRITES, "replicas differ in the end: " + response.body());
            return true;
        }
        return Boolean.TRUE.equals(comparison.equal());
    }

    String progress() {
        return "%s, %,d transfers across shards, %,d lines of watches, %d moments restored"
                .formatted(operator.summary(), accounts.spanningTransfers(), accounts.lines(), restores.moments());
    }

    String summary() {
        Map<String, Long> steps = cluster.names().stream()
                .flatMap(node -> BALANCER_STEP.matcher(cluster.node(node).log()).results())
                .collect(Collectors.groupingBy(step -> step.group(1), TreeMap::new, Collectors.counting()));
        return String.join(
                "\n",
                operator.summary(),
                aim.summary(),
                "transfers of leaders and votes that the balancer has begun, by rule: " + steps,
                lists.summary(),
                accounts.summary(),
                workloads.summary(),
                restores.summary() + "; " + archive.summary());
    }

    @Override
    public void close() {
        archive.close();
    }
}
