package dev.varve.cli.user;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** The commands about users stand under this one. */
@Command(name = "user", description = "Shows and changes users.", synopsisSubcommandLabel = "COMMAND")
public final class UserCommand implements Callable<Integer> {

    /** The command with those under it. */
    public static CommandLine with(Console console) {
        return new CommandLine(new UserCommand())
                .addSubcommand(new UserTask.List(console))
                .addSubcommand(new UserTask.Show(console))
                .addSubcommand(new UserTask.Add(console))
                .addSubcommand(new UserTask.Grant(console))
                .addSubcommand(new UserTask.Revoke(console))
                .addSubcommand(new UserTask.Secret(console))
                .addSubcommand(new UserTask.Disable(console))
                .addSubcommand(new UserTask.Enable(console))
                .addSubcommand(new UserTask.Remove(console));
    }

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() {
        spec.commandLine().usage(spec.commandLine().getErr());
        return ExitCode.USAGE;
    }
}
