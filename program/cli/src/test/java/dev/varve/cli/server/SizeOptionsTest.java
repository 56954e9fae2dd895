package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.Console;
import dev.varve.cli.Usage;
import dev.varve.http.options.ServerOptions;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.storage.io.Ticker;
import java.io.InputStream;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SizeOptionsTest {

    private static final int MIB = 1 << 20;

    private static ServerOptions options(String... arguments) {
        Console console =
                new Console(InputStream.nullInputStream(), System.out, System.err, false, Map.of(), Ticker.system());
        return PlannedServer.of(console, List.of(arguments)).options();
    }

    @Test
    void theLimitsForValuesAndForStringsAreIndependent() {
        assertThat(options().maxStringBytes()).isEqualTo(512 * MIB);
        assertThat(options("--max-value-bytes=64MiB").maxStringBytes()).isEqualTo(512 * MIB);
        assertThat(options("--max-value-bytes=100").maxStringBytes()).isEqualTo(512 * MIB);
        assertThat(options("--max-value-bytes=100", "--max-string-bytes=2047MiB")
                        .maxStringBytes())
                .isEqualTo(2047 * MIB);
        assertThat(options("--max-string-bytes=100").maxValueBytes())
                .isEqualTo(options().maxValueBytes());
    }

    @Test
    void theDefaultForValuesIsAnEighthOfTheHeapAndChangesNoBudget() {
        assertThat(Stream.of(96, 191, 192, 300, 512, 4096)
                        .map(heap -> ValueLimits.defaultValueBytes((long) heap * MIB) / MIB))
                .containsExactly(8, 8, 24, 32, 64, 64);
        assertThat(options("--memory=511MiB").maxValueBytes()).isEqualTo(8 * MIB);
        assertThat(options("--memory=512MiB").maxValueBytes()).isEqualTo(24 * MIB);
        assertThat(options("--memory=512MiB").store().maxValueBytes()).isEqualTo(8 * MIB);
        assertThat(options("--memory=512MiB", "--max-value-bytes=8MiB").maxValueBytes())
                .isEqualTo(8 * MIB);
    }

    @Test
    void aLimitForStringsThatCannotWorkIsRefused() {
        assertThatThrownBy(() -> options("--max-string-bytes=2GiB"))
                .isInstanceOf(Usage.class)
                .hasMessageContaining("--max-string-bytes is");
    }
}
