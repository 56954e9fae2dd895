package dev.varve.bench.backup;

import static dev.varve.bench.backup.Copies.RESTORED;
import static dev.varve.bench.backup.LimitedCommands.REPOSITORY;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.bench.harness.Report;
import dev.varve.cli.Failure;
import dev.varve.cli.bench.PutLoad;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Measures the log archive and the holds of a server under load. */
record Writers(VarveClient client, Server server, LimitedCommands commands, BackupReport report) {

    private static final int CLIENTS = 64;
    private static final int HOLDS = 3;
    private static final int HOLD_SECONDS_MAX = 5;
    private static final int WARM_UP_SECONDS_MAX = 20;
    private static final int BACKUP_SECONDS_MAX = 900;
    private static final int STEP_SECONDS = 5;
    private static final String HOLDS_PATH = "/v1/backup/holds";
    private static final Duration ARCHIVE_WAIT = Duration.ofMinutes(10);
    private static final Pattern HOLD_ID = Pattern.compile("\"id\"\\s*:\\s*\"([^\"]+)\"");
    private static final Pattern ARCHIVED = Pattern.compile("(?m)^varve_archive_timestamp_seconds\\S* (\\S+)");

    /**
     * Archives single puts, and restores them.
     *
     * @param backupSeconds how long the restore of the newest backup takes without them
     */
    void measureReplay(int seconds, double backupSeconds) throws IOException {
        byte[] last = "last".getBytes(UTF_8);
        long puts;
        try (LimitedCommands.Running run = commands.start("run", "backup", "run", REPOSITORY, "--interval", "1s")) {
            awaitArchive(run);
            puts = PutLoad.Interval.of(load("puts for the replay", seconds)).count();
            client.put(last, last);
            awaitArchive(run);
        }
        commands.settle();
        double replaySeconds =
                commands.run("restore with replay", "restore", REPOSITORY, "--data", RESTORED) - backupSeconds;
        try (Store store = Store.open(commands.path(RESTORED), StoreOptions.defaults())) {
            if (store.get(last) == null) {
                throw new Failure("The restored store lacks the last write.");
            }
        }
        commands.processes().remove(RESTORED);
        if (replaySeconds > 0) { // A replay of few writes is lost in the noise of the two restores.
            report.add(BackupReport.REPLAY_RATE, puts / replaySeconds);
        }
        report.note(
                "the replay of " + Report.count((double) puts) + " puts added " + Report.decimal(replaySeconds) + " s");
        commands.run("log", "backup", "log", REPOSITORY, "--key", "last");
        commands.run(
                "restore --into",
                "restore",
                REPOSITORY,
                "--prefix",
                "bench-",
                "--into",
                commands.url(),
                "--work-dir",
                ".");
    }

    /** Measures without {@code run} before and after the measurement with it, so that a drift cancels out. */
    void measureRates(int seconds) throws IOException {
        int half = Math.ceilDiv(seconds, 2);
        beginPhase(seconds);
        List<PutLoad.Interval> without = new ArrayList<>(load("puts without run", half));
        beginPhase(seconds);
        Copies.backUp(commands, "backup after puts");
        PutLoad.Interval with;
        List<PutLoad.Interval> further = new ArrayList<>();
        long backups;
        // A backup is due within the load. The load goes on until one is complete.
        String every = Math.ceilDiv(2 * seconds, 3) + "s";
        try (LimitedCommands.Running run =
                commands.start("run with backups", "backup", "run", REPOSITORY, "--every", every)) {
            awaitArchive(run);
            List<String> earlierGaps = run.gaps(); // Nothing has archived the puts without the command.
            long earlier = backups();
            with = PutLoad.Interval.of(load("puts with run", seconds));
            commands.announce("puts until a backup is complete");
            while (backups() == earlier) {
                run.check();
                if (further.size() >= BACKUP_SECONDS_MAX) {
                    throw new Failure("No backup was completed within " + (seconds + further.size()) + " s of puts: "
                            + run.tail());
                }
                further.addAll(load(STEP_SECONDS));
            }
            backups = backups() - earlier;
            if (!run.gaps().equals(earlierGaps)) { // The command has then done only a part of its work.
                throw new Failure("'backup run' has lost entries: " + run.gaps().getLast());
            }
        }
        beginPhase(seconds);
        without.addAll(load("puts without run", half));
        PutLoad.Interval alone = PutLoad.Interval.of(without);
        report.add(BackupReport.WRITERS_RATIO, with.rate() / alone.rate());
        report.note("without run: " + describe(alone));
        report.add(BackupReport.BACKUPS_UNDER_LOAD, (double) backups);
        report.note("with run for " + seconds + " s: " + describe(with));
        if (!further.isEmpty()) {
            report.note("for " + further.size() + " s more, until a backup was complete: "
                    + describe(PutLoad.Interval.of(further)));
        }
    }

    /**
     * Restarts the server and warms it up. Without the restart it would keep up to 1 GiB of log for the stopped
     * {@code run}, for an hour. That log counts as live data, and its values are overwritten before they leave it. So
     * collection would never throttle the writers, who would be faster than on a server that never had a backup.
     */
    private void beginPhase(int seconds) throws IOException {
        commands.announce("restarting the server");
        server.restart();
        load("puts to warm up", Math.min(seconds, WARM_UP_SECONDS_MAX));
        commands.settle();
    }

    /** Takes holds under load. No write pauses for longer than the slowest put of that time. */
    void measureHolds(int seconds) throws IOException {
        int each = Math.min(seconds, HOLD_SECONDS_MAX);
        commands.announce("puts with holds");
        CompletableFuture<Void> holds = CompletableFuture.runAsync(() -> {
            for (int i = 0; i < HOLDS; i++) {
                LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(each)); // The memtable fills meanwhile.
                takeHold();
            }
        });
        List<PutLoad.Interval> load = new ArrayList<>(load(HOLDS * each + 1));
        while (!holds.isDone()) {
            load.addAll(load(1));
        }
        holds.join();
        report.add(BackupReport.PAUSE_MILLIS, PutLoad.Interval.of(load).micros(100) / 1e3);
    }

    private void takeHold() {
        String answer =
                ToolClient.of(client).document("POST", HOLDS_PATH, null, null).text();
        Matcher id = HOLD_ID.matcher(answer);
        if (!id.find()) {
            throw new Failure("The hold has no id: " + answer);
        }
        ToolClient.of(client).change("DELETE", HOLDS_PATH + "/" + id.group(1));
    }

    /** Says how long the load takes, and then its rate. */
    private List<PutLoad.Interval> load(String name, int seconds) throws IOException {
        commands.announce(name + ", for " + seconds + " s");
        List<PutLoad.Interval> load = load(seconds);
        commands.announce("  " + describe(PutLoad.Interval.of(load)));
        return load;
    }

    private List<PutLoad.Interval> load(int seconds) throws IOException {
        return PutLoad.run(server.address(), CLIENTS, Copies.VALUE_BYTES, seconds);
    }

    private static String describe(PutLoad.Interval puts) {
        return Report.count(puts.rate()) + " puts a second, p99 " + Report.decimal(puts.micros(99) / 1e3)
                + " ms, the slowest " + Report.count(puts.micros(100) / 1e3) + " ms";
    }

    private long backups() throws IOException {
        try (Stream<Path> files = Files.list(commands.path(REPOSITORY).resolve("backups"))) {
            return files.filter(file -> !file.getFileName().toString().startsWith("."))
                    .count();
        }
    }

    /** Waits until the server's metric says that all earlier writes are archived. */
    private void awaitArchive(LimitedCommands.Running run) {
        double now = System.currentTimeMillis() / 1e3;
        for (long begun = System.nanoTime(); System.nanoTime() - begun < ARCHIVE_WAIT.toNanos(); ) {
            run.check();
            Matcher archived =
                    ARCHIVED.matcher(ToolClient.of(client).page("/metrics").text());
            if (archived.find() && Double.parseDouble(archived.group(1)) >= now) {
                return;
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(200));
        }
        throw new Failure(
                "The archive has not caught up within " + ARCHIVE_WAIT.toMinutes() + " minutes: " + run.tail());
    }
}
