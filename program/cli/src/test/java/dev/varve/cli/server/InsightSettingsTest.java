package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.Usage;
import dev.varve.http.options.InsightOptions;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

class InsightSettingsTest {

    private static InsightOptions parse(String... arguments) {
        return CommandLine.populateCommand(new InsightSettings(), arguments).options();
    }

    @Test
    void bothCanBeTurnedOff() {
        assertThat(parse()).isEqualTo(InsightOptions.DEFAULT);
        assertThat(parse("--slow-request=2s", "--console=off"))
                .isEqualTo(new InsightOptions(Duration.ofSeconds(2), false));
        assertThat(parse("--slow-request=off", "--console=true")).isEqualTo(new InsightOptions(null, true));
    }

    @ParameterizedTest
    @ValueSource(strings = {"--console=maybe", "--slow-request=100", "--slow-request=2h"})
    void aWrongValueIsRefusedWithTheNameOfItsOption(String argument) {
        assertThatThrownBy(() -> parse(argument))
                .isInstanceOf(Usage.class)
                .hasMessageStartingWith(argument.substring(0, argument.indexOf('=')));
    }

    @Test
    void aServerWithoutAConsolePrintsNoAddressForIt(@TempDir Path directory) {
        try (VarveServer server = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .insight(parse("--console=off"))
                .build())) {
            assertThat(Banner.lines(server, Instant.now())).noneMatch(line -> line.startsWith("console"));
        }
    }
}
