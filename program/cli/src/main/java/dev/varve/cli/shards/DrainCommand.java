package dev.varve.cli.shards;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Empties a node of a cluster with shards. */
@Command(
        name = "drain",
        description = {
            "Moves all replicas of shards, and the vote, away from a node, and waits for the result.",
            "The node can then be removed. It need not run. The drain goes on if this command is stopped.",
            "-o json prints the answer of /v1/shards. Exit code 1: the drain cannot go on for now."
        })
public final class DrainCommand implements Callable<Integer> {

    /** The least time between two lines about the same replicas. */
    private static final long REPEAT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Parameters(paramLabel = "ID", description = "The --node-id of the node.")
    private String id = "";

    @Option(names = "--stop", description = "End the drain, so that the node gets replicas again.")
    private boolean stop;

    public DrainCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        String name = Printable.of(id);
        ShardStatus status;
        try (VarveClient client = connection.connect()) {
            ShardClient shards = new ShardClient(client, console, connection.timeout());
            status = shards.drain(id, !stop);
            if (!stop) {
                console.say("Draining " + name + ". That goes on if this command is stopped.");
                status = follow(shards, status);
            }
        }
        if (output.format() != OutputFormat.TABLE) {
            console.println(Printable.json(status.toJson().strip()));
        } else if (stop) {
            console.println(name + " can get replicas again.");
        } else {
            console.println(name + " has no replica and no vote. Remove it with 'varve cluster remove " + name + "'.");
        }
        return ExitCode.OK;
    }

    /** Shows the progress until the node is empty. Fails if an obstacle lasts for the time limit of a request. */
    private ShardStatus follow(ShardClient shards, ShardStatus first) throws IOException {
        long movingNanos = console.ticker().nanos();
        long saidNanos = movingNanos;
        String said = "";
        for (ShardStatus status = first; ; status = shards.next()) {
            ShardStatus.Node node = status.node(id);
            long now = console.ticker().nanos();
            if (node == null) { // The list has each node with a replica or a vote.
                return status;
            } else if (!node.draining()) {
                throw new Failure("The drain of " + Printable.of(id) + " was stopped.");
            } else if (node.replicas() == 0 && !node.votes()) {
                return status;
            }
            List<ShardJob> moves = status.jobs().stream()
                    .filter(job -> job.isRunning() && id.equals(job.from()))
                    .toList();
            String obstacle = moves.isEmpty() ? obstacle(status) : null;
            movingNanos = obstacle == null ? now : movingNanos;
            if (obstacle != null && now - movingNanos >= connection.timeout().toNanos()) {
                throw new Failure(obstacle + " The drain then goes on by itself.");
            }
            String left = "  " + ShardText.left(node) + (obstacle == null ? "" : ". " + obstacle);
            if (!left.equals(said) || (!moves.isEmpty() && now - saidNanos >= REPEAT_NANOS)) {
                console.say(left);
                moves.forEach(job -> console.say("    " + ShardText.line(job)));
                said = left;
                saidNanos = now;
            }
        }
    }

    private @Nullable String obstacle(ShardStatus status) {
        ShardStatus.Balancer balancer = Objects.requireNonNull(status.balancer());
        if (balancer.paused()) {
            return "The balancer is paused. Run 'varve shards resume'.";
        }
        return balancer.obstacles().stream()
                .filter(obstacle -> obstacle.rule().equals("drain") && id.equals(obstacle.node()))
                .map(obstacle -> Printable.line(obstacle.text()))
                .findFirst()
                .orElse(null);
    }
}
