package dev.varve.bench.backup;

import static dev.varve.bench.backup.LimitedCommands.REPOSITORY;

import dev.varve.bench.harness.Permutation;
import dev.varve.bench.harness.Records;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;
import java.util.stream.LongStream;

/** Fills a server, and measures backups and a restore while it is idle. */
final class Copies {

    static final int VALUE_BYTES = 1 << 10;
    static final String RESTORED = "restored";

    private static final int BATCH = 256;
    private static final double GIBIBYTE = 1 << 30;

    /** A server keeps so much log for watches, and rewrites none of it. */
    private static final long KEPT_LOG_BYTES = 64 << 20;

    /** A server starts its work at rest after ten quiet seconds. */
    private static final long REST_NANOS = TimeUnit.SECONDS.toNanos(15);

    private final VarveClient client;
    private final LimitedCommands commands;
    private final BackupReport report;
    private final long firstKeys;
    private final long allKeys;
    private final Records records;

    /** Spreads the new keys over all others, so that no table is safe from being merged again. */
    private final Permutation order;

    Copies(VarveClient client, LimitedCommands commands, BackupReport report, long sizeBytes) {
        this.client = client;
        this.commands = commands;
        this.report = report;
        firstKeys = sizeBytes / VALUE_BYTES;
        allKeys = firstKeys + firstKeys / 100;
        records = new Records(allKeys, VALUE_BYTES, VALUE_BYTES);
        order = new Permutation(allKeys);
    }

    void fill(LongConsumer doneBytes) {
        put(0, firstKeys, doneBytes);
    }

    private void put(long from, long to, LongConsumer doneBytes) {
        LongStream.range(0, Math.ceilDiv(to - from, BATCH)).parallel().forEach(number -> {
            long first = from + number * BATCH;
            long end = Math.min(to, first + BATCH);
            WriteBatch batch = new WriteBatch();
            for (long i = first; i < end; i++) {
                long rank = order.apply(i);
                batch.put(records.key(rank), records.value(rank, 0));
            }
            client.write(batch);
            doneBytes.accept((end - first) * VALUE_BYTES);
        });
    }

    /** Waits until the server has compressed its log. */
    private void awaitRest() {
        if (firstKeys * VALUE_BYTES <= KEPT_LOG_BYTES) {
            return;
        }
        String before;
        do {
            before = movedBytes();
            commands.announce("waiting until the server has compressed its log");
            LockSupport.parkNanos(REST_NANOS);
        } while (!movedBytes().equals(before));
    }

    private String movedBytes() {
        return ToolClient.of(client)
                .page("/metrics")
                .text()
                .lines()
                .filter(line -> line.startsWith("varve_moved_bytes_total"))
                .findAny()
                .orElseThrow();
    }

    /** Returns the seconds of the restore of the newest backup. */
    double measure() throws IOException {
        awaitRest();
        report.add(BackupReport.BACKUP_SECONDS, backUp(commands, "first backup") / gibibytes(firstKeys));
        long firstBytes = commands.sizeBytes(REPOSITORY);
        put(firstKeys, allKeys, _ -> {});
        awaitRest();
        backUp(commands, "second backup");
        report.add(BackupReport.SECOND_PERCENT, 100.0 * (commands.sizeBytes(REPOSITORY) - firstBytes) / firstBytes);
        commands.run("list", "backup", "list", REPOSITORY);
        commands.run("verify", "backup", "verify", REPOSITORY);
        commands.settle();
        double seconds = commands.run("restore", "restore", REPOSITORY, "--data", RESTORED);
        report.add(BackupReport.RESTORE_SECONDS, seconds / gibibytes(allKeys));
        report.addSizes(commands.sizeBytes(RESTORED), commands.sizeBytes(REPOSITORY));
        commands.processes().remove(RESTORED);
        return seconds;
    }

    /** Makes a backup of the idle server without a rate limit, and returns its seconds. */
    static double backUp(LimitedCommands commands, String name) throws IOException {
        commands.settle();
        return commands.run(name, "backup", "create", REPOSITORY, "--bytes-per-second", "0");
    }

    private static double gibibytes(long keys) {
        return keys * VALUE_BYTES / GIBIBYTE;
    }
}
