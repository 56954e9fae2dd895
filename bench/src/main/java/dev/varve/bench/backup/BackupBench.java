package dev.varve.bench.backup;

import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.Progress;
import dev.varve.cli.Sizes;
import dev.varve.client.VarveClient;
import dev.varve.storage.io.ByteSizes;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures backups and restores against their targets. {@code bench/backup} starts it. */
@Command(
        name = "bench/backup",
        mixinStandardHelpOptions = true,
        description = {
            "Starts 'varve server', fills it with values of 1 KiB, and measures with a directory as repository:",
            "  the first backup of the store at rest, a second one after 1%% of new keys, verify and restore;",
            "  the replay of the log archive;",
            "  the puts of 64 clients with and without 'varve backup run', and during a hold.",
            "Every command gets 128 MiB of heap. Prints a table, and writes it with JSON."
        },
        footer = {
            "",
            "The disk needs three times --size, and up to 100 MiB for each of --seconds. The target for writers"
                    + " assumes a backup every 5 minutes, which is --seconds 300. Fewer seconds are a harder test."
        })
public final class BackupBench implements Callable<Integer> {

    private static final long SIZE_BYTES_MIN = 1 << 20;
    private static final long SIZE_BYTES_MAX = 1L << 40;
    private static final int SECONDS_MAX = 3_600;
    private static final String NAME = "backup";

    private final Console console;

    @Option(
            names = "--size",
            paramLabel = "SIZE",
            defaultValue = "2GiB",
            converter = Sizes.class,
            description = "Size of all values. Default: ${DEFAULT-VALUE}.")
    private long sizeBytes;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "60",
            description = "Seconds of puts with 'varve backup run', which begins a backup in that time, and as many"
                    + " without it. The puts go on until the backup is complete; the benchmark fails if it is not"
                    + " within 15 minutes. 0 leaves out both, and the holds. Default: ${DEFAULT-VALUE}.")
    private int seconds;

    @Option(
            names = "--replay-seconds",
            paramLabel = "N",
            defaultValue = "30",
            description = "Seconds of puts that are archived and replayed. 0 leaves out the archive and its commands."
                    + " Default: ${DEFAULT-VALUE}.")
    private int replaySeconds;

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    BackupBench(Console console) {
        this.console = console;
    }

    public static void main(String[] args) throws IOException {
        Commands.main(BackupBench::new, args);
    }

    @Override
    public Integer call() throws IOException {
        Commands.bounds("--seconds", seconds, 0, SECONDS_MAX);
        Commands.bounds("--replay-seconds", replaySeconds, 0, SECONDS_MAX);
        if (sizeBytes < SIZE_BYTES_MIN || sizeBytes > SIZE_BYTES_MAX) {
            throw new Failure("--size is " + ByteSizes.exact(sizeBytes) + ", but must be between 1 MiB and 1 TiB.");
        }
        try (Processes processes = Processes.below(output.path(NAME))) {
            Map<String, String> facts = Machine.describe(processes.directory());
            facts.put("Java", Runtime.version().toString());
            facts.put("data", ByteSizes.show(sizeBytes) + " in values of 1 KiB, which compress to half");
            BackupReport report = new BackupReport(facts, Machine.busyShare());
            measure(processes, report);
            output.publish(console, NAME, report.markdown(), report.json(), Map.of());
        }
        return ExitCode.OK;
    }

    private void measure(Processes processes, BackupReport report) throws IOException {
        String varve = output.program().toString();
        try (Server server = new Server(processes, varve);
                VarveClient client = VarveClient.connect(server.url())) {
            server.restart();
            LimitedCommands commands = new LimitedCommands(processes, varve, server.url(), report, console);
            Copies copies = new Copies(client, commands, report, sizeBytes);
            fill(copies, commands);
            double restoreSeconds = copies.measure();
            Writers writers = new Writers(client, server, commands, report);
            if (replaySeconds > 0) {
                writers.measureReplay(replaySeconds, restoreSeconds);
            }
            if (seconds > 0) {
                writers.measureRates(seconds);
                writers.measureHolds(seconds);
            }
            commands.run("prune", "backup", "prune", LimitedCommands.REPOSITORY, "--keep", "1s", "--yes");
        }
    }

    /** Shows a bar on a terminal, and otherwise a line for each tenth. */
    private void fill(Copies copies, LimitedCommands commands) {
        commands.announce("filling");
        AtomicLong done = new AtomicLong();
        try (Progress bar = Progress.start(console, "filling", sizeBytes, " MiB", 1 << 20)) {
            copies.fill(bytes -> {
                bar.step(bytes);
                long before = done.getAndAdd(bytes);
                long tenths = 10 * (before + bytes) / sizeBytes;
                if (!console.terminal() && tenths > 10 * before / sizeBytes) {
                    commands.announce("  " + 10 * tenths + " %");
                }
            });
        }
    }
}
