package dev.varve.cli.transfer;

import dev.varve.cli.ArgumentText;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Usage;
import dev.varve.transfer.redis.Promotions;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisSource;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** What the user says about a Redis database. */
final class RedisOptions {

    @Option(
            names = "--match",
            paramLabel = "PATTERN",
            description = "Redis: import only the keys that match this pattern of SCAN, such as 'app:*'.")
    private @Nullable String match;

    @Option(
            names = "--all-databases",
            description = "Redis: import every database into the one with the same number. The keys of database 3 get"
                    + " the prefix @redis-db/3/.")
    private boolean allDatabases;

    @Option(
            names = "--ask-replica",
            paramLabel = "HOST:PORT",
            split = ",",
            description = "Redis: if this replica has left its master, log in to it with the password of the source,"
                    + " and see whether it was promoted.")
    private List<String> replicas = new ArrayList<>();

    @Mixin
    private RedisTlsOptions tls = new RedisTlsOptions();

    /** Whether any option was given. */
    boolean isGiven() {
        return match != null || allDatabases || !replicas.isEmpty() || tls.isGiven();
    }

    /**
     * Whether every database is read.
     *
     * @throws Usage if the address names one
     */
    boolean allDatabases(RedisAddress address) {
        if (allDatabases && address.database() != 0) {
            throw new Usage("Use --all-databases or the number of a database, not both.");
        }
        return allDatabases;
    }

    /** The pattern of the keys; null for all. */
    byte @Nullable [] match() {
        return match == null ? null : ArgumentText.bytes("The pattern", match, "write ? for each byte beyond ASCII");
    }

    Promotions promotions(RedisAddress address, RedisSource.Connector connector) {
        return new Promotions(connector, address, replicas);
    }

    /** Returns what opens connections to Redis, and to the other nodes of its cluster. */
    RedisSource.Connector connector(RedisAddress address, ConnectionOptions connection) {
        return tls.connector(address, connection);
    }
}
