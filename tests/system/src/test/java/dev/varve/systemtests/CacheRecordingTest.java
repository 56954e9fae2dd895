package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import dev.varve.testkit.Eventually;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The AOT cache of an unpacked archive, with a JVM that only writes caches and shows its arguments. */
@Tag("proof")
class CacheRecordingTest {

    @TempDir
    private Path directory;

    private Path home = Path.of("");

    /** The launcher sees only the machine that a test describes. It lists each recorder before it goes on. */
    @BeforeEach
    void unpack() throws IOException {
        directory = directory.toRealPath();
        home = directory.resolve("varve 1");
        write(
                "varve 1/bin/varve",
                Files.readString(Checkout.file("packaging/varve"))
                        .replace("PROC=/proc", "PROC='" + directory.resolve("proc") + "'")
                        .replace("CGROUPS=/sys/fs/cgroup", "CGROUPS='" + directory.resolve("cgroup") + "'")
                        .replace("df -Pk \"$dist\"", "cat '" + directory.resolve("df") + "'")
                        .replace("EUID", "{FAKE_UID:-$EUID}")
                        .replace("(0|", "(${FAKE_UID:-0}|")
                        .replace("nice -n 19 ", "")
                        .replace("RECORDING_DELAY_SECONDS=10", "RECORDING_DELAY_SECONDS=0")
                        .replace("\"$budget\" &)", "\"$budget\" & echo $! >>'" + directory + "/recorders')"));
        write("varve 1/classpath", "varve-cli-1.jar\n");
        write("varve 1/lib/varve-cli-1.jar", "");
        write("varve 1/runtime/release", "JAVA_VERSION=\"25.0.3\"\n");
        // The server that records varve.aot does not start while the file `hold` exists.
        write("varve 1/runtime/bin/java", """
            #!/bin/sh
            test='%s'
            for argument; do
                case $argument in -XX:AOTCacheOutput=*) cache=${argument#*=} ;; esac
            done
            [ -n "$cache" ] || { printf '%%s\\n' "$@"; exit; }
            echo "${cache##*/}$JAVA_TOOL_OPTIONS$NOTIFY_SOCKET$VARVE_DATA" >>"$test/recorded"
            [ -e "$test/fail" ] || : >"$cache"
            if [ -e "$test/hold" ] && [ "${cache##*/}" = varve.aot ]; then
                echo $$ >"$test/pid" && mv "$test/pid" "$test/held"
                while [ -e "$test/hold" ]; do sleep 0.05; done
            fi
            """.formatted(directory));
        chmod(home.resolve("runtime/bin/java"), "rwxr-xr-x");
        chmod(home, "rwxr-xr-x");
        write("recorders", "");
        write("recorded", "");
        describe(8192, 4096, "max", 0, 4096);
    }

    /** All amounts are in MiB. */
    private void describe(long total, long available, String limit, long used, long disk) throws IOException {
        write("proc/meminfo", "MemTotal: %d kB\nMemAvailable: %d kB\n".formatted(total << 10, available << 10));
        write("proc/self/cgroup", "0::/\n");
        write("cgroup/memory.max", (limit.equals("max") ? limit : Long.parseLong(limit) << 20) + "\n");
        write("cgroup/memory.current", (used << 20) + "\n");
        write(
                "df",
                "Filesystem 1024-blocks Used Available Capacity Mounted on\na disk 9 9 " + (disk << 10) + " 5% /\n");
    }

    @Test
    void theFirstStartRecordsTheCachesOnceAndWithoutTheSettingsOfTheUser() throws Exception {
        Map<String, String> settings =
                Map.of("JAVA_TOOL_OPTIONS", "-javaagent:a.jar", "NOTIFY_SOCKET", "notify", "VARVE_DATA", "data");
        start(settings, "server");
        awaitRecorders();

        assertThat(cacheOf("server")).endsWith("/varve 1/varve.aot");
        assertThat(cacheOf("get", "key")).endsWith("/varve 1/varve-short.aot");
        assertThat(lines("recorders")).hasSize(1);
        assertThat(lines("recorded")).containsExactly("varve-short.aot", "varve.aot", "varve-cluster.aot");
        assertThat(home).isDirectoryNotContaining("glob:**/training*");
    }

    @Test
    void startsDuringARecordingNeitherWaitNorRecordNorUseAnUnfinishedCache() throws Exception {
        write("hold", "");
        cacheOf("server");
        awaitHeldServer();

        assertThat(cacheOf("server")).isEmpty();
        awaitEnd(Long.parseLong(lines("recorders").getLast()));
        Files.delete(directory.resolve("hold"));
        awaitRecorders();

        assertThat(lines("recorded")).hasSize(3);
        assertThat(cacheOf("server")).isNotEmpty();
    }

    @Test
    void aKilledRecordingLeavesNoServerAndIsRepeated() throws Exception {
        write("hold", "");
        cacheOf("server");
        long server = awaitHeldServer();
        ProcessHandle trainer = ProcessHandle.of(server).orElseThrow().parent().orElseThrow();
        ProcessHandle recorder = trainer.parent().orElseThrow();
        List<ProcessHandle> all = recorder.descendants().toList();
        recorder.destroyForcibly();
        awaitEnd(recorder.pid());
        trainer.destroyForcibly();
        awaitEnd(server);
        for (ProcessHandle process : all) {
            awaitEnd(process.pid());
        }
        Files.delete(directory.resolve("hold"));

        // A `sleep` of the killed shell may hold the lock a moment longer.
        while (cacheOf("server").isEmpty()) {
            awaitRecorders();
            assertThat(lines("recorders")).hasSizeLessThan(100);
        }
        awaitRecorders();
        assertThat(home).isDirectoryNotContaining("glob:**/training*");
    }

    @Test
    void aFailedRecordingLeavesItsLogAndIsNotRepeated() throws Exception {
        write("fail", "");
        cacheOf("server");
        awaitRecorders();

        assertThat(cacheOf("server")).isEmpty();
        assertThat(lines("recorders")).hasSize(1);
        assertThat(home.resolve("training.log")).exists();
    }

    @Test
    void aMoveOrAnotherJavaLeadsToOneFurtherRecording() throws Exception {
        start(Map.of(), "--record-cache");
        cacheOf("server");
        assertThat(lines("recorders")).isEmpty();

        for (String version : List.of("25.0.4", "25.0.3", "25.0.4")) {
            write("varve 1/runtime/release", "JAVA_VERSION=\"" + version + "\"\n");
            cacheOf("server");
            awaitRecorders();
        }
        assertThat(lines("recorders")).hasSize(1);

        home = Files.move(home, directory.resolve("moved"));
        cacheOf("server");
        awaitRecorders();
        assertThat(lines("recorded")).hasSize(9);
    }

    @ParameterizedTest
    @CsvSource({
        "8192, 4096,  512,    0, 4096, --data=d,      0",
        "1536, 1400,  max,    0, 4096, --data=d,      0",
        "8192,  900,  max,    0, 4096, --data=d,      0",
        "8192, 4096, 4096, 3500, 4096, --data=d,      0",
        "8192, 4096, 4096,    0, 4096, --memory=4GiB, 0",
        "8192, 4096,  max,    0,  900, --data=d,      0",
        "8192, 4096, 4096,  100, 4096, --memory=2GiB, 1"
    })
    void aRecordingNeedsRoom(long total, long available, String limit, long used, long disk, String option, int count)
            throws Exception {
        describe(total, available, limit, used, disk);

        cacheOf("server", option);
        awaitRecorders();

        assertThat(lines("recorders")).hasSize(count);
    }

    @ParameterizedTest
    @ValueSource(strings = {"rwxrwxr-x", "rwxr-xrwx"})
    void aDirectoryThatOthersCanWriteGetsNoCache(String mode) throws Exception {
        chmod(write("varve 1/varve.aot", ""), "rw-r--r--");
        chmod(home, mode);

        assertThat(cacheOf("server")).isEmpty();
        assertThat(lines("recorders")).isEmpty();
    }

    @Test
    void aCacheThatAnotherUserCouldHaveWrittenIsNotUsed() throws Exception {
        start(Map.of(), "--record-cache");
        Path cache = home.resolve("varve.aot");
        assertThat(cacheOf("server")).isNotEmpty();

        assertThat(start(Map.of("FAKE_UID", "54321"), "server")).noneMatch(CacheRecordingTest::isCache);
        for (String mode : List.of("rw-rw-r--", "rw-r--rw-")) {
            chmod(cache, mode);
            assertThat(cacheOf("server")).isEmpty();
        }
        chmod(cache, "rw-r--r--");
        Files.createSymbolicLink(cache, Files.move(cache, directory.resolve("elsewhere")));
        assertThat(cacheOf("server")).isEmpty();
    }

    /** Returns the JVM's option for the cache, or an empty string. */
    private String cacheOf(String... arguments) throws Exception {
        return start(Map.of(), arguments).stream()
                .filter(CacheRecordingTest::isCache)
                .findFirst()
                .orElse("");
    }

    private static boolean isCache(String argument) {
        return argument.startsWith("-XX:AOTCache=");
    }

    /** Returns the arguments of the JVM. They pass through a pipe, which stays open while any process has it. */
    private List<String> start(Map<String, String> environment, String... arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of(
                "bash",
                "-o",
                "pipefail",
                "-c",
                "bash \"$@\" 2>&1 5>&1 | cat",
                "bash",
                home.resolve("bin/varve").toString()));
        command.addAll(List.of(arguments));
        Path output = directory.resolve("output");
        ProcessBuilder process = new ProcessBuilder(command).redirectOutput(output.toFile());
        process.environment().keySet().removeIf(name -> name.matches("VARVE_.*|.*JAVA.*_OPTIONS"));
        process.environment().putAll(environment);
        assertThat(Program.exitCode(process.start())).isZero();
        return lines("output");
    }

    private long awaitHeldServer() throws Exception {
        Eventually.until("a server is held", () -> Files.exists(directory.resolve("held")));
        return Long.parseLong(lines("held").getFirst());
    }

    private void awaitRecorders() throws Exception {
        for (String pid : lines("recorders")) {
            awaitEnd(Long.parseLong(pid));
        }
    }

    /** An orphan that has ended may never be reaped. It then has no command. */
    private static void awaitEnd(long pid) {
        Eventually.until(
                "process " + pid + " ends",
                () -> ProcessHandle.of(pid)
                        .flatMap(process -> process.info().command())
                        .isEmpty());
    }

    private List<String> lines(String name) throws IOException {
        return Files.readAllLines(directory.resolve(name));
    }

    private Path write(String name, String content) throws IOException {
        Path file = directory.resolve(name);
        Files.createDirectories(file.getParent());
        return Files.writeString(file, content);
    }

    private static void chmod(Path file, String mode) throws IOException {
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(mode));
    }
}
