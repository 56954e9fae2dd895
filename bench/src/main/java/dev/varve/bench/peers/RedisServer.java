package dev.varve.bench.peers;

import dev.varve.bench.harness.ServerStarter;
import dev.varve.cli.Failure;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** A server for Redis clients, set up so that it syncs every write before it answers. */
enum RedisServer {
    VARVE(Contender.VARVE, "varve"),
    OLDER("older Varve", "older"),
    VALKEY("Valkey", "valkey-server"),
    KVROCKS("Kvrocks", "kvrocks");

    final String title;
    final String program;

    RedisServer(String title, String program) {
        this.title = title;
        this.program = program;
    }

    /** Returns the server that {@code --servers} names. */
    static RedisServer named(String name) {
        return Stream.of(values())
                .filter(server -> server.name().equalsIgnoreCase(name))
                .findFirst()
                .orElseThrow(() ->
                        new Failure("There is no server '" + name + "'; there are varve, older, valkey and kvrocks."));
    }

    boolean isVarve() {
        return this == VARVE || this == OLDER;
    }

    /** BullMQ trims streams with {@code MAXLEN ~}, which Kvrocks refuses. */
    boolean runs(RedisWorkload workload) {
        return this != KVROCKS || !workload.isBullMq();
    }

    /** Returns the command that starts the server with its default memory. */
    List<String> command(Path varve, String directory, int port) {
        String peer = program + " --bind 127.0.0.1 --port " + port + " --dir " + directory;
        return switch (this) {
            case VARVE, OLDER -> varve(varve, directory, ServerStarter.freeAddress(), port);
            case VALKEY -> words(peer + " --appendonly yes --appendfsync always --save "); // The last word is empty.
            case KVROCKS -> words(peer + " --rocksdb.write_options.sync yes");
        };
    }

    /** Returns the command that starts the server with options for little memory. Not for Valkey. */
    List<String> limitedCommand(Path varve, String directory, int port, int mebibytes) {
        return Stream.concat(command(varve, directory, port).stream(), memoryOptions(mebibytes).stream())
                .toList();
    }

    List<String> memoryOptions(int mebibytes) {
        return words(
                isVarve()
                        ? "--memory " + mebibytes + "MiB"
                        : "--rocksdb.block_cache_size " + mebibytes * 3 / 16 + " --rocksdb.write_buffer_size "
                                + mebibytes / 16 + " --rocksdb.max_write_buffer_number 3");
    }

    /** Returns the command that starts a build of Varve. */
    static List<String> varve(Path launcher, String directory, String http, int port) {
        return List.of(
                launcher.toString(), "server", "--data", directory, "--http", http, "--resp", "127.0.0.1:" + port);
    }

    private static List<String> words(String line) {
        return List.of(line.split(" ", -1));
    }
}
