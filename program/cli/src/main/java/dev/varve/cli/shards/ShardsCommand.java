package dev.varve.cli.shards;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** The parent of the commands about shards. */
@Command(
        name = "shards",
        description = "Divides the keys of a cluster among its nodes.",
        synopsisSubcommandLabel = "COMMAND")
public final class ShardsCommand implements Callable<Integer> {

    @Spec
    private CommandSpec spec = CommandSpec.create();

    /** Returns the command with its subcommands. */
    public static CommandLine with(Console console) {
        return new CommandLine(new ShardsCommand())
                .addSubcommand(new ShardChange.Enable(console))
                .addSubcommand(new ShardListCommand(console))
                .addSubcommand(new ShardChange.Split(console))
                .addSubcommand(new ShardChange.Merge(console))
                .addSubcommand(new ShardChange.Move(console))
                .addSubcommand(new RecoverCommand(console))
                .addSubcommand(new ShardChange.Cancel(console))
                .addSubcommand(new KeepCommand(console))
                .addSubcommand(new BalancerCommand.Pause(console))
                .addSubcommand(new BalancerCommand.Resume(console))
                .addSubcommand(new BalancerCommand.Limits(console));
    }

    @Override
    public Integer call() {
        spec.commandLine().usage(spec.commandLine().getErr());
        return ExitCode.USAGE;
    }
}
