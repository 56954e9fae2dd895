package dev.varve.cli.shards;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.KeyOptions;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Prefixes;
import dev.varve.cli.Printable;
import dev.varve.cli.Usage;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShardStatus.Shard;
import dev.varve.protocol.ShownKey;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Keeps the keys of a prefix in one shard. */
@Command(
        name = "keep",
        description = {
            "Keeps all keys with a prefix in one shard.",
            "Splits inside the prefix are refused from then on. If the prefix is split already, the balancer merges its shards, and the command waits for that. This removes the pins inside the prefix.",
            "-o json prints the answer of /v1/shards. Exit code 1: the merges cannot go on for now."
        })
final class KeepCommand implements Callable<Integer> {

    /** The least time between two lines about the same shards. */
    private static final long REPEAT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Parameters(paramLabel = "PREFIX", description = "The prefix, such as 'bull:'.")
    private String prefix = "";

    @Option(names = "--stop", description = "Allow splits inside the prefix again.")
    private boolean stop;

    KeepCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (prefix.isEmpty()) {
            throw new Usage("The prefix is empty. Give the first bytes of the keys, such as 'bull:'.");
        }
        byte[] bytes = stop ? keys.decode(prefix) : Prefixes.checked(keys.decode(prefix), console);
        ShownKey shown = ShownKey.shortened(bytes);
        ShardStatus status;
        try (VarveClient client = connection.connect()) {
            ShardClient shards = new ShardClient(client, console, connection.timeout());
            status = shards.keep(bytes, !stop);
            if (!stop && pieces(status, shown).size() > 1) {
                status = follow(shards, status, shown);
            }
        }
        if (output.format() != OutputFormat.TABLE) {
            console.println(Printable.json(status.toJson().strip()));
        } else {
            console.println("The keys that begin with " + ShardText.key(shown)
                    + (stop ? " are no longer kept together." : " stay in one shard."));
        }
        return ExitCode.OK;
    }

    /** Returns the shards on both sides of each boundary inside a prefix. */
    private static List<Integer> pieces(ShardStatus status, ShownKey prefix) {
        List<Integer> pieces = new ArrayList<>();
        for (Shard shard : status.shards()) {
            if (isInside(shard.start(), prefix) || isInside(shard.end(), prefix)) {
                pieces.add(shard.id());
            }
        }
        return pieces;
    }

    private static boolean isInside(@Nullable ShownKey boundary, ShownKey prefix) {
        byte[] key = boundary == null ? new byte[0] : boundary.bytes();
        int length = prefix.bytes().length;
        return boundary != null
                && (key.length > length || (key.length == length && boundary.isCut()))
                && Arrays.equals(key, 0, length, prefix.bytes(), 0, length);
    }

    /** Shows the progress until one shard is left. Fails if an obstacle lasts for the time limit of a request. */
    private ShardStatus follow(ShardClient shards, ShardStatus first, ShownKey shown) throws IOException {
        if (shown.isCut()) {
            throw new Failure("The prefix is kept, but is too long for the list to show whether it is still split. If"
                    + " so, the balancer merges its shards; 'varve shards list' shows the jobs.");
        }
        console.say("The prefix is split, so its shards are merged. That goes on if this command is stopped.");
        long movingNanos = console.ticker().nanos();
        long saidNanos = movingNanos;
        String said = "";
        for (ShardStatus status = first; ; status = shards.next()) {
            List<Integer> pieces = pieces(status, shown);
            if (!status.kept().contains(shown)) {
                throw new Failure("The prefix is no longer kept.");
            } else if (pieces.isEmpty() && status.jobs().stream().noneMatch(job -> removesBoundary(job, shown))) {
                return status;
            }
            List<ShardJob> jobs = status.jobs().stream()
                    .filter(job -> job.isRunning() && pieces.stream().anyMatch(job::concerns))
                    .toList();
            String obstacle = jobs.isEmpty() && !pieces.isEmpty() ? obstacle(status, pieces) : null;
            long now = console.ticker().nanos();
            movingNanos = obstacle == null ? now : movingNanos;
            if (obstacle != null && now - movingNanos >= connection.timeout().toNanos()) {
                throw new Failure(obstacle + " The prefix is kept, and the merges then go on by themselves.");
            }
            String left =
                    "  the prefix lies in " + pieces.size() + " shards" + (obstacle == null ? "" : ". " + obstacle);
            if (!pieces.isEmpty() && (!left.equals(said) || now - saidNanos >= REPEAT_NANOS)) {
                console.say(left);
                jobs.forEach(job -> console.say("    " + ShardText.line(job)));
                if (jobs.isEmpty() && obstacle == null && !status.retired().isEmpty() && left.equals(said)) {
                    console.say("    retired shards take up places until the balancer's rest has passed");
                }
                said = left;
                saidNanos = now;
            }
        }
    }

    /** The list has a merged shard before that has a leader. */
    private static boolean removesBoundary(ShardJob job, ShownKey prefix) {
        return job.isRunning() && isInside(job.key(), prefix);
    }

    private static @Nullable String obstacle(ShardStatus status, List<Integer> pieces) {
        ShardStatus.Balancer balancer = Objects.requireNonNull(status.balancer());
        if (balancer.paused()) {
            return "The balancer is paused. Run 'varve shards resume'.";
        }
        return balancer.obstacles().stream()
                .filter(obstacle -> obstacle.rule().equals("keep") && pieces.contains(obstacle.shard()))
                .map(obstacle -> Printable.line(obstacle.text()))
                .findFirst()
                .orElse(null);
    }
}
