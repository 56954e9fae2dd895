package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Profilers send SIGUSR2. */
@Tag("proof")
class SignalTest {

    @TempDir
    private Path directory;

    @Test
    void aNodeSurvivesSigusr2AndWritesNoFile() throws Exception {
        Path working = Files.createDirectory(directory.resolve("working"));
        try (ClusterProcesses cluster = new ClusterProcesses(
                directory.resolve("cluster"),
                List.of("n1"),
                List.of("--memory=40MiB"),
                (from, to, listened) -> listened,
                (name, jvmOptions, arguments) -> Stream.concat(
                                Stream.of("sh", "-c", "cd \"$0\" && exec \"$@\"", working.toString()),
                                Program.command(jvmOptions, arguments).stream())
                        .toList())) {
            cluster.start();

            cluster.signal("n1", "USR2");

            assertThat(cluster.get("n1", "/range?start=a&end=b").statusCode()).isEqualTo(200);
            assertThat(cluster.node("n1").stop()).isZero();
            cluster.assertNoComplaints();
            assertThat(working).isEmptyDirectory();
        }
    }
}
