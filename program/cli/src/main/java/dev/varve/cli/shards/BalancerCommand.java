package dev.varve.cli.shards;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.Durations;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.cli.Sizes;
import dev.varve.cli.Usage;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardStatus;
import dev.varve.storage.io.ByteSizes;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** A command that changes settings of the balancer, and prints them all. */
abstract sealed class BalancerCommand implements Callable<Integer> {

    private static final String OUTPUT = "-o json prints the answer of /v1/shards.";

    final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    private BalancerCommand(Console console) {
        this.console = console;
    }

    int run(ShardClient.Settings wanted) throws IOException {
        ShardStatus status;
        SettingEffect effect;
        try (VarveClient client = connection.connect()) {
            ShardClient shards = new ShardClient(client, console, connection.timeout());
            effect = preview(shards, wanted);
            status = shards.set(wanted);
        }
        if (printsJson(status, effect)) {
            return ExitCode.OK;
        }
        for (String line : ShardText.settings(status)) {
            console.println(line);
        }
        return ExitCode.OK;
    }

    /** Shows what some settings would do, if that is known. Throws if they must not be made. */
    @Nullable
    SettingEffect preview(ShardClient shards, ShardClient.Settings wanted) throws IOException {
        return null;
    }

    /** Prints the JSON form, or returns false if that is not wanted. */
    boolean printsJson(ShardStatus status, @Nullable SettingEffect effect) throws IOException {
        if (output.format() == OutputFormat.TABLE) {
            return false;
        }
        String json = status.toJson().strip();
        console.println(Printable.json(effect == null ? json : effect.addTo(json)));
        return true;
    }

    /** Pauses the balancer. */
    @Command(
            name = "pause",
            description = {
                "Pauses the balancer.",
                "It then splits, merges, moves and replaces nothing. Running jobs go on, and you can still do all that by hand.",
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
                "Without an option it shows them. It first says what the change would do to the present data. It asks"
                        + " if the splits would take more than half of the free places for splits.",
                "-o json prints the answer of /v1/shards, and those figures in the field 'effect'."
            })
    static final class Limits extends BalancerCommand {

        /** The leader of a shard measures its new data within about this time. */
        private static final long MEASURE_NANOS = TimeUnit.SECONDS.toNanos(7);

        @Option(
                names = "--max-shard-size",
                paramLabel = "SIZE",
                converter = Sizes.class,
                description =
                        "Split a shard whose keys and values exceed this size, or an eighth of the smallest disk. Initially 16GiB.")
        private @Nullable Long maxShardBytes;

        @Option(
                names = "--replace-after",
                paramLabel = "TIME",
                converter = Durations.class,
                description = "Replace the replicas of a node that has been unreachable for this time. Initially 10m.")
        private @Nullable Duration replaceAfter;

        @Option(
                names = "--rest",
                paramLabel = "TIME",
                converter = Durations.class,
                description =
                        "How long a replica or a leader stays in place after a move. Small, idle shards are merged"
                                + " after three times this duration. Initially 10m.")
        private @Nullable Duration rest;

        @Option(names = "--yes", description = "Do not ask before a size limit that causes many splits.")
        private boolean yes;

        Limits(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            if (maxShardBytes != null && maxShardBytes < 1 << 20) {
                throw new Usage(
                        "--max-shard-size is " + ByteSizes.exact(maxShardBytes) + ", but must be at least 1MiB.");
            }
            return run(new ShardClient.Settings(
                    null, maxShardBytes, seconds("--replace-after", replaceAfter), seconds("--rest", rest)));
        }

        @Override
        @Nullable
        SettingEffect preview(ShardClient shards, ShardClient.Settings wanted) throws IOException {
            ShardStatus status = maxShardBytes == null && replaceAfter == null ? null : before(shards, wanted);
            if (status == null || status.balancer() == null) {
                return null;
            }
            SettingEffect effect = SettingEffect.of(status, wanted);
            effect.lines(wanted).forEach(console::say);
            if (effect.needsConfirmation() && !yes) {
                String warning = "The splits would take more than half of the free places.";
                if (!console.canAsk()) {
                    var _ = printsJson(status, effect);
                    throw new Usage(warning + " Check the unit of --max-shard-size. To confirm it, add --yes. Nothing"
                            + " was changed.");
                } else if (!console.confirm(warning + " Set this limit?")) {
                    throw new Failure("Nothing was changed.");
                }
            }
            return effect;
        }

        /** Returns the list before the change; null if it cannot be read, and no question depends on it. */
        private @Nullable ShardStatus before(ShardClient shards, ShardClient.Settings wanted) throws IOException {
            ShardStatus status;
            try {
                status = shards.status();
            } catch (Failure e) {
                if (yes || maxShardBytes == null) {
                    return null;
                }
                throw new Failure(
                        "Cannot tell what the limit would do: " + e.getMessage() + " To set it anyway, add"
                                + " --yes. Nothing was changed.",
                        e);
            }
            long began = console.ticker().nanos();
            while (!yes
                    && status.balancer() != null
                    && !SettingEffect.of(status, wanted).needsConfirmation()
                    && SettingEffect.mayNeedConfirmation(status, wanted)
                    && console.ticker().nanos() - began < MEASURE_NANOS) {
                status = shards.next();
            }
            return status;
        }

        private static @Nullable Long seconds(String option, @Nullable Duration time) {
            if (time != null && time.toNanosPart() != 0) {
                throw new Usage(option + " is " + Durations.show(time) + ", but must be whole seconds.");
            }
            return time == null ? null : time.toSeconds();
        }
    }
}
