package dev.varve.cli.cluster;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.shards.DrainCommand;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** The commands about a cluster stand under this one. */
@Command(
        name = "cluster",
        description = "Shows a cluster, and changes its members.",
        synopsisSubcommandLabel = "COMMAND")
public final class ClusterCommand implements Callable<Integer> {

    /** The command with those under it. */
    public static CommandLine with(Console console) {
        return new CommandLine(new ClusterCommand())
                .addSubcommand(new ClusterStatusCommand(console))
                .addSubcommand(new ClusterChange.Add(console))
                .addSubcommand(new ClusterChange.Promote(console))
                .addSubcommand(new DrainCommand(console))
                .addSubcommand(new ClusterChange.Remove(console))
                .addSubcommand(new ClusterChange.Transfer(console))
                .addSubcommand(new ClusterVerifyCommand(console));
    }

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() {
        spec.commandLine().usage(spec.commandLine().getErr());
        return ExitCode.USAGE;
    }
}
