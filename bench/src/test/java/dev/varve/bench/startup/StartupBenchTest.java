package dev.varve.bench.startup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class StartupBenchTest {

    private static final List<String> PROGRAM = List.of(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "--enable-native-access=ALL-UNNAMED",
            "-cp",
            System.getProperty("java.class.path"),
            "dev.varve.cli.Main");

    @Test
    void aNewServerIsMeasuredSecondBySecondAndLeavesNothingBehind(@TempDir Path directory) throws IOException {
        int exitCode = new CommandLine(new StartupBench(Console.system(), PROGRAM))
                .execute("--rounds=1", "--seconds=2", "--warm-up=0", "--keys=1000", "--output=" + directory);
        assertThat(exitCode).isEqualTo(ExitCode.OK);
        // A busy machine may answer no put within a given second. The load waits for all answers, so the sum has some.
        assertThat(Files.readString(directory.resolve("startup.md")))
                .containsPattern("\\| second 1 \\| [0-9,]+ \\|")
                .containsPattern("\\| second 2 \\| [0-9,]+ \\|")
                .containsPattern("\\| first 3 s \\| [1-9][0-9,]* \\|")
                .contains(
                        "| 1000 logins, seconds |",
                        "| first read after a kill, seconds |",
                        "| opening after a kill, seconds |")
                .doesNotContain("second 3", "last 5 s", "NaN");
        assertThat(Files.readString(directory.resolve("startup.json")))
                .contains("\"second-2\":{\"Varve\":{", "\"perSecond\":", "\"p99Micros\":", "\"readySeconds\":");
        try (Stream<Path> files = Files.list(directory)) {
            assertThat(files.map(file -> file.getFileName().toString()).filter(name -> !name.startsWith("run-")))
                    .containsExactlyInAnyOrder("startup.md", "startup.json", "startup.svg");
        }
        try (Stream<Path> stores = Files.find(directory, 2, (file, attributes) -> file.endsWith("data"))) {
            assertThat(stores).isEmpty();
        }
    }
}
