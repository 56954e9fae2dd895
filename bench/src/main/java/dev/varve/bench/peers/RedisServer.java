package dev.varve.bench.peers;

import dev.varve.bench.harness.ServerStarter;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** A server for Redis clients, set up so that it syncs every write before it answers. */
enum RedisServer {
    VARVE(Contender.VARVE, "varve"),
    VALKEY("Valkey", "valkey-server"),
    KVROCKS("Kvrocks", "kvrocks");

    final String title;
    final String program;

    RedisServer(String title, String program) {
        this.title = title;
        this.program = program;
    }

    /** BullMQ trims streams with {@code MAXLEN ~}, which Kvrocks refuses. */
    boolean runs(RedisWorkload workload) {
        return this != KVROCKS || !workload.isBullMq();
    }

    /** Returns the command that starts the server in a directory, which is named as its program. */
    List<String> command(Path varve, int port) {
        String peer = "--bind 127.0.0.1 --port " + port + " --dir " + program;
        String arguments = switch (this) {
            case VARVE ->
                "server --data " + program + " --http " + ServerStarter.freeAddress() + " --resp 127.0.0.1:" + port;
            case VALKEY -> peer + " --appendonly yes --appendfsync always --save "; // The last word is empty.
            case KVROCKS -> peer + " --rocksdb.write_options.sync yes";
        };
        return Stream.concat(Stream.of(this == VARVE ? varve.toString() : program), Stream.of(arguments.split(" ", -1)))
                .toList();
    }
}
