package dev.varve.cli.shards;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.KeyOptions;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.cli.Usage;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardStatus;
import java.io.IOException;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** A command that begins or cancels a job, follows it, and prints the shards that it has changed. */
abstract sealed class ShardChange implements Callable<Integer> {

    private static final String OUTPUT = "-o json prints the ended job.";

    final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    private ShardChange(Console console) {
        this.console = console;
    }

    interface Change {
        ShardClient.Result make(ShardClient shards) throws IOException;
    }

    int run(Change change) throws IOException {
        ShardClient.Result result;
        try (VarveClient client = connection.connect()) {
            result = change.make(new ShardClient(client, console, connection.timeout()));
        }
        if (output.format() != OutputFormat.TABLE) {
            console.println(Printable.json(result.job().toJson().strip()));
            return ExitCode.OK;
        }
        ShardStatus.Shard parent = result.status().shard(result.job().shard());
        if (parent != null && parent.id() != result.shard().id()) {
            console.println(ShardText.sentence(parent));
        }
        console.println(ShardText.sentence(result.shard()));
        return ExitCode.OK;
    }

    static int shardId(String text) {
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException e) {
            throw new Usage("'" + Printable.of(text) + "' is not the id of a shard. Give a number from the column SHARD"
                    + " of 'varve shards list'.");
        }
    }

    /** Enables shards. */
    @Command(
            name = "enable",
            description = {
                "Turns a running cluster into one with shards, for good.",
                "All keys are in shard 1 at first. The command"
                        + " asks before it changes anything. Read docs/manual/shards.md first.",
                OUTPUT
            })
    static final class Enable extends ShardChange {

        @Option(
                names = "--replicas",
                paramLabel = "N",
                defaultValue = "3",
                description = "The number of nodes that hold each shard: 3 or 5. Default: ${DEFAULT-VALUE}.")
        private int replicas;

        @Option(names = "--yes", description = "Do not ask before shards are enabled.")
        private boolean yes;

        @Option(names = "--paused", description = "Start with a paused balancer, to split and move by hand.")
        private boolean paused;

        Enable(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            if (replicas != 3 && replicas != 5) {
                throw new Usage("--replicas is " + replicas + ", but must be 3 or 5.");
            }
            if (!yes && !console.canAsk()) {
                throw new Usage("Cannot ask for confirmation, because standard input is not a terminal. To confirm, add"
                        + " --yes. Nothing was changed.");
            }
            return run(this::enable);
        }

        private ShardClient.Result enable(ShardClient shards) throws IOException {
            if (!shards.status().shards().isEmpty()) {
                throw new Failure("The cluster has shards already. 'varve shards list' shows them.");
            }
            console.say("Warning: this cannot be undone.");
            if (!yes && !console.confirm("Enable shards?")) {
                throw new Failure("Nothing was changed.");
            }
            return shards.enable(replicas, paused);
        }
    }

    /** Splits a shard. */
    @Command(
            name = "split",
            description = {
                "Splits a shard in two, and waits for the result.",
                "The new shard gets the keys from KEY on, and stays on the same nodes. Requests go on.",
                "The boundary is pinned, also if it exists already: the balancer does not merge across it.",
                OUTPUT
            })
    static final class Split extends ShardChange {

        @Mixin
        private KeyOptions keys = new KeyOptions();

        @Parameters(
                paramLabel = "KEY",
                arity = "0..1",
                description = "The first key of the new shard. It need not exist.")
        private @Nullable String key;

        @Option(
                names = "--shard",
                paramLabel = "ID",
                description = "Split this shard near its middle, instead of at KEY.")
        private @Nullable String shard;

        Split(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            Integer id = shard == null ? null : shardId(shard);
            if (key != null && id == null) {
                byte[] first = keys.decode(key);
                return run(shards -> shards.splitAt(first));
            }
            if (key == null && id != null) {
                return run(shards -> shards.split(id));
            }
            throw new Usage("Give either KEY or --shard.");
        }
    }

    /** Merges two shards. */
    @Command(
            name = "merge",
            description = {
                "Merges two neighbouring shards into a new one, and waits for the result.",
                "The larger shard copies the smaller one while requests go on. The new shard is on the nodes of the"
                        + " larger one, and both old shards are deleted later. The command removes the pin of their boundary.",
                OUTPUT
            })
    static final class Merge extends ShardChange {

        @Parameters(
                index = "0",
                paramLabel = "SHARD",
                description = "The id of a shard, as 'varve shards list' shows it.")
        private String shard = "";

        @Parameters(index = "1", paramLabel = "NEIGHBOUR", description = "The id of the shard before or after it.")
        private String neighbour = "";

        Merge(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            int one = shardId(shard);
            int other = shardId(neighbour);
            return run(shards -> shards.merge(one, other));
        }
    }

    /** Cancels a move, a split or a merge. */
    @Command(
            name = "cancel",
            description = {
                "Cancels a move, a split or a merge, and waits for the result.",
                "The shards stay as they are, and what was copied is deleted. A split or merge can be cancelled until"
                        + " it is written.",
                OUTPUT
            })
    static final class Cancel extends ShardChange {

        @Parameters(paramLabel = "JOB", description = "The number of the job, as 'varve shards list' shows it.")
        private long job;

        Cancel(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            return run(shards -> shards.cancel(job));
        }
    }

    /** Moves a replica. */
    @Command(
            name = "move",
            description = {
                "Moves the replica of a shard from one node to another, and waits for the result.",
                "Requests go on. The source need not run. Without --from a replica is added, and without --to one is"
                        + " removed.",
                OUTPUT
            })
    static final class Move extends ShardChange {

        @Parameters(paramLabel = "SHARD", description = "The id of the shard, as 'varve shards list' shows it.")
        private String shard = "";

        @Option(names = "--from", paramLabel = "NODE", description = "The node that has the replica.")
        private @Nullable String from;

        @Option(names = "--to", paramLabel = "NODE", description = "The node that gets the replica.")
        private @Nullable String to;

        Move(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            int id = shardId(shard);
            if (from == null && to == null) {
                throw new Usage("Name the nodes with --from and --to. 'varve shards list' shows them.");
            }
            return run(shards -> shards.move(id, from, to));
        }
    }
}
