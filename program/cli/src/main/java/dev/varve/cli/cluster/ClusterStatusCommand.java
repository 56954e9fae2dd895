package dev.varve.cli.cluster;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.insight.Figures;
import dev.varve.cli.shards.ShardClient;
import dev.varve.cli.shards.ShardText;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.Routes;
import dev.varve.protocol.ShardStatus;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Tells who belongs to a cluster, who leads, and where each node stands. */
@Command(
        name = "status",
        description = {
            "Shows the leader and the level of the cluster, and the role, lag and version of each node.",
            "The information comes from the first server of --url that answers. -o json prints the answer"
                    + " of /v1/cluster.",
            "Exit code 1: there is no leader, a node is not reachable or not a member yet, or a certificate has expired."
                    + " With shards also if 'varve shards list' exits with 1."
        })
public final class ClusterStatusCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    public ClusterStatusCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        String page;
        String scheme;
        ClusterStatus status;
        ShardStatus shards;
        try (VarveClient client = connection.connect()) {
            scheme = client.servers().getFirst().getScheme();
            page = ConnectionOptions.page(client, Routes.CLUSTER);
            status = ClusterStatus.parse(page);
            shards = status.sharded() ? ShardStatus.parse(ShardClient.page(client)) : null;
        }
        if (output.format() == OutputFormat.TABLE) {
            print(status, scheme);
            if (shards != null) {
                print(shards);
            }
        } else {
            console.println(page.strip());
        }
        boolean wholeShards = shards == null || shards.isWhole();
        return isWhole(status) && wholeShards && expired(status).isEmpty() ? ExitCode.OK : ExitCode.FAILED;
    }

    /** Returns whether there is a leader, and all nodes are reachable members. */
    private static boolean isWhole(ClusterStatus status) {
        return status.leader() != null
                && status.absent().isEmpty()
                && status.members().stream()
                        .allMatch(member -> member.reachable() && (member.voter() || member.learner()));
    }

    private static List<ClusterStatus.Certificate> expired(ClusterStatus status) {
        return status.certificates().stream()
                .filter(ClusterStatus.Certificate::expired)
                .toList();
    }

    private void print(ClusterStatus status, String scheme) throws IOException {
        console.println(
                status.cluster() == null
                        ? "single server " + status.node()
                        : "cluster " + status.cluster() + ", term " + status.term() + ", as " + status.node()
                                + " sees it");
        for (ClusterStatus.Member member : status.present()) {
            String state = member.reachable()
                    ? member.role()
                            + (member.voter() ? "" : member.learner() ? ", learner" : ", not a member yet")
                            + (member.trouble() == null ? "" : ", " + member.trouble())
                    : "NOT REACHABLE" + (member.trouble() == null ? "" : ": " + member.trouble());
            console.println(String.format(
                    Locale.ROOT,
                    "  %-12s %-28s applied %,d, %,d behind; %s%s%s",
                    member.name(),
                    member.http() == null ? "-" : scheme + "://" + member.http(),
                    member.appliedIndex(),
                    member.lag(),
                    state,
                    member.version() == null ? "" : "; varve " + member.version(),
                    member.maxLevel() == null ? "" : "; --max-level " + member.maxLevel()));
        }
        for (ClusterStatus.Awaited node : status.absent()) {
            console.println(String.format(
                    Locale.ROOT,
                    "  %-12s %-28s AWAITED as a %s: it was added, but has not joined",
                    node.name(),
                    "-",
                    node.learner() ? "learner" : "voter"));
        }
        if (status.level() != null) {
            console.println("  level " + status.level() + ": the oldest version that can open the data is "
                    + status.oldestVersion());
        }
        for (ClusterStatus.Certificate certificate : expired(status)) {
            console.println("  the certificate of " + certificate.node()
                    + (certificate.port().equals("raft")
                            ? " for other nodes (--raft-tls-cert)"
                            : " for clients (--tls-cert)")
                    + " EXPIRED on " + certificate.expires());
        }
        if (status.leader() == null) {
            console.println("  there is no leader");
        }
    }

    private void print(ShardStatus shards) throws IOException {
        console.println(Figures.counted(shards.shards().size(), "shard")
                + "; the lines above describe the root, which has the members and the users");
        for (ShardStatus.Node node : shards.nodes()) {
            List<ShardStatus.Replica> replicas = shards.shards().stream()
                    .flatMap(shard -> Stream.ofNullable(shard.on(node.name())))
                    .toList();
            if (node.answers()) {
                console.println(String.format(
                        Locale.ROOT,
                        "  %-12s %s, leads %d, %,d behind",
                        node.name(),
                        Figures.counted(replicas.size(), "replica"),
                        replicas.stream().filter(ShardStatus.Replica::leads).count(),
                        replicas.stream()
                                .mapToLong(replica -> Math.max(0, replica.lag()))
                                .sum()));
            }
        }
        for (String problem : ShardText.problems(shards)) {
            console.println("  " + problem);
        }
    }
}
