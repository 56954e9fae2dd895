package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.VarveClient;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the commands with a umask of 022, and walks over every file and directory that they have created. */
@Tag("proof")
class FileModesTest {

    private static final List<String> JVM = List.of("-Xmx160m", "-XX:TieredStopAtLevel=1");

    @TempDir
    Path directory;

    @TempDir
    Path logs;

    private List<String> command(List<String> arguments) {
        List<String> command = new ArrayList<>(List.of("sh", "-c", "umask 022 && exec \"$@\"", "sh", "env"));
        command.add("XDG_STATE_HOME=" + directory.resolve("state"));
        command.addAll(Program.command(JVM, arguments));
        return command;
    }

    private void run(String... arguments) throws Exception {
        Path output = logs.resolve("output");
        int code = Program.exitCode(Program.start(command(List.of(arguments)), output));
        assertThat(code).as(Files.readString(output)).isZero();
    }

    private String path(String name) {
        return directory.resolve(name).toString();
    }

    private static Path open(Path path) throws IOException {
        String mode = Files.isDirectory(path) ? "rwxr-xr-x" : "rw-r--r--";
        return Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(mode));
    }

    private static Map<String, String> modes(Path root) throws IOException {
        Map<String, String> modes = new TreeMap<>();
        try (Stream<Path> paths = Files.walk(root)) {
            for (Path path : paths.skip(1).toList()) {
                modes.put(
                        root.relativize(path).toString(),
                        PosixFilePermissions.toString(Files.getPosixFilePermissions(path)));
            }
        }
        return modes;
    }

    private static void assertPrivate(Map<String, String> modes) {
        assertThat(modes).allSatisfy((name, mode) -> assertThat(mode).as(name).endsWith("---"));
    }

    @Test
    void aServerAndItsBackupsRestoresExportsAndImportsLeaveNothingToOtherUsers() throws Exception {
        List<String> existing = List.of("mounted", "volume", "tree");
        for (String name : existing) {
            open(Files.createDirectory(directory.resolve(name)));
        }
        open(Files.writeString(directory.resolve("tree/plain"), "from an earlier export"));
        open(Files.writeString(directory.resolve("keys.csv.part"), "from an interrupted export"));
        Path repository = directory.resolve("mounted");
        try (ServerProcess server = new ServerProcess(logs, this::command).start();
                VarveClient client = server.client()) {
            client.put("plain".getBytes(UTF_8), new byte[] {'1'});
            client.put("in/folder".getBytes(UTF_8), new byte[] {'2'});
            String url = "--url=" + server.url();
            run("backup", "create", path("mounted"), url);
            assertPrivate(modes(repository));
            try (Stream<Path> entries = Files.list(repository)) { // As version 0.6.0 has left them.
                for (Path entry : entries.toList()) {
                    open(entry);
                }
            }
            run("backup", "create", path("mounted"), url);
            run("restore", path("mounted"), "--data", path("volume"));
            for (String target : List.of("keys.ndjson", "keys.csv", "keys.zip")) {
                run("export", path(target), url);
            }
            run("export", path("tree"), "--overwrite", url);
            run("import", path("keys.ndjson"), "--prefix=again/", url);
            assertThat(server.stop()).isZero();
        }

        Map<String, String> modes = modes(directory);
        assertThat(modes).containsKeys("tree/in/folder", "volume/LOCK", "state").containsEntry("keys.zip", "rw-r-----");
        existing.forEach(name -> assertThat(modes.remove(name)).isEqualTo("rwxr-xr-x"));
        assertPrivate(modes);
        assertThat(modes(logs.resolve("data"))).containsEntry("admin-secret", "rw-------");
        assertPrivate(modes(logs.resolve("data")));
    }

    @Test
    void aClusterWithShardsLeavesNothingToOtherUsers() throws Exception {
        int http = FreePort.find();
        Path output = logs.resolve("output");
        Process cluster = Program.start(
                command(List.of(
                        "dev-cluster",
                        "--data=" + path("cluster"),
                        "--shards=2",
                        "--http-port=" + http,
                        "--raft-port=" + (http + 3))),
                output);
        try {
            Eventually.until(
                    "the cluster runs",
                    () -> !cluster.isAlive() || Files.readString(output).contains("try "));
        } finally {
            cluster.destroy();
        }
        assertThat(Program.exitCode(cluster)).as(Files.readString(output)).isZero();

        assertThat(modes(directory)).containsKeys("cluster/n1.log", "cluster/n1/shards/1/LOCK");
        assertPrivate(modes(directory));
    }
}
