package dev.varve.cli.transfer;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Usage;
import dev.varve.transfer.InvalidOptionException;
import dev.varve.transfer.redis.RedisAddress;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Names the Redis port of Varve, if the server cannot know the address under which it is reached. */
final class RespOption {

    @Option(
            names = "--resp",
            paramLabel = "HOST:PORT",
            description = "Redis: the Redis port of Varve, which functions, --follow and AOF files use. For a cluster,"
                    + " name several nodes, separated by commas. Default: the servers of --url are asked.")
    private @Nullable String resp;

    boolean isGiven() {
        return resp != null;
    }

    /** @throws Usage if the option is malformed */
    RespFinder finder(ConnectionOptions connection) {
        if (resp == null) {
            return new RespFinder(connection, List.of());
        } else if (resp.matches("[^/@,]+:[0-9]+(,[^/@,]+:[0-9]+)*")) {
            try {
                List<RedisAddress> named = Stream.of(resp.split(",", -1))
                        .map(each -> RedisAddress.parse("redis://" + each.strip(), null))
                        .toList();
                return new RespFinder(connection, named);
            } catch (InvalidOptionException e) {
                // Its message is about another form.
            }
        }
        throw new Usage("--resp takes the Redis port of Varve as HOST:PORT, such as 127.0.0.1:6380.");
    }
}
