package dev.varve.cli.user;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.UserStatus;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Shows who the server takes the sender for. */
@Command(name = "whoami", description = "Shows the user and the rights that belong to the secret in use.")
public final class WhoamiCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    public WhoamiCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        try (VarveClient client = connection.connect()) {
            UserStatus user = UserStatus.parse(ToolClient.of(client)
                    .document("GET", "/v1/whoami", null, null)
                    .text());
            console.println(user.name() + ": " + RightWords.of(user.settings()));
        }
        return ExitCode.OK;
    }
}
