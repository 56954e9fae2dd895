package dev.varve.bench.peers;

import dev.varve.bench.harness.Processes;
import dev.varve.cli.Failure;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** The other programs that the benchmark needs: the load generators, the peers and other builds of Varve. */
public final class Programs {

    /** The programs, each with its Debian package. */
    private static final Map<String, String> NEEDED =
            Map.of("wrk", "wrk", "h2load", "nghttp2-client", "etcd", "etcd-server");

    private static final long VERSION_SECONDS = 10;
    private static final long BUILD_SECONDS = 900;

    private Programs() {}

    /** Fails with a list of packages to install if a program is missing. */
    static void demand(String... programs) {
        String missing = Arrays.stream(programs)
                .filter(program -> !isInstalled(program))
                .map(NEEDED::get)
                .sorted()
                .collect(Collectors.joining(" "));
        if (!missing.isEmpty()) {
            throw new Failure("A program is missing. On Debian: apt-get install " + missing);
        }
    }

    /** Returns whether a program is on the PATH. */
    public static boolean isInstalled(String program) {
        return Arrays.stream(System.getenv().getOrDefault("PATH", "").split(":", -1))
                .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
    }

    /** Returns the absolute path of the launcher of another build, or fails if that is no program. */
    public static Path launcher(Path given) {
        if (!Files.isRegularFile(given) || !Files.isExecutable(given)) {
            throw new Failure(given + " is not a program. Give the launcher 'varve' of another build.");
        }
        return given.toAbsolutePath();
    }

    /** Returns the path and the version of a build. The launcher of a clone builds first, if need be. */
    public static String describe(Processes processes, Path launcher) {
        List<String> lines = processes.run("version", List.of(launcher.toString(), "--version"), BUILD_SECONDS);
        return launcher + ", " + lines.getLast();
    }

    /**
     * Returns the number of threads for a load generator: half of the processors, so that the servers have the other
     * half.
     */
    static int generatorThreads() {
        return Math.max(1, Runtime.getRuntime().availableProcessors() / 2);
    }

    /** Returns the versions of all programs, in the order of the report. */
    static Map<String, String> versions(Processes processes, Path varve) {
        Map<String, String> versions = new LinkedHashMap<>();
        versions.put("Varve", firstLine(processes, varve.toString(), "--version"));
        versions.put("etcd", firstLine(processes, "etcd", "--version"));
        versions.put("wrk", wrkVersion(processes));
        versions.put("h2load", firstLine(processes, "h2load", "--version"));
        return versions;
    }

    private static String firstLine(Processes processes, String... command) {
        List<String> lines = processes.run("version", List.of(command), VERSION_SECONDS);
        return lines.isEmpty() ? "unknown" : lines.getFirst();
    }

    /** wrk prints its version with its usage, and then fails. */
    private static String wrkVersion(Processes processes) {
        String usage = String.join(" ", processes.run("version", List.of("sh", "-c", "wrk -v; true"), VERSION_SECONDS));
        return usage.toLowerCase(Locale.ROOT).startsWith("wrk ")
                ? usage.substring(0, usage.indexOf('[')).strip()
                : "unknown";
    }
}
