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
 * @param failures receives what makes the run fail once its report is written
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
        List<String> bullMq,
        List<String> failures) {

    /** Makes the run fail at its end, unless the problem is null. */
    void failIf(String where, @Nullable String problem) {
        if (problem != null) {
            steps.say(where + ": " + problem);
            failures.add(where + ": " + problem);
        }
    }

    /** Returns the launcher for a build of Varve. Peers ignore it. */
    Path launcher(RedisServer server) {
        return server == RedisServer.OLDER && older != null ? older : varve;
    }
}
