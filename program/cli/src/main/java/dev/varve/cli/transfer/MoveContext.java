package dev.varve.cli.transfer;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.client.VarveClient;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.Outage;
import dev.varve.transfer.compare.StoredKeys;
import dev.varve.transfer.follow.UnfinishedMoves;
import dev.varve.transfer.redis.RedisScope;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;

/** What the steps of a move need that compare Redis with Varve. */
record MoveContext(
        Console console,
        ConnectionOptions connection,
        MoveOptions options,
        RedisScope scope,
        StoredKeys varve,
        VarveClient client,
        Outage outage) {

    static final InstantSource CLOCK = Environment.system().wallClock();

    /** @param wait how long Varve may be away */
    static MoveContext of(
            Console console,
            ConnectionOptions connection,
            MoveOptions options,
            RedisScope scope,
            VarveClient client,
            Duration wait) {
        Outage outage = new Outage(wait, console.ticker(), console::say);
        return new MoveContext(
                console, connection, options, scope, new StoredKeys(client, outage, CLOCK), client, outage);
    }

    UnfinishedMoves moves() {
        return UnfinishedMoves.of(client, outage);
    }

    RespFinder port() {
        return options.resp().finder(connection);
    }

    static Path temporaryDirectory() {
        return Path.of(System.getProperty("java.io.tmpdir"));
    }
}
