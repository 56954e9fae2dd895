package dev.varve.cli.backup;

import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.Attempt;
import dev.varve.backup.tasks.BackupRun;
import dev.varve.backup.tasks.Destination;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.Durations;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Usage;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Archives the log and makes backups until it is stopped. */
@Command(
        name = "run",
        description = {
            "Archives the log and makes backups, until it is stopped.",
            "Every moment since the first backup can then be restored. It retries whatever fails, and reports its"
                    + " progress to the nodes for their metrics. --url must name each node, not a load balancer.",
            "When it is stopped, it archives the last writes. The exit code is 1 if it cannot."
        })
final class BackupRunCommand implements Callable<Integer> {

    private static final String NOT_ARCHIVED =
            "Stopped, but the repository may lack the last writes. To add them, run 'varve backup create'.";

    private static final Duration LONGEST = Duration.ofDays(100 * 365);

    private final Console console;

    @Mixin
    private RepositoryOptions location = new RepositoryOptions();

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private CopyOptions copying = new CopyOptions();

    @Option(names = "--every", paramLabel = "DURATION", description = "The time between backups. Default: 24h.")
    private Duration every = Duration.ofHours(24);

    @Option(
            names = "--interval",
            paramLabel = "DURATION",
            description = "The time between requests for new writes. A disaster loses about this much. Default: 10s.")
    private Duration interval = Duration.ofSeconds(10);

    @Option(
            names = "--keep",
            paramLabel = "DURATION",
            converter = Keep.Converter.class,
            description = "Prune after each backup, and keep every moment of this time restorable, such as 30d."
                    + " Default: keep everything.")
    private @Nullable Keep keep;

    BackupRunCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        Usage.unlessWithin("--every", every, Duration.ofSeconds(1), LONGEST, Durations::show);
        // A single server keeps the log for an archiver only for an hour.
        Usage.unlessWithin("--interval", interval, Duration.ofMillis(10), Duration.ofMinutes(30), Durations::show);
        Environment environment = Environment.system();
        try (Repository repository = location.repository(console, environment)) {
            RepositoryLabel label = location.label(repository, console);
            label.setInterval(interval);
            try (Sources sources = new Sources(NodeSource.of(connection, false, copying.bytesPerSecond(), label))) {
                try {
                    return run(repository, sources, environment);
                } catch (IOException | RuntimeException e) {
                    sources.ended(Attempt.Task.ARCHIVE, e);
                    throw e;
                }
            }
        }
    }

    private int run(Repository repository, Sources sources, Environment environment) throws IOException {
        Destination destination = copying.destination(repository, location.cipher(console, environment));
        try (Interruptible signals = Interruptible.service(console, NOT_ARCHIVED);
                TaskProgress shown = new TaskProgress(console)) {
            ProgressListener progress = new Timed(shown, environment.wallClock());
            progress.note("Backing up to " + repository.location() + ": a backup every " + Reports.length(every)
                    + ", and the log every " + Reports.length(interval) + ". "
                    + describeKeep(environment.wallClock().instant()));
            BackupRun run = new BackupRun(
                    destination,
                    sources.all(),
                    keep == null
                            ? new BackupRun.Schedule(every, interval, null)
                            : new BackupRun.Schedule(every, interval, keep.length(), keep.mayMeanMonths()),
                    copying.workDirectory(console),
                    new TaskContext(environment, Pause.REAL, progress));
            return runUntilStopped(run, signals, progress);
        }
    }

    private String describeKeep(Instant now) {
        return keep == null
                ? "Nothing is pruned."
                : "The last " + Reports.length(keep.length()) + " stay restorable, at present since "
                        + Times.show(now.minus(keep.length())) + ".";
    }

    private static int runUntilStopped(BackupRun run, Interruptible signals, ProgressListener progress)
            throws IOException {
        try {
            run.run();
        } catch (InterruptedIOException e) {
            if (!Thread.interrupted()) {
                throw e;
            }
        }
        try {
            progress.note("All writes before " + Times.show(run.finish()) + " are archived.");
        } catch (IOException e) {
            progress.note("Cannot archive the last writes: " + ErrorMessage.of(e));
            return ExitCode.FAILED;
        }
        signals.succeed("Stopped.");
        var _ = run.report();
        return ExitCode.OK;
    }

    /** Puts the time before each note, and shows a bar only while there is work. */
    private record Timed(TaskProgress shown, InstantSource clock) implements ProgressListener {

        @Override
        public void begin(String task, long total, Unit unit) {
            shown.begin(task, total, unit);
        }

        @Override
        public void advance(long amount) {
            shown.advance(amount);
        }

        @Override
        public void end() {
            shown.end();
        }

        @Override
        public void note(String message) {
            shown.note(Times.show(clock.instant()) + " " + message);
        }
    }
}
