package dev.varve.bench.everything;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class CoverageTest {

    @Test
    void commandsAndRoutesOnKeysWithoutARowAreNamed() {
        List<Row> rows = Stream.of(
                        "MULTI ; <GET $key# ;> EXEC",
                        "XINFO GROUPS $jobs // DEL $jobs",
                        "GET /v1/key?key=a == HGET a b")
                .map(RequestRows::parse)
                .toList();
        List<String> commands =
                List.of("get", "exec", "del", "hget", "xinfo", "xinfo|groups", "xinfo|stream", "xinfo|help", "acl|cat");
        String openApi = """
                {"paths":{"/v1/key":{"get":{"responses":{}},"put":{}},"/v1/shards/move":{"post":{}},"/":{"get":{}}},
                 "components":{"schemas":{"Entry":{}}}}""";

        assertThat(Coverage.missing(rows, commands, openApi))
                .containsExactly("DEL", "HGET", "XINFO STREAM", "PUT /v1/key");
    }

    @Test
    @Tag("proof")
    void everyCommandAndEveryRouteOnKeysOfTheServerHasARow(@TempDir Path directory) {
        List<String> program = List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                "dev.varve.cli.Main");

        int exitCode = new CommandLine(new EverythingBench(Console.system(), program))
                .execute("--list", "--rows=^PING$", "--output=" + directory);

        assertThat(exitCode).isEqualTo(ExitCode.OK);
    }
}
