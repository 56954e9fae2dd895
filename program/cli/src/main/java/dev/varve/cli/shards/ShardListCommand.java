package dev.varve.cli.shards;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardStatus;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Lists the shards. */
@Command(
        name = "list",
        description = {
            "Shows the keys and the nodes of each shard, the kept prefixes, the running jobs, and what hinders the balancer.",
            "It also shows pins, retired shards, and the reasons for the balancer's last splits and merges.",
            "DATA estimates the live keys and values. FILES is the disk space of a replica, which shrinks later.",
            "Keys that the user may not read are hidden. -o json prints the answer of /v1/shards.",
            "Exit code 1: a range has no shard, a shard has no leader, or a replica does not run."
        })
final class ShardListCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    ShardListCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        String page;
        try (VarveClient client = connection.connect()) {
            page = ShardClient.page(client);
        }
        ShardStatus status = ShardStatus.parse(page);
        List<String> lines =
                output.format() == OutputFormat.TABLE ? ShardText.list(status) : List.of(Printable.json(page.strip()));
        for (String line : lines) {
            console.println(line);
        }
        if (lines.isEmpty()) {
            console.println("There are no shards: each node holds all data. See 'varve help shards enable'.");
        }
        return status.isWhole() ? ExitCode.OK : ExitCode.FAILED;
    }
}
