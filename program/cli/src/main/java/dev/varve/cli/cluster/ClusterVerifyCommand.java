package dev.varve.cli.cluster;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.ReplicaComparison;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import java.io.IOException;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Compares the replicas. */
@Command(
        name = "verify",
        description = {
            "Compares the data of all members as of one revision, by checksums.",
            "Reads and writes continue. With many keys this takes more than a minute: set --timeout to up" + " to 10m.",
            "-o json prints the answer of /v1/cluster/digests.",
            "Exit code 1: members differ, or one of them did not answer."
        })
public final class ClusterVerifyCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    public ClusterVerifyCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        String page;
        try (VarveClient client = connection.connect()) {
            ToolClient.of(client)
                    .change(
                            "POST",
                            new RequestTarget(Routes.COMPARE)
                                    .with(QueryParameters.TIMEOUT, ParameterText.of(connection.timeout()))
                                    .text());
            page = ConnectionOptions.page(client, Routes.DIGESTS);
        }
        ReplicaComparison digests = ReplicaComparison.parse(page);
        if (output.format() == OutputFormat.TABLE) {
            print(digests.shards().isEmpty() ? "" : "the root, ", digests);
            for (ReplicaComparison.Shard shard : digests.shards()) {
                print("shard " + shard.id() + ", ", shard.comparison());
            }
        } else {
            console.println(page.strip());
        }
        return Boolean.TRUE.equals(digests.equal()) ? ExitCode.OK : ExitCode.FAILED;
    }

    private void print(String group, ReplicaComparison digests) throws IOException {
        console.println(group + "as of revision " + Objects.toString(digests.revision(), "unknown"));
        for (ReplicaComparison.Replica replica : digests.replicas()) {
            console.println(String.format(
                    Locale.ROOT,
                    "  %-12s %s, %s entries%s",
                    replica.node(),
                    replica.digest(),
                    replica.entries(),
                    replica.trouble() != null ? "; NOT READ: " + replica.trouble() : ""));
        }
        for (ReplicaComparison.Difference difference : digests.differences()) {
            console.println("DIFFERS  " + difference.node() + " from key " + difference.start() + " up to "
                    + difference.end() + " (hexadecimal, after the keyspace)");
        }
    }
}
