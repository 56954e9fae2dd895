package dev.varve.cli.server;

import dev.varve.http.options.ClusterSettings;
import dev.varve.server.VarveServer;
import dev.varve.storage.Store;
import dev.varve.storage.StoreStats;
import dev.varve.storage.io.ByteSizes;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** What a server says when it has started. */
final class Banner {

    private Banner() {}

    static List<String> lines(VarveServer server, Instant now) {
        StoreStats stats = server.store().stats();
        String url = url(server);
        List<String> lines = new ArrayList<>(List.of(
                "data    " + data(server),
                "store   " + store(server.store(), stats, now),
                "opened  " + opening(stats),
                "http    " + url));
        InetSocketAddress resp = server.respAddress();
        if (resp != null) {
            lines.add("redis   " + new HostPort(resp.getAddress().getHostAddress(), resp.getPort()));
        }
        ClusterSettings cluster = server.options().cluster();
        if (cluster != null) {
            lines.add("raft    " + new HostPort(cluster.raftHost(), cluster.raftPort()) + ", node '"
                    + server.options().nodeId() + "' of a cluster");
        }
        if (server.options().insight().console()) {
            lines.add("console " + url + "/console/");
        }
        lines.add("try     " + command(server, url));
        return lines;
    }

    /** A command that works on this machine as it is. */
    private static String command(VarveServer server, String url) {
        if (!server.needsSecret()) {
            return "curl -X PUT \"" + url + "/v1/key?key=myKey\" -d \"myValue\"";
        }
        return "varve user " + (server.needsFirstUser() ? "add ann --admin" : "list") + " --data "
                + quoted(data(server));
    }

    private static String data(VarveServer server) {
        return server.options().data().toAbsolutePath().normalize().toString();
    }

    /** For a shell. */
    private static String quoted(String path) {
        return path.matches("[A-Za-z0-9/._-]+") ? path : "'" + path.replace("'", "'\\''") + "'";
    }

    private static String store(Store store, StoreStats stats, Instant now) {
        Duration age = Duration.between(Instant.ofEpochMilli(store.createdMillis()), now);
        if (stats.revision() == 0 && age.toMinutes() == 0) {
            return "new";
        }
        return String.format(
                Locale.ROOT,
                "%s old; revision %,d; log %s; tables %s",
                show(age),
                stats.revision(),
                ByteSizes.show(stats.logBytes()),
                ByteSizes.show(stats.tableBytes()));
    }

    private static String show(Duration age) {
        return age.toDays() > 0
                ? age.toDays() + " days"
                : age.toHours() > 0 ? age.toHours() + " h" : Math.max(0, age.toMinutes()) + " min";
    }

    private static String opening(StoreStats stats) {
        String opening = String.format(
                Locale.ROOT, "in %.2f s, %,d records replayed", stats.openNanos() / 1e9, stats.replayedRecords());
        return stats.cutBytes() == 0
                ? opening
                : opening + ", " + ByteSizes.show(stats.cutBytes()) + " of unacknowledged writes truncated";
    }

    /** The URL to paste: a wildcard address is no address to connect to. */
    static String url(VarveServer server) {
        InetSocketAddress address = server.httpAddress();
        String host = address.getAddress().isAnyLocalAddress()
                ? "127.0.0.1"
                : address.getAddress().getHostAddress();
        return (server.options().tls() == null ? "http://" : "https://") + new HostPort(host, address.getPort());
    }
}
