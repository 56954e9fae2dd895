package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Runs every command of docs/operations/network.md. The machines are directories and loopback addresses of this one,
 * and {@code ssh} changes to such a directory.
 */
@EnabledOnOs(OS.LINUX)
@Execution(ExecutionMode.CONCURRENT)
@Tag("proof")
class NetworkPageTest {

    private static final Path PAGE = Path.of("../docs/operations/network.md");
    private static final Pattern BLOCK = Pattern.compile("(?s)```sh\n(.*?)```");

    private final List<Process> processes = new ArrayList<>();
    private int http;
    private int raft;

    @TempDir
    private Path directory;

    @BeforeEach
    void prepare() throws IOException {
        Files.createFile(directory.resolve("127.0.0.1.err"));
        http = FreePort.find();
        raft = FreePort.find();
        String java = Program.command(List.of("-Xmx160m", "-XX:TieredStopAtLevel=1"), List.of()).stream()
                .map(word -> "'" + word + "'")
                .collect(Collectors.joining(" "));
        program("varve", "exec " + java + " \"$@\"");
        program("ssh", "mkdir -p '" + directory + "'/\"$1\" && cd '" + directory + "'/\"$1\" && exec sh -c \"$2\"");
    }

    private void program(String name, String line) throws IOException {
        Path file = Files.createDirectories(directory.resolve("bin")).resolve(name);
        Files.writeString(file, "#!/bin/sh\n" + line + "\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    @AfterEach
    void stop() {
        processes.forEach(process -> {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
        });
    }

    private Process run(String commands, String machine) throws IOException {
        String here = commands.replace("10.0.0.", "127.0.0.")
                .replace(":8080", ":" + http)
                .replace(":7080", ":" + raft);
        Path place = Files.createDirectories(directory.resolve(machine));
        ProcessBuilder shell = new ProcessBuilder("bash", "-e", "-o", "pipefail", "-c", here)
                .directory(place.toFile())
                .redirectOutput(directory.resolve(machine + ".out").toFile())
                .redirectError(
                        Redirect.appendTo(directory.resolve(machine + ".err").toFile()));
        shell.environment().put("PATH", directory.resolve("bin") + ":" + System.getenv("PATH"));
        Process process = shell.start();
        processes.add(process);
        return process;
    }

    private String said(String file) throws IOException {
        return Files.readString(directory.resolve(file), UTF_8);
    }

    private void await(Process process) throws Exception {
        boolean ended = process.waitFor(5, TimeUnit.MINUTES);
        assertThat(ended && process.exitValue() == 0)
                .as("%s; node 1: %s", said("own.err"), said("127.0.0.1.err"))
                .isTrue();
    }

    @Test
    void threeMachinesBecomeAClusterWithTlsAndTwoUsers() throws Exception {
        List<String> blocks = BLOCK.matcher(Files.readString(PAGE))
                .results()
                .map(block -> block.group(1))
                .toList();
        assertThat(blocks).hasSize(3);
        await(run(blocks.get(0), "own"));
        for (int machine = 1; machine <= 3; machine++) {
            run(blocks.get(1), "127.0.0." + machine);
        }
        await(run(blocks.get(2), "own"));
        assertThat(said("own.out")).endsWith("Turku");

        StringBuilder logs = new StringBuilder();
        for (int machine = 1; machine <= 3; machine++) {
            logs.append(said("127.0.0." + machine + ".err")).append(said("127.0.0." + machine + ".out"));
        }
        assertThat(logs.toString()).contains("user-add");
        for (String file : List.of("own/first-admin", "own/app-secret")) {
            String secret = said(file).replaceFirst("^ann:", "").strip();
            assertThat(secret).startsWith("vrv_");
            assertThat(logs.toString()).as("the logs have no secrets").doesNotContain(secret);
        }
    }
}
