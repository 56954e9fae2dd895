package dev.varve.cli.shards;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.cli.Usage;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardRecovery;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Recovers a shard, or the root, from one replica. */
@Command(
        name = "recover",
        description = {
            "Recovers a shard whose majority is lost for good, from one of its replicas.",
            "That replica becomes the only voter, and writes that it lacks are lost. The command says what can be lost,"
                    + " and asks before it changes anything. Read docs/operations/shard-recovery.md first.",
            "-o json prints the recovery."
        })
final class RecoverCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Parameters(paramLabel = "SHARD", description = "The id of the shard, or 0 for the root.")
    private String shard = "";

    @Option(names = "--from", paramLabel = "NODE", required = true, description = "The node that has the replica.")
    private String from = "";

    @Option(names = "--dry-run", description = "Only check the recovery, and say what can be lost.")
    private boolean dryRun;

    @Option(names = "--yes", description = "Do not ask before the shard is recovered.")
    private boolean yes;

    RecoverCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        int id = ShardChange.shardId(shard);
        ShardRecovery recovery;
        try (VarveClient client = connection.connect()) {
            ShardClient shards = new ShardClient(client, console, connection.timeout());
            recovery = check(shards, id);
            warn(recovery);
            if (!dryRun) {
                confirm(recovery);
                console.say("Recovering " + name(recovery) + "...");
                recovery = shards.recover(id, from, true);
            }
        }
        console.println(
                output.format() == OutputFormat.TABLE
                        ? result(recovery)
                        : Printable.json(recovery.toJson().strip()));
        return ExitCode.OK;
    }

    /** Without a leader, a node cannot confirm that a user is still an administrator. Its own secret works. */
    private ShardRecovery check(ShardClient shards, int id) {
        if (id == 0) {
            console.say("Checking the recovery. While the root has no leader, that needs the node's admin secret:"
                    + " run this on its machine, with VARVE_SECRET=$(tail -1 DATA/admin-secret).");
        } else if (shards.rootLacksLeader()) {
            throw new Failure("The root has no leader, so shard " + id + " cannot be recovered yet. Start most of the"
                    + " root's voters, or recover it first with 'varve shards recover 0'. Nothing was changed.");
        }
        return shards.recover(id, from, false);
    }

    private static String name(ShardRecovery recovery) {
        return recovery.shard() == 0 ? "the root" : "shard " + recovery.shard();
    }

    private void warn(ShardRecovery plan) {
        String lost = Printable.line(String.join(", ", plan.lost()));
        console.say("The last entry of " + name(plan) + " on node " + Printable.line(plan.from()) + " is from "
                + plan.lastEntry().truncatedTo(ChronoUnit.SECONDS) + "."
                + (lost.isEmpty() ? "" : " The replicas on " + lost + " do not run."));
        console.say(
                plan.shard() == 0
                        ? "Warning: later changes of users, members and settings are lost. A removed user or secret can"
                                + " be valid again."
                        : "Warning: later writes are lost, also acknowledged ones. A write across shards can be left"
                                + " half done.");
        console.say("Warning: this cannot be undone. All other replicas of " + name(plan)
                + " are deleted, also if their nodes come back.");
    }

    private void confirm(ShardRecovery plan) throws IOException {
        if (!yes && !console.canAsk()) {
            throw new Usage("Cannot ask for confirmation, because standard input is not a terminal. To confirm, add"
                    + " --yes. Nothing was changed.");
        } else if (!yes && !console.confirm("Recover " + name(plan) + "?")) {
            throw new Failure("Nothing was changed.");
        }
    }

    private static String result(ShardRecovery recovery) {
        String subject = recovery.shard() == 0 ? "The root" : "Shard " + recovery.shard();
        String node = Printable.line(recovery.from());
        if (!recovery.recovered()) {
            return subject + " can be recovered from node " + node + ". Nothing was changed.";
        }
        return subject + " is recovered from node " + node + ", in epoch " + recovery.epoch() + ". "
                + (recovery.shard() == 0
                        ? "'varve shards list' shows which shards have no leader."
                        : "It has one replica until others are added.");
    }
}
