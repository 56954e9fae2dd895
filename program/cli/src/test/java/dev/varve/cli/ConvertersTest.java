package dev.varve.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine.TypeConversionException;

class ConvertersTest {

    @Test
    void sizesHaveUnitsOf1024() {
        Sizes sizes = new Sizes();
        assertThat(sizes.convert("0")).isZero();
        assertThat(sizes.convert("4096")).isEqualTo(4096);
        assertThat(sizes.convert("64k")).isEqualTo(64 << 10);
        assertThat(sizes.convert("8MiB")).isEqualTo(8 << 20);
        assertThat(sizes.convert("1gb")).isEqualTo(1 << 30);
        assertThat(sizes.convert("7B")).isEqualTo(7);
        for (String wrong : List.of("", "-1", "1.5g", "k", "1 k", "99999999999t", "1x")) {
            assertThatThrownBy(() -> sizes.convert(wrong)).as(wrong).isInstanceOf(TypeConversionException.class);
        }
    }

    @Test
    void durationsAreShownAsTheyAre() {
        assertThat(List.of(1L, 1500L, 90_000L, 120_000L, 7_200_000L).stream()
                        .map(Duration::ofMillis)
                        .map(Durations::show))
                .containsExactly("1ms", "1500ms", "90s", "2m", "2h");
    }

    @Test
    void durationsHaveAUnitAndAreAboveZero() {
        Durations durations = new Durations();
        assertThat(durations.convert("500ms")).isEqualTo(Duration.ofMillis(500));
        assertThat(durations.convert("10s")).isEqualTo(Duration.ofSeconds(10));
        assertThat(durations.convert("2m")).isEqualTo(Duration.ofMinutes(2));
        assertThat(durations.convert("2min")).isEqualTo(Duration.ofMinutes(2));
        assertThat(durations.convert("1h")).isEqualTo(Duration.ofHours(1));
        assertThat(durations.convert("7d")).isEqualTo(Duration.ofDays(7));
        for (String wrong : List.of("", "10", "s", "0s", "-1s", "1w", "1.5s")) {
            assertThatThrownBy(() -> durations.convert(wrong)).as(wrong).isInstanceOf(TypeConversionException.class);
        }
    }

    /** No shell expands it behind {@code --data=}, nor in a file. */
    @Test
    void aTildeIsTheHomeDirectory(@TempDir Path home) {
        Paths paths = new Paths(Map.of("HOME", home.toString()));
        assertThat(paths.convert("~/store")).isEqualTo(home.resolve("store"));
        assertThat(paths.convert("~")).isEqualTo(home);
        for (String other : List.of("./~/store", "~store", "/a/~/b", "-", "")) {
            assertThat(paths.convert(other)).isEqualTo(Path.of(other));
        }
        assertThat(new Paths(Map.of()).convert("~")).isEqualTo(Path.of(System.getProperty("user.home")));
        assertThatThrownBy(() -> paths.convert("a\0b"))
                .isInstanceOf(TypeConversionException.class)
                .hasMessageContaining("LC_ALL=C.UTF-8");
    }

    /** Where versions that did not expand it have made one, its files are used further on. */
    @Test
    void aDirectoryThatIsCalledTildeStaysInUse(@TempDir Path home) throws IOException {
        Path literal = Path.of("~", "paths-test");
        Files.createDirectories(literal);
        try {
            Paths paths = new Paths(Map.of("HOME", home.toString()));
            assertThat(paths.convert("~/paths-test")).isEqualTo(literal).matches(Paths::isLiteral);
            Files.createDirectory(home.resolve("paths-test"));
            assertThat(paths.convert("~/paths-test")).isEqualTo(home.resolve("paths-test"));
        } finally {
            Files.delete(literal);
            Files.delete(literal.getParent());
        }
    }

    @Test
    void distanceCountsEdits() {
        assertThat(Spelling.distance("kitten", "sitting")).isEqualTo(3);
        assertThat(Spelling.distance("", "abc")).isEqualTo(3);
        assertThat(Spelling.distance("abc", "abc")).isZero();
    }
}
