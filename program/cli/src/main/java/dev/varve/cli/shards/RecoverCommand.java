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
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardRecovery;
import dev.varve.protocol.ShardRestoreAnswer;
import dev.varve.protocol.ShardStatus;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Recovers a shard or the root from one replica, or all of them. */
@Command(
        name = "recover",
        description = {
            "Recovers a shard whose majority is lost for good, from one of its replicas.",
            "That replica becomes the only voter, and writes that it lacks are lost. The command says what can be lost,"
                    + " and asks before it changes anything. Read docs/manual/troubles.md#recover-shards first.",
            "Each node first keeps a copy of its replica. 'varve restore COPY --all --into URL' reads its keys.",
            "A shard that has lost all replicas needs --restored or --empty.",
            "-o json prints the recovery. With --all it prints the recoveries, and the shards without a leader."
        })
final class RecoverCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Parameters(arity = "0..1", paramLabel = "SHARD", description = "The id of the shard, or 0 for the root.")
    private @Nullable String shard;

    @Option(names = "--from", paramLabel = "NODE", description = "The node that has the replica, or gets the new one.")
    private @Nullable String from;

    @Option(
            names = "--all",
            description = "Recover the root and each shard that has lost its majority, from its best replica. After an"
                    + " interruption, run the command again.")
    private boolean all;

    @Option(
            names = "--restored",
            description = "No replica is left: use the store that 'varve restore --shard' has put on the node.")
    private boolean restored;

    @Option(
            names = "--empty",
            description = "No replica is left: give up all keys of the shard. A shard that has been merged is only"
                    + " removed, and needs no --from.")
    private boolean empty;

    @Option(names = "--dry-run", description = "Only check the recovery, and say what can be lost.")
    private boolean dryRun;

    @Option(names = "--yes", description = "Do not ask before the shard is recovered.")
    private boolean yes;

    RecoverCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (restored || empty) {
            if (all || shard == null || (restored && (empty || from == null))) {
                throw new Usage("Give a shard, --from NODE, and either --restored or --empty.");
            }
            return recoverLost(ShardChange.shardId(shard));
        } else if (all && shard == null && from == null) {
            return recoverAll();
        } else if (all || shard == null || from == null) {
            throw new Usage("Give either a shard and --from NODE, or --all.");
        }
        return recoverOne(ShardChange.shardId(shard), from);
    }

    private int recoverAll() throws IOException {
        try (VarveClient client = connection.connect()) {
            ShardClient shards = new ShardClient(client, console, connection.timeout());
            RecoverAll groups = new RecoverAll(shards, console, !yes);
            groups.plan();
            Set<Integer> planned = groups.planned();
            String names = groups.plannedNames();
            if (!planned.isEmpty()) {
                warn(planned.contains(0), planned.stream().anyMatch(id -> id != 0), "these shards");
                groups.warnOfDonors();
                warnOfMerges(planned, shards);
                shards.copies().planWarnings().forEach(console::say);
            }
            if (dryRun) {
                print(
                        shards,
                        groups.toJson(),
                        (planned.isEmpty() ? "Nothing is to be recovered." : "These can be recovered: " + names + ".")
                                + " Nothing was changed.");
                return groups.hasRefusals() ? ExitCode.FAILED : ExitCode.OK;
            } else if (!planned.isEmpty()) {
                confirm(shards, names);
                groups.carryOut();
            }
            boolean complete = groups.awaitLeaders();
            String recovered = groups.recovered().isEmpty()
                    ? "Nothing was recovered."
                    : "Recovered " + String.join(", ", groups.recovered()) + ".";
            print(shards, groups.toJson(), recovered + (complete ? " The root and all shards have a leader." : ""));
            if (!complete) {
                throw new Failure(groups.remedies());
            }
            return ExitCode.OK;
        }
    }

    private void print(ShardClient shards, String json, String words) throws IOException {
        CopyReport copies = shards.copies();
        copies.resultWarnings().forEach(console::say);
        if (output.format() != OutputFormat.TABLE) {
            console.println(Printable.json(copies.addTo(json, dryRun).strip()));
            return;
        }
        for (String line : copies.result()) {
            console.println(line);
        }
        console.println(words);
    }

    private int recoverOne(int id, String node) throws IOException {
        try (VarveClient client = connection.connect()) {
            ShardClient shards = new ShardClient(client, console, connection.timeout());
            ShardRecovery recovery = check(shards, id, node);
            warn(recovery);
            if (id != 0) {
                shards.copies().donorWarnings(id, recovery).forEach(console::say);
                warnOfMerges(Set.of(id), shards);
            }
            shards.copies().planWarnings().forEach(console::say);
            if (!dryRun) {
                confirm(shards, name(recovery.shard()));
                console.say("Recovering " + name(recovery.shard()) + "...");
                recovery = shards.recover(id, node, true);
            }
            boolean mayBeDivided = !dryRun && !shards.copies().donors(id).isEmpty();
            print(shards, recovery.toJson(), result(recovery) + (mayBeDivided ? rest(shards.status()) : ""));
        }
        return ExitCode.OK;
    }

    /** A shard whose keys have several donors gives some of them to a new shard, which has no replica yet. */
    private static String rest(ShardStatus status) {
        String names = status.shards().stream()
                .filter(shard -> shard.leader() == null)
                .map(shard -> name(shard.id()))
                .collect(Collectors.joining(", "));
        return names.isEmpty()
                ? ""
                : " No leader is confirmed for " + names + ": 'varve shards recover --all' does the rest.";
    }

    private int recoverLost(int id) throws IOException {
        try (VarveClient client = connection.connect()) {
            ShardClient shards = new ShardClient(client, console, connection.timeout());
            requireRoot(shards, id);
            ShardRestoreAnswer restore = shards.restore(id, from, empty, false);
            RestoreWords.warnings(restore, shards.copies().donors(id)).forEach(console::say);
            shards.copies().planWarnings().forEach(console::say);
            if (!dryRun) {
                String name = name(restore.restore().shard());
                confirm(shards, name);
                console.say("Recovering " + name + "...");
                restore = shards.restore(id, restore.restore().from(), empty, true);
            }
            print(shards, restore.toJson(), RestoreWords.result(restore.restore()));
        }
        return ExitCode.OK;
    }

    private ShardRecovery check(ShardClient shards, int id, String node) {
        if (id == 0) {
            announceCheckOfRoot(shards, console);
        }
        requireRoot(shards, id);
        return shards.recover(id, node, false);
    }

    private static void requireRoot(ShardClient shards, int id) {
        if (id != 0 && shards.rootLacksLeader()) {
            throw new Failure("The root has no leader, so shard " + id + " cannot be recovered yet. Start most of the"
                    + " root's voters, or recover it first with 'varve shards recover 0'. Nothing was changed.");
        }
    }

    /** Without a leader, a node cannot confirm that a user is still an administrator. Its own secret works. */
    static void announceCheckOfRoot(ShardClient shards, Console console) {
        console.say(
                shards.hasAdminSecret()
                        ? "Checking the recovery."
                        : "Checking the recovery. While the root has no leader, that needs the node's admin secret: run"
                                + " this on its machine, with VARVE_SECRET=$(tail -1 DATA/admin-secret).");
    }

    static String name(int shard) {
        return shard == 0 ? "the root" : "shard " + shard;
    }

    private void warn(ShardRecovery plan) {
        String lost = Printable.line(String.join(", ", plan.lost()));
        console.say("The last entry of " + name(plan.shard()) + " on node " + Printable.line(plan.from()) + " is from "
                + plan.lastEntry().truncatedTo(ChronoUnit.SECONDS) + "."
                + (lost.isEmpty() ? "" : " The replicas on " + lost + " do not run."));
        warn(plan.shard() == 0, plan.shard() != 0, name(plan.shard()));
    }

    private void warn(boolean ofRoot, boolean ofShards, String name) {
        if (ofRoot) {
            console.say("Warning: later changes of users, members and settings are lost. A removed user or secret can"
                    + " be valid again.");
        }
        if (ofShards) {
            console.say("Warning: later writes are lost, also acknowledged ones. A write across shards can be left"
                    + " half done.");
        }
        console.say("Warning: this cannot be undone. All other replicas of " + name
                + " are deleted, also if their nodes come back.");
    }

    /** Only the lost replicas of a target and those of its source know whether a logged merge was given up. */
    private void warnOfMerges(Set<Integer> recovered, ShardClient shards) {
        ShardStatus status = shards.status();
        for (ShardJob job : status.jobs()) {
            Integer partner = job.partner();
            ShardStatus.Shard source = partner == null ? null : status.shard(partner);
            if (job.isRunning() && recovered.contains(job.shard()) && source != null && source.leader() == null) {
                console.say("Warning: this can complete the merge of shard " + job.shard() + " with shard " + partner
                        + ", which has no leader. Later writes of shard " + partner + " are then lost too, even if its"
                        + " nodes come back. If you can, start these nodes first.");
            }
        }
    }

    private void confirm(ShardClient shards, String name) throws IOException {
        String lack = shards.copies().planWarnings().isEmpty() ? "" : " without these copies";
        if (!yes && !console.canAsk()) {
            throw new Usage("Cannot ask for confirmation, because standard input is not a terminal. To confirm, add"
                    + " --yes. Nothing was changed.");
        } else if (!yes && !console.confirm("Recover " + name + lack + "?")) {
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
