package dev.varve.cli.backup;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** The commands about backups stand under this one. */
@Command(
        name = "backup",
        description = {
            "Makes, lists, checks and prunes backups.",
            "A repository is a directory or an S3-compatible bucket. 'varve restore' restores from it."
        },
        synopsisSubcommandLabel = "COMMAND")
public final class BackupCommand implements Callable<Integer> {

    /** The command with those under it. */
    public static CommandLine with(Console console) {
        return new CommandLine(new BackupCommand())
                .addSubcommand(new BackupCreateCommand(console))
                .addSubcommand(new BackupRunCommand(console))
                .addSubcommand(new BackupListCommand(console))
                .addSubcommand(new BackupLogCommand(console))
                .addSubcommand(new BackupVerifyCommand(console))
                .addSubcommand(new BackupPruneCommand(console))
                .addSubcommand(new BackupDeleteCommand(console))
                .addSubcommand(new BackupReportCommand(console))
                .addSubcommand(new BackupStatusCommand(console))
                .addSubcommand(new BackupDropCommand(console));
    }

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() {
        spec.commandLine().usage(spec.commandLine().getErr());
        return ExitCode.USAGE;
    }
}
