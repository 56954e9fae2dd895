package dev.varve.cli.cluster;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.Routes;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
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
        try (VarveClient client = connection.connect()) {
            scheme = client.servers().getFirst().getScheme();
            page = ConnectionOptions.page(client, Routes.CLUSTER);
        }
        ClusterStatus status = ClusterStatus.parse(page);
        if (output.format() == OutputFormat.TABLE) {
            print(status, scheme);
        } else {
            console.println(page.strip());
        }
        return isWhole(status) && expired(status).isEmpty() ? ExitCode.OK : ExitCode.FAILED;
    }

    /** Returns whether there is a leader, and all nodes are reachable members. */
    private static boolean isWhole(ClusterStatus status) {
        return status.leader() != null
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
        for (ClusterStatus.Member member : status.members()) {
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
        if (status.level() != null) {
            console.println("  level " + status.level() + ": the oldest version that can "
                    + (status.cluster() == null ? "open the data" : "join") + " is " + status.oldestVersion());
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
}
