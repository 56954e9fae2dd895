package dev.varve.cli.transfer;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Failure;
import dev.varve.cli.Usage;
import dev.varve.transfer.InvalidOptionException;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The Redis port of Varve, for what HTTP cannot do. It has no default, since Redis itself may be on port 6379. */
final class RespOption {

    @Option(
            names = "--resp",
            paramLabel = "HOST:PORT",
            description =
                    "Redis: the Redis port of Varve, for functions, --follow and AOF files. It gets the secret and"
                            + " TLS of --url. For a cluster, name several nodes, separated by commas.")
    private @Nullable String resp;

    private final AtomicInteger attempts = new AtomicInteger();

    boolean isGiven() {
        return resp != null;
    }

    /** Returns the addresses of the port, with the secret of the connection. */
    private List<RedisAddress> addresses(ConnectionOptions connection) {
        boolean tls = connection.url().toLowerCase(Locale.ROOT).startsWith("https:");
        if (resp != null && resp.matches("[^/@,]+:[0-9]+(,[^/@,]+:[0-9]+)*")) {
            try {
                return Stream.of(resp.split(",", -1))
                        .map(each -> RedisAddress.parse(
                                (tls ? "rediss://" : "redis://") + each.strip(), connection.secret()))
                        .toList();
            } catch (InvalidOptionException e) {
                // Its message is about another form.
            }
        }
        throw new Usage("--resp takes the Redis port of Varve as HOST:PORT, such as 127.0.0.1:6380.");
    }

    /** Connects to the next node that answers, so that a repetition leaves a node which has no leader. */
    RedisConnection open(ConnectionOptions connection) throws IOException {
        List<RedisAddress> addresses = addresses(connection);
        for (int left = addresses.size() - 1; ; left--) {
            RedisAddress address = addresses.get(Math.floorMod(attempts.getAndIncrement(), addresses.size()));
            try {
                return RedisConnection.open(address, connection.tls(), connection.timeout());
            } catch (IOException e) {
                if (left == 0) {
                    throw e;
                }
            }
        }
    }

    /** Connects, and checks that Varve answers there. Only Varve is both a master and a sentinel. */
    RedisConnection connect(ConnectionOptions connection) throws IOException {
        RedisConnection redis;
        try {
            redis = RedisSource.connect(
                    _ -> open(connection), addresses(connection).getFirst());
        } catch (TransferException e) {
            throw new Failure("--resp: " + e.getMessage(), e);
        }
        try {
            if (redis.ask("SENTINEL", "MYID") instanceof RedisConnection.Refusal refusal) {
                throw new Failure("--resp must name the Redis port of Varve, but " + resp
                        + (refusal.isUnknownCommand() ? " is another server." : " answers: " + refusal.message()));
            }
            return redis;
        } catch (IOException | RuntimeException e) {
            redis.close();
            throw e;
        }
    }
}
