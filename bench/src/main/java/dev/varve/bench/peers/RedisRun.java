package dev.varve.bench.peers;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Steps;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the parts of {@code bench/redis} share.
 *
 * @param varve the launcher
 * @param older the launcher of an older build; null if there is none
 * @param servers the builds of Varve, and the peers that are installed
 * @param seconds the length of each measurement
 * @param bullMq the command that runs BullMQ, without its port and number of jobs
 */
record RedisRun(
        Processes processes,
        Steps steps,
        Path varve,
        @Nullable Path older,
        List<RedisServer> servers,
        int rounds,
        int seconds,
        int warmUpSeconds,
        List<String> bullMq) {

    /** Returns the launcher for a build of Varve. Peers ignore it. */
    Path launcher(RedisServer server) {
        return server == RedisServer.OLDER && older != null ? older : varve;
    }
}
