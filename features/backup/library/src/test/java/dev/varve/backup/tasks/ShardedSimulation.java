package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.backup.source.BackupStatus;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedClock;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Random;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * One seed of the model test with shards. Several commands work on a bucket at once, one call at a time. Between their
 * calls, the seed enables shards, splits, merges, moves and deletes them, takes steps of writes across them, stops
 * nodes, loses logs, kills commands, and makes the bucket misbehave. Two rules hold after every change of the bucket:
 *
 * <ol>
 *   <li>The first, the last and a random revision of each period restore exactly.
 *   <li>Every revision that a command has reported as safe is in a period, unless the time to keep it has passed.
 * </ol>
 *
 * <p>At the end all faults cease, and a new run must back up every write.
 */
final class ShardedSimulation implements AutoCloseable {

    private static final int CALLS_MAX = 40_000;
    private static final int SHARDS_MAX = 5;
    private static final Duration KEEP = Duration.ofMinutes(20);

    private final RandomGenerator random;
    private final SimulatedClock clock = new SimulatedClock(Instant.parse("2026-01-01T00:00:00Z"));
    private final Bucket bucket;
    private final WatchedRepository repository;
    private final ShardedStores cluster;
    private final Interleaving commands = new Interleaving();
    private final List<Interleaving.Actor> runs = new ArrayList<>();
    private final List<ShardedStores.Spanning> unfinished = new ArrayList<>();
    private final List<ShardedStores.Merging> merges = new ArrayList<>();
    private final List<String> trace = new ArrayList<>();

    /** The revisions that were reported as safe, each with a time at which it was the newest state. */
    private final NavigableMap<Long, Instant> safe = new TreeMap<>();

    /** True if shards also move and split while a backup copies, so that many holds end. */
    private final boolean restless;

    private Bucket.Fault fault = Bucket.Fault.AWAY;
    private int faultUntil;
    private int step;
    private int rounds;
    private boolean changed;

    ShardedSimulation(long seed) throws IOException {
        random = Seeds.random(seed);
        restless = random.nextBoolean();
        bucket = new Bucket(clock, random, true);
        bucket.strikes = each -> each == fault && step < faultUntil && random.nextInt(3) == 0;
        repository = new WatchedRepository(bucket, clock);
        cluster = new ShardedStores(clock, seed);
    }

    void run(int steps) throws IOException {
        try {
            cluster.write(changes());
            if (random.nextBoolean()) {
                cluster.enable();
            }
            startRun();
            Interleaving.Actor actor = null;
            for (step = 0; step < steps; step++) {
                if (commands.running().isEmpty() || random.nextInt(14) == 0) {
                    happen();
                } else {
                    if (actor == null || actor.ended || random.nextInt(8) == 0) {
                        actor = any(commands.running());
                    }
                    if (restless && actor.call.matches("put .*files/.*") && random.nextBoolean()) {
                        rebalance();
                    }
                    step(actor);
                }
            }
            recover();
        } catch (AssertionError e) {
            List<String> last = trace.subList(Math.max(0, trace.size() - 60), trace.size());
            throw new AssertionError(
                    "step " + step + ": " + e.getMessage() + "\nThe last steps:\n  " + String.join("\n  ", last), e);
        }
    }

    private void step(Interleaving.Actor actor) throws IOException {
        if (actor.call.matches("(put|delete) (shards/\\d+/)?(backups/\\d|files|log).*")) {
            trace.add(actor.call);
            changed |= !actor.call.matches("put .*files/.*");
        }
        actor.step();
        for (Throwable failure : commands.failures()) {
            throw new AssertionError(failure.toString(), failure);
        }
        if (changed) {
            changed = false;
            check();
        }
    }

    private void check() throws IOException {
        OpenRepository open = OpenRepository.open(bucket.copy(), null);
        ClusterCatalog catalog = ClusterCatalog.read(open);
        for (Moments period : catalog.periods()) {
            List<Long> revisions = new ArrayList<>(cluster.writes()
                    .subMap(period.firstRevision(), period.lastRevision())
                    .keySet());
            revisions.add(period.firstRevision());
            ShardReplay.assertRestores(cluster, catalog, any(revisions));
            ShardReplay.assertRestores(cluster, catalog, period.lastRevision());
        }
        safe.values().removeIf(time -> time.isBefore(clock.instant().minus(KEEP)));
        safe.forEach((revision, time) -> assertThat(catalog.periods())
                .as("a period with the state after revision %d", revision)
                .anyMatch(period -> period.lastRevision() >= revision
                        && cluster.expected(Math.max(revision, period.firstRevision()))
                                .equals(cluster.expected(revision))));
    }

    private Map<String, String> changes() {
        Map<String, String> changes = new HashMap<>();
        for (int left = 1 + random.nextInt(3); left > 0; left--) {
            changes.put(key(), random.nextInt(8) == 0 ? "" : "v" + step);
        }
        return changes;
    }

    private String key() {
        return String.valueOf((char) ('a' + random.nextInt(26)));
    }

    private void happen() throws IOException {
        int choice = random.nextInt(100);
        if (choice < 25) {
            Stream.ofNullable(cluster.begin(changes())).forEach(unfinished::add);
            advanceWrites();
        } else if (choice < 45) {
            advanceWrites();
        } else if (choice < 55) {
            merge();
        } else if (choice < 62) {
            split();
        } else if (choice < 66) {
            trace.add("move");
            cluster.move(any(cluster.groups()), random.nextInt(3));
        } else if (choice < 72) {
            cluster.members().forEach(member -> member.down = false);
            any(cluster.members()).down = random.nextInt(4) == 0;
        } else if (choice < 73) {
            trace.add("a log is gone");
            cluster.leaveLogTo(any(cluster.groups()), random.nextInt(4) - 1);
        } else if (choice < 82) {
            pass(Duration.ofSeconds(random.nextInt(random.nextInt(5) == 0 ? 900 : 40)));
        } else if (choice < 84 && !commands.running().isEmpty()) {
            trace.add("kill");
            any(commands.running()).kill();
        } else if (choice < 88) {
            fault = any(List.of(Bucket.Fault.values()));
            faultUntil = step + random.nextInt(fault == Bucket.Fault.STALE_LIST ? 150 : 20);
            trace.add("fault " + fault);
        } else if (commands.running().size() < 4) {
            start();
        }
    }

    private void rebalance() throws IOException {
        Stream.ofNullable(cluster.begin(changes())).forEach(unfinished::add);
        advanceWrites();
        if (random.nextInt(3) == 0) {
            split();
        }
        if (random.nextInt(3) == 0) {
            merge();
        }
        trace.add("move");
        cluster.move(any(cluster.groups()));
        pass(Duration.ofSeconds(random.nextInt(15)));
    }

    /** Begins a merge, or deletes a retired shard whether or not a command still needs it. */
    private void merge() throws IOException {
        List<Integer> shards = cluster.present();
        if (merges.isEmpty() && shards.size() > 1 && random.nextBoolean()) {
            int lower = random.nextInt(shards.size() - 1);
            int target = random.nextInt(2);
            trace.add("merge " + shards.subList(lower, lower + 2));
            merges.add(Objects.requireNonNull(
                    cluster.beginMerge(shards.get(lower + target), shards.get(lower + 1 - target))));
        } else {
            int shard = any(cluster.groups());
            if (cluster.delete(shard)) {
                trace.add("delete " + shard);
            }
        }
        advanceWrites();
    }

    private void advanceWrites() throws IOException {
        for (int left = random.nextInt(5); left > 0 && !merges.isEmpty(); left--) {
            trace.add("a step of the merge");
            if (!merges.getFirst().step()) {
                merges.clear();
            }
        }
        for (ShardedStores.Spanning write : List.copyOf(unfinished)) {
            for (int left = random.nextInt(4); left > 0 && unfinished.contains(write); left--) {
                if (!write.step()) {
                    unfinished.remove(write);
                }
            }
        }
    }

    private void split() throws IOException {
        if (cluster.groups().size() == 1 && unfinished.isEmpty()) {
            trace.add("enable");
            cluster.enable();
        } else if (cluster.present().size() < SHARDS_MAX && cluster.split(key())) {
            trace.add("split");
        }
    }

    private void pass(Duration time) {
        if (commands.mayStall()) {
            clock.advance(time);
        }
    }

    private void start() {
        runs.removeIf(run -> run.ended);
        switch (random.nextInt(runs.size() < 2 ? 4 : 3)) {
            case 0 ->
                start("create", (destination, source, context) -> {
                    Backup backup = BackupCreation.create(destination, List.of(source), Scene.WORK, context)
                            .backup();
                    claim(backup.clusterRevision(), backup.time());
                });
            case 1 ->
                start("prune", (destination, _, context) -> {
                    var _ = Prune.delete(OpenRepository.open(destination.repository(), null), KEEP, context);
                });
            case 2 ->
                start("verify", (destination, _, context) -> {
                    var _ = Verification.verify(
                            OpenRepository.open(destination.repository(), null), context.progress());
                });
            default -> startRun();
        }
    }

    private Interleaving.Actor startRun() {
        runs.add(start("run", (destination, source, context) -> {
            BackupRun.Schedule schedule = new BackupRun.Schedule(
                    Duration.ofMinutes(10), Duration.ofSeconds(20), random.nextBoolean() ? KEEP : null);
            BackupRun run = new BackupRun(destination, List.of(source), schedule, Scene.WORK, context);
            while (true) {
                source.status = null;
                Scene.step(run);
                rounds++;
                BackupStatus status = source.status;
                if (status != null
                        && status.archive() != null
                        && !status.periods().isEmpty()) {
                    BackupStatus.Span newest = status.periods().getLast();
                    if (newest.to().isAfter(newest.from())) {
                        claim(cluster.revisionBefore(newest.to()), newest.to());
                    }
                }
                context.pause().sleep(schedule.interval());
            }
        }));
        return runs.getLast();
    }

    private void claim(long revision, Instant time) {
        trace.add("safe: " + revision + " at " + time);
        safe.merge(revision, time, Times::later);
        changed = true;
    }

    private interface Command {
        void run(Destination destination, ShardedStores.Member source, TaskContext context) throws IOException;
    }

    private Interleaving.Actor start(String name, Command command) {
        trace.add("start " + name);
        return commands.add(watcher -> {
            SimulatedFileSystem files = new SimulatedFileSystem();
            files.createDirectories(Scene.WORK);
            Pause pause = duration -> {
                pass(duration);
                try {
                    watcher.before("pause");
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            };
            TaskContext context = new TaskContext(
                    new Environment(files, clock, clock, new Random(random.nextLong())), pause, ProgressListener.NONE);
            try {
                command.run(
                        new Destination(repository.watchedBy(watcher), null, OptionalLong.empty()),
                        cluster.members().getFirst(),
                        context);
                trace.add(name + " succeeds");
            } catch (IOException e) {
                trace.add(name + " fails: " + e.getMessage());
            }
        });
    }

    private void recover() throws IOException {
        commands.running().forEach(Interleaving.Actor::kill);
        faultUntil = 0;
        cluster.members().forEach(member -> member.down = false);
        while (!unfinished.isEmpty() || !merges.isEmpty()) {
            advanceWrites();
        }
        cluster.groups().forEach(cluster::keepLog);
        pass(Duration.ofMinutes(11));
        long last = cluster.write(changes());
        Interleaving.Actor run = startRun();
        rounds = 0;
        for (int calls = 0; rounds < 3; calls++) {
            assertThat(!run.ended && calls < CALLS_MAX)
                    .as("the last run goes on")
                    .isTrue();
            step(run);
        }
        assertThat(restored(Moment.LATEST)).as("the keys at the end").isEqualTo(cluster.expected(last));
        long earlier = safe.firstKey();
        ClusterCatalog catalog = ClusterCatalog.read(OpenRepository.open(bucket.copy(), null));
        if (!catalog.starts(cluster.incarnation, earlier).isEmpty()) {
            assertThat(restored(new Moment.AtRevision(cluster.incarnation, earlier)))
                    .as("the keys at revision %d", earlier)
                    .isEqualTo(cluster.expected(earlier));
        }
        assertThat(safe.keySet()).as("the last write is reported as safe").contains(last);
        assertThat(Verification.verify(OpenRepository.open(bucket.copy(), null), ProgressListener.NONE)
                        .damage())
                .isEmpty();
    }

    private Map<String, String> restored(Moment moment) throws IOException {
        return restored(OpenRepository.open(bucket.copy(), null), moment);
    }

    /** Builds the stores, as a restore does. */
    static Map<String, String> restored(OpenRepository repository, Moment moment) throws IOException {
        Environment target = SimulatedEnvironment.create(7).environment();
        target.files().createDirectories(Scene.WORK);
        Map<String, String> all = new TreeMap<>();
        try (RestoredKeys keys = RestoredKeys.open(
                repository, target, Scene.WORK, RestoreOptions.to(moment), new byte[0], ProgressListener.NONE)) {
            do {
                for (RestoredKey key = keys.next(); key != null; key = keys.next()) {
                    all.put(
                            new String(key.key(), StandardCharsets.UTF_8),
                            new String(key.value(), StandardCharsets.UTF_8));
                }
            } while (keys.nextShard());
        }
        return all;
    }

    private <T> T any(List<T> list) {
        return list.get(random.nextInt(list.size()));
    }

    @Override
    public void close() {
        commands.running().forEach(Interleaving.Actor::kill);
        cluster.close();
    }
}
