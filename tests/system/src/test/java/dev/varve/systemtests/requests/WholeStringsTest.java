package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.LauncherOptions;
import dev.varve.systemtests.Program;
import dev.varve.systemtests.ServerProcess;
import dev.varve.systemtests.requests.Wire.Answer;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** With {@code --memory=512MiB}, commands hold a string of 30 MiB whole, although the value limit is 24 MiB. */
@Tag("proof")
class WholeStringsTest {

    private static final String MEMORY = "--memory=512MiB";
    private static final int BYTES = 30 << 20;

    private final String value = "0123456789".repeat(BYTES / 10);

    @Test
    void commandsReadAndCompareAStringOfThirtyMebibytes(@TempDir Path directory) throws IOException {
        int port = FreePort.find();
        List<String> jvm = LauncherOptions.of(List.of("server", MEMORY));
        try (ServerProcess _ = new ServerProcess(
                                directory, line -> Program.command(jvm, line), MEMORY, "--resp=127.0.0.1:" + port)
                        .start();
                Wire wire = new Wire(port, null)) {
            assertThat(wire.call("HSET", "h", "f", value)).asString().contains("--max-value-bytes");
            set(wire);
            assertIsValue(wire.call("MGET", "k"));
            assertIsValue(wire.call("GETEX", "k", "EX", "1000"));
            assertThat(wire.call("SET", "k", "new", "IFEQ", value.substring(1) + "x"))
                    .hasToString("$-1");
            assertThat(wire.call("DELIFEQ", "k", "other")).hasToString(":0");
            assertIsValue(wire.call("GETDEL", "k"));
            assertThat(wire.call("EXISTS", "k")).hasToString(":0");

            set(wire);
            assertThat(wire.call("DELIFEQ", "k", value)).hasToString(":1");
            set(wire);
            assertThat(wire.call("SET", "k", "new", "IFEQ", value)).hasToString("+OK");
            assertThat(wire.call("STRLEN", "k")).hasToString(":3");
        }
    }

    private void set(Wire wire) throws IOException {
        assertThat(wire.call("SET", "k", value)).hasToString("+OK");
    }

    private void assertIsValue(Answer answer) {
        assertThat(answer).asString().contains("$" + BYTES + "\r\n" + value.substring(0, 100));
        assertThat(answer.bytes()).isEqualTo(BYTES);
    }
}
