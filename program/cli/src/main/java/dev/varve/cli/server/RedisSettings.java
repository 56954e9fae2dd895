package dev.varve.cli.server;

import dev.varve.cli.Durations;
import dev.varve.cli.Sizes;
import dev.varve.cli.Usage;
import dev.varve.http.options.RespOptions;
import dev.varve.storage.io.ByteSizes;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options for Redis clients. */
final class RedisSettings {

    private static final Duration SCRIPT_TIME_MAX = Duration.ofHours(1);

    @Option(
            names = "--advertise-resp",
            paramLabel = "HOST:PORT",
            converter = HostPort.Converter.class,
            description =
                    "Address at which Redis clients reach this server, for those that ask it as a Sentinel or a cluster."
                            + " Default: that of --resp, as for --advertise-http.")
    private @Nullable HostPort advertised;

    @Option(
            names = "--sentinel-name",
            paramLabel = "NAME",
            defaultValue = "varve",
            description = "Name by which Sentinel clients ask for the leader. Default: ${DEFAULT-VALUE}.")
    private String sentinelName = "";

    @Option(
            names = "--resp-cluster",
            description = "Appear as a Redis Cluster whose one master has all slots, for programs that need one.")
    private boolean cluster;

    @Option(
            names = "--resp-databases",
            paramLabel = "N",
            defaultValue = "16",
            description = "Number of databases for Redis clients. With 1, keys that begin with @redis-db/ are ordinary"
                    + " keys. Default: ${DEFAULT-VALUE}.")
    private int databases;

    @Option(
            names = "--script-time-limit",
            paramLabel = "DURATION",
            defaultValue = "30s",
            converter = Durations.class,
            description = "How long a Lua script can compute. One that takes longer fails and writes nothing."
                    + " Default: ${DEFAULT-VALUE}.")
    private Duration scriptTime = Duration.ZERO;

    @Option(
            names = "--script-memory-limit",
            paramLabel = "SIZE",
            converter = Sizes.class,
            description = "How much memory a Lua script can allocate, at most a third of the heap."
                    + " Default: a quarter of the heap, from 64MiB to 1GiB.")
    private @Nullable Long scriptMemory;

    RespOptions options() {
        return new RespOptions(
                advertised == null ? null : advertised.toString(),
                sentinelName,
                databases,
                Usage.unlessWithin(
                        "--script-time-limit", scriptTime, Duration.ofMillis(1), SCRIPT_TIME_MAX, Durations::show),
                scriptMemory == null
                        ? 0
                        : Usage.unlessWithin(
                                "--script-memory-limit", scriptMemory, 1L << 20, 1L << 30, ByteSizes::show),
                cluster);
    }
}
