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
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The Redis port of Varve, for what HTTP cannot do. It has no default, since Redis itself may be on port 6379. */
final class RespOption {

    @Option(
            names = "--resp",
            paramLabel = "HOST:PORT",
            description = "Redis: the Redis port of Varve, through which functions are copied. It gets the secret and"
                    + " TLS of --url.")
    private @Nullable String resp;

    boolean isGiven() {
        return resp != null;
    }

    /** Returns the port's address, with the secret of the connection. */
    RedisAddress address(ConnectionOptions connection) {
        boolean tls = connection.url().toLowerCase(Locale.ROOT).startsWith("https:");
        if (resp != null && resp.matches("[^/@]+:[0-9]+")) {
            try {
                return RedisAddress.parse((tls ? "rediss://" : "redis://") + resp, connection.secret());
            } catch (InvalidOptionException e) {
                // Its message is about another form.
            }
        }
        throw new Usage("--resp takes the Redis port of Varve as HOST:PORT, such as 127.0.0.1:6380.");
    }

    /** Connects, and checks that Varve answers there. Only Varve is both a master and a sentinel. */
    RedisConnection connect(ConnectionOptions connection) throws IOException {
        RedisAddress address = address(connection);
        RedisConnection redis;
        try {
            redis = RedisSource.connect(
                    node -> RedisConnection.open(node, connection.tls(), connection.timeout()), address);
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
