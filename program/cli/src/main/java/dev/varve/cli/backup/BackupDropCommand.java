package dev.varve.cli.backup;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Printable;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Makes the nodes forget a repository. */
@Command(
        name = "drop",
        description = {
            "Removes a repository from the status, which ends its warnings and alarms.",
            "It deletes no backup. The next report about the repository adds it again. Needs the right admin."
        })
final class BackupDropCommand implements Callable<Integer> {

    private final Console console;

    @Parameters(
            paramLabel = "NAME",
            description = "The name that 'varve backup status' shows, or a path to the directory.")
    private String name = "";

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    BackupDropCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        String dropped;
        try (VarveClient client = connection.connect()) {
            dropped = dropByNameOrPath(client);
        }
        console.println("Dropped " + Printable.of(dropped) + " from the status. Its backups were not touched.");
        return ExitCode.OK;
    }

    /** The status names a directory by its real path, while the other commands take any path to it. */
    private String dropByNameOrPath(VarveClient client) {
        try {
            return drop(client, name);
        } catch (RefusedException e) {
            if (name.isEmpty() || !e.code().equals(ErrorCode.INVALID_ARGUMENT.code())) {
                throw e;
            }
            return drop(client, RepositoryLabel.real(Path.of(name)).toString());
        }
    }

    private static String drop(VarveClient client, String repository) {
        RequestTarget target = new RequestTarget(Routes.BACKUP_STATUS).with(QueryParameters.REPOSITORY, repository);
        var _ = ToolClient.of(client).document("DELETE", target.text(), null, null);
        return repository;
    }
}
