package dev.varve.http.options;

import dev.varve.sequencer.operations.Database;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The options for Redis clients. They hold on every node, also on one without a Redis port, because any node may lead.
 *
 * @param advertised the {@code host:port} that {@code SENTINEL} and {@code CLUSTER} tell clients. Null for the address
 *     of the port; see {@link ServerOptions#advertisedHttp}
 * @param sentinelName the name by which clients ask {@code SENTINEL} for the leader
 * @param databases the number of databases, 1 to 16
 * @param scriptTimeLimit how long a script may compute
 * @param scriptMemoryBytes how much memory a script may allocate; 0 to follow the size of the heap
 * @param cluster whether the port describes itself as a Redis Cluster
 */
public record RespOptions(
        @Nullable String advertised,
        String sentinelName,
        int databases,
        Duration scriptTimeLimit,
        long scriptMemoryBytes,
        boolean cluster) {

    public static final RespOptions DEFAULT = new RespOptions(null, "varve", Database.COUNT, Duration.ofSeconds(30), 0);

    /** Creates options for a port that describes itself as a single Redis. */
    public RespOptions(
            @Nullable String advertised,
            String sentinelName,
            int databases,
            Duration scriptTimeLimit,
            long scriptMemoryBytes) {
        this(advertised, sentinelName, databases, scriptTimeLimit, scriptMemoryBytes, false);
    }

    public RespOptions {
        ServerOptions.checkAdvertised("--advertise-resp", advertised);
        if (!sentinelName.matches("[!-~]{1,255}")) {
            throw new IllegalArgumentException("the name for Sentinel clients (--sentinel-name) is \"" + sentinelName
                    + "\", but must have 1 to 255 visible ASCII characters");
        }
        if (databases < 1 || databases > Database.COUNT) {
            throw new IllegalArgumentException("the number of databases (--resp-databases) is " + databases
                    + ", but must be between 1 and " + Database.COUNT);
        }
    }
}
