package dev.varve.bench.check;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.peers.Programs;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * One side of the comparison.
 *
 * @param name "other" or "this"
 * @param faults the faults that are planted in its servers while their work is counted
 */
record Build(String name, Path launcher, List<Patch> faults) {

    private static final long GIT_SECONDS = 120;

    /**
     * Returns the launcher for a commit of a clone, or for the path of a launcher. The launcher of a commit builds when
     * it is first started.
     *
     * @param kept the directory that keeps the files and the build of each commit between runs
     */
    static Path launcher(String commitOrPath, Path clone, Path kept, Processes processes) throws IOException {
        if (Files.isRegularFile(Path.of(commitOrPath))) {
            return Programs.launcher(Path.of(commitOrPath));
        }
        String commit = commit(commitOrPath, clone, processes);
        Path checkout = kept.resolve(commit);
        if (!Files.exists(checkout)) {
            // The rename comes last, so that an interrupted run keeps no partial checkout.
            Path unpacked = Files.createTempDirectory(processes.directory(), "commit-");
            String archive = unpacked + ".tar";
            run(processes, "git", "-C", clone.toString(), "archive", "--output", archive, commit);
            run(processes, "tar", "-xf", archive, "-C", unpacked.toString());
            Files.createDirectories(kept);
            Files.move(unpacked, checkout);
        }
        return Programs.launcher(checkout.resolve("varve"));
    }

    private static String commit(String name, Path clone, Processes processes) {
        List<String> command =
                List.of("git", "-C", clone.toString(), "rev-parse", "--verify", "--end-of-options", name + "^{commit}");
        try {
            return processes.run("git", command, GIT_SECONDS).getLast();
        } catch (Failure e) {
            throw new Failure(
                    "'" + name + "' is neither a commit of this clone nor the launcher 'varve' of a build. "
                            + e.getMessage(),
                    e);
        }
    }

    private static void run(Processes processes, String... command) {
        var _ = processes.run(command[0], List.of(command), GIT_SECONDS);
    }
}
