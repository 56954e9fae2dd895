package dev.varve.cli.shards;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.Durations;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.cli.Sizes;
import dev.varve.cli.Usage;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** A command that changes settings of the balancer, and prints them all. */
abstract sealed class BalancerCommand implements Callable<Integer> {

    private static final String OUTPUT = "-o json prints the answer of /v1/shards.";

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    private BalancerCommand(Console console) {
        this.console = console;
    }

    int run(ShardClient.Settings wanted) throws IOException {
        ShardStatus status;
        try (VarveClient client = connection.connect()) {
            status = new ShardClient(client, console, connection.timeout()).set(wanted);
        }
        if (output.format() != OutputFormat.TABLE) {
            console.println(Printable.json(status.toJson().strip()));
            return ExitCode.OK;
        }
        for (String line : ShardText.settings(status)) {
            console.println(line);
        }
        return ExitCode.OK;
    }

    /** Pauses the balancer. */
    @Command(
            name = "pause",
            description = {
                "Pauses the balancer.",
                "It then splits, moves and replaces nothing. Running jobs go on, and you can still split and move by hand.",
                OUTPUT
            })
    static final class Pause extends BalancerCommand {

        Pause(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            return run(new ShardClient.Settings(true, null, null, null));
        }
    }

    /** Resumes the balancer. */
    @Command(
            name = "resume",
            description = {"Lets a paused balancer run again.", OUTPUT})
    static final class Resume extends BalancerCommand {

        Resume(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            return run(new ShardClient.Settings(false, null, null, null));
        }
    }

    /** Changes the limits of the balancer. */
    @Command(
            name = "set",
            description = {
                "Changes the size limit and the waits of the balancer.",
                "Without an option it shows them.",
                OUTPUT
            })
    static final class Limits extends BalancerCommand {

        @Option(
                names = "--max-shard-size",
                paramLabel = "SIZE",
                converter = Sizes.class,
                description =
                        "Split a shard whose keys and values exceed this size, or an eighth of the smallest disk. At first 16GiB.")
        private @Nullable Long maxShardBytes;

        @Option(
                names = "--replace-after",
                paramLabel = "TIME",
                converter = Durations.class,
                description = "Replace the replicas of a node that is silent for so long. At first 10m.")
        private @Nullable Duration replaceAfter;

        @Option(
                names = "--rest",
                paramLabel = "TIME",
                converter = Durations.class,
                description = "Leave a replica or a leader in place for so long after it has moved. At first 10m.")
        private @Nullable Duration rest;

        Limits(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            if (maxShardBytes != null && maxShardBytes < 1 << 20) {
                throw new Usage("--max-shard-size is " + Sizes.exact(maxShardBytes) + ", but must be at least 1MiB.");
            }
            return run(new ShardClient.Settings(
                    null, maxShardBytes, seconds("--replace-after", replaceAfter), seconds("--rest", rest)));
        }

        private static @Nullable Long seconds(String option, @Nullable Duration time) {
            if (time != null && time.toNanosPart() != 0) {
                throw new Usage(option + " is " + Durations.show(time) + ", but must be whole seconds.");
            }
            return time == null ? null : time.toSeconds();
        }
    }
}
