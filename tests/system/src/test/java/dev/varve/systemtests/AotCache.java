package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.VarveClient;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * An AOT cache of the program under test, made once for each build. With it a server takes half the processor time
 * until it is ready, and the tests start hundreds of them.
 */
final class AotCache {

    private static final List<String> OPTIONS = options(Path.of("target").toAbsolutePath());

    private AotCache() {}

    /** What each JVM gets that runs the program; nothing where there is no cache. */
    static List<String> options() {
        return OPTIONS;
    }

    private static List<String> options(Path target) {
        Path cache = target.resolve("program.aot");
        Path training = target.resolve("training");
        // The JVM says nothing if a cache does not fit.
        List<String> options = List.of("-XX:AOTCache=" + cache, "-Xlog:aot=off", "-Xlog:cds=off");
        if (!Program.isPackaged()) {
            return List.of(); // No cache can be made of classes in directories.
        }
        try {
            delete(training);
            Files.createDirectories(training);
            if (!Program.isOlderThan(cache)) {
                Files.deleteIfExists(cache);
                record(cache, training);
            }
            // Some caches have every JVM crash that starts with them.
            Process start = Program.start(Program.plainCommand(options, List.of("--version")), training.resolve("out"));
            boolean works = Files.exists(cache) && Program.exitCode(start) == 0;
            delete(training);
            if (!works) {
                Files.deleteIfExists(cache);
            }
            return works ? options : List.of();
        } catch (IOException | RuntimeException | AssertionError e) {
            System.out.println("The tests run without an AOT cache, so they take longer: " + e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return List.of();
    }

    /** Runs a node of a cluster, which needs more classes than a single server. Its JVM writes the cache at its end. */
    private static void record(Path cache, Path directory) throws IOException, InterruptedException {
        List<String> recording = List.of("-XX:AOTCacheOutput=" + cache, "-XX:TieredStopAtLevel=1");
        try (ServerProcess node = new ServerProcess(
                        directory,
                        line -> Program.plainCommand(recording, line),
                        "--raft=127.0.0.1:" + FreePort.find(),
                        "--bootstrap");
                VarveClient client = node.start().client()) {
            client.put("key".getBytes(UTF_8), "value".getBytes(UTF_8));
            client.get("key".getBytes(UTF_8));
            node.stop();
        }
    }

    private static void delete(Path directory) throws IOException {
        if (Files.exists(directory)) {
            try (Stream<Path> files = Files.walk(directory)) {
                for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(file);
                }
            }
        }
    }
}
