package dev.varve.cli.transfer;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.Failure;
import dev.varve.cli.Printable;
import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.transfer.Meter;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.redis.OwnStore;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisFunctions;
import dev.varve.transfer.redis.RedisKey;
import dev.varve.transfer.redis.RedisSink;
import dev.varve.transfer.redis.RedisTarget;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;

/** The options of an export to Redis, and its preparation. */
final class RedisExport {

    @Mixin
    private RespOption resp = new RespOption();

    @Mixin
    private RedisTlsOptions tls = new RedisTlsOptions();

    private @Nullable String whyNoLibraries;

    boolean isGiven() {
        return resp.isGiven() || tls.isGiven();
    }

    /** Returns the number of keys for the progress bar; -1 if nobody sees it, or the count fails. */
    static long count(Console console, VarveClient client, RangeQuery range) {
        try {
            return console.terminal() ? client.count(range) : -1;
        } catch (VarveException e) {
            return -1;
        }
    }

    /**
     * Reads the functions, and checks Redis. Nothing is written yet.
     *
     * @param source the store that is exported
     * @param prefix that of the keys which the sink will get
     * @param overwrite whether Redis may have keys
     */
    RedisSink open(
            RedisAddress address,
            ConnectionOptions connection,
            OwnStore source,
            byte[] prefix,
            boolean overwrite,
            Meter keys)
            throws IOException {
        RedisTarget target = new RedisTarget(address, tls.connector(address, connection), source);
        try {
            Map<String, byte[]> libraries = libraries(connection);
            if (!overwrite) {
                target.requireEmpty(onlyDatabase(address, prefix));
            }
            return new RedisSink(target, libraries, overwrite, keys);
        } catch (IOException | RuntimeException e) {
            target.close();
            throw e;
        }
    }

    /** A server or user that cannot show functions can still export keys. A wrong {@code --resp} fails at once. */
    private Map<String, byte[]> libraries(ConnectionOptions connection) throws IOException {
        try (RedisConnection varve = resp.finder(connection).connect()) {
            return RedisFunctions.list(varve);
        } catch (TransferException e) {
            if (resp.isGiven()) {
                throw new Failure(
                        e.getMessage() + " Leave out --resp, and add --leave-out functions, to export only the keys.",
                        e);
            }
            whyNoLibraries = String.valueOf(e.getMessage()).replaceFirst("\\.?$", ".");
            return Map.of();
        }
    }

    /** Returns the database of Redis that gets all keys with a prefix; null if they can go into several. */
    private static @Nullable Integer onlyDatabase(RedisAddress address, byte[] prefix) {
        int database = address.database() != 0
                ? address.database()
                : RedisKey.of(prefix).database();
        return database == 0 && (prefix.length == 0 || prefix[0] == '@') ? null : database;
    }

    /** Says what became of the functions, and what Redis lacks. Returns whether the options allow that. */
    boolean report(Console console, RedisSink sink, LossOptions leaveOut) {
        List<Loss> losses = new ArrayList<>(sink.losses());
        if (whyNoLibraries != null) {
            losses.add(new Loss(Loss.Kind.FUNCTIONS, "Functions were not exported. " + whyNoLibraries));
        } else if (sink.libraries() > 0) {
            console.say("Loaded " + Wording.count(sink.libraries(), "library", "libraries") + " of functions.");
        }
        sink.omissions().findings().forEach(console::say);
        if (sink.conflicts().count() > 0) {
            console.say(Printable.line(sink.conflicts().describe("Redis")));
        }
        return leaveOut.report(console, losses)
                && sink.omissions().isEmpty()
                && sink.conflicts().count() == 0;
    }
}
