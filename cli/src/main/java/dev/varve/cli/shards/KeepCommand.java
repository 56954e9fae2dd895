package dev.varve.cli.shards;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.KeyOptions;
import dev.varve.cli.Prefixes;
import dev.varve.cli.Usage;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShownKey;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Keeps the keys of a prefix in one shard. */
@Command(
        name = "keep",
        description = {
            "Keeps all keys with a prefix in one shard.",
            "Splits inside the prefix are refused from then on. The prefix must lie in one shard already."
        })
final class KeepCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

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
        try (VarveClient client = connection.connect()) {
            new ShardClient(client, console, connection.timeout()).keep(bytes, !stop);
        }
        String subject = "The keys that begin with " + ShardText.key(ShownKey.shortened(bytes));
        console.println(subject + (stop ? " are no longer kept together." : " stay in one shard."));
        return ExitCode.OK;
    }
}
