package dev.varve.bench.backup;

import dev.varve.bench.harness.Bound;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.Target;
import dev.varve.storage.io.ByteSizes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Collects the figures of one run, and formats them with their targets. */
final class BackupReport {

    private static final String VARVE = "Varve";

    static final Target BACKUP_SECONDS = target("first backup, seconds a GiB", "backupSeconds", Bound.AT_MOST, 15);
    static final Target RESTORE_SECONDS = target("restore, seconds a GiB", "restoreSeconds", Bound.AT_MOST, 15);
    static final Target SECOND_PERCENT =
            target("second backup after 1 % of new keys, % copied", "secondPercent", Bound.AT_MOST, 10);
    static final Target REPLAY_RATE = target("replay, writes a second", "replayPerSecond", Bound.AT_LEAST, 50_000);
    static final Target WRITERS_RATIO = target("puts with run / without it", "writersRatio", Bound.AT_LEAST, 0.9);
    static final Target BACKUPS_UNDER_LOAD =
            target("backups completed under load", "backupsUnderLoad", Bound.AT_LEAST, 1);
    static final Target PAUSE_MILLIS = target("slowest put during holds, ms", "pauseMillis", Bound.AT_MOST, 500);
    private static final Target HEAP =
            target("heap of the largest command, MiB", "heapMebibytes", Bound.AT_MOST, LimitedCommands.HEAP_MEBIBYTES);

    private final Results results = new Results();
    private final Results.Round round;
    private final Report report;
    private final List<String> notes = new ArrayList<>();
    private final List<String> commands = new ArrayList<>();
    private long heapMebibytesMax;

    /**
     * Creates an empty report.
     *
     * @param facts the machine and the settings, in the order of the report
     * @param busyShare the share of the processors that other programs use
     */
    BackupReport(Map<String, String> facts, double busyShare) {
        round = new Results.Round(busyShare);
        results.add(round);
        report = new Report(
                facts,
                results,
                List.of(
                        BACKUP_SECONDS,
                        RESTORE_SECONDS,
                        SECOND_PERCENT,
                        REPLAY_RATE,
                        WRITERS_RATIO,
                        BACKUPS_UNDER_LOAD,
                        PAUSE_MILLIS,
                        HEAP));
    }

    private static Target target(String title, String figure, Bound bound, double limit) {
        return new Target(title, new Series("targets", VARVE, figure), List.of(), bound, limit);
    }

    boolean isDisturbed() {
        return results.disturbed();
    }

    void add(Target target, double value) {
        round.add(target.measured().workload(), VARVE, Map.of(target.measured().figure(), value));
    }

    void addCommand(String name, double seconds, long heapMebibytes) {
        round.add(name, VARVE, Map.of("seconds", seconds, "heapMebibytes", (double) heapMebibytes));
        commands.add("| " + name + " | " + Report.decimal(seconds) + " | "
                + (heapMebibytes == 0 ? "no collection" : heapMebibytes) + " |");
        heapMebibytesMax = Math.max(heapMebibytesMax, heapMebibytes);
        add(HEAP, (double) heapMebibytesMax);
    }

    void addSizes(long storeBytes, long repositoryBytes) {
        note("the restored store has " + ByteSizes.show(storeBytes) + ", the repository "
                + ByteSizes.show(repositoryBytes));
    }

    void note(String line) {
        notes.add("- " + line);
    }

    List<String> markdown() {
        List<String> lines = new ArrayList<>(report.facts());
        lines.addAll(notes);
        lines.addAll(List.of("", "| command | seconds | most heap after a collection, MiB |", "|---|---|---|"));
        lines.addAll(commands);
        lines.add("");
        lines.addAll(report.targets());
        return lines;
    }

    String json() {
        return report.json();
    }
}
