package dev.varve.bench.peers;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Steps;
import java.nio.file.Path;
import java.util.List;

/**
 * What the parts of {@code bench/redis} share.
 *
 * @param varve the launcher
 * @param servers Varve, and the peers that are installed
 * @param seconds the length of each measurement
 * @param bullMq the command that runs BullMQ, without its port and number of jobs
 */
record RedisRun(
        Processes processes,
        Steps steps,
        Path varve,
        List<RedisServer> servers,
        int rounds,
        int seconds,
        int warmUpSeconds,
        List<String> bullMq) {}
