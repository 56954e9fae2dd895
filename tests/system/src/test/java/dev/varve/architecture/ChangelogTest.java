package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Each version of the changelog begins with a table that is short enough to be read before every upgrade. */
class ChangelogTest {

    private static final int ROWS_MAX = 10;

    /** The lines of a table that precede its rows. */
    private static final int HEADER_LINES = 2;

    /** Returns the text of each version that has a predecessor, without the marks of its heading. */
    private static List<String> upgrades() throws IOException {
        return Stream.of(Files.readString(Checkout.file("CHANGELOG.md")).split("(?m)^## "))
                .skip(1)
                .filter(version -> !version.startsWith("0.1.0"))
                .toList();
    }

    @Test
    void eachVersionBeginsWithAtMostTenRowsToCheck() throws IOException {
        assertThat(upgrades()).isNotEmpty().allSatisfy(version -> {
            String name = version.lines().findFirst().orElseThrow();
            List<String> sections = List.of(version.split("(?m)^### "));
            assertThat(sections.get(1)).as("the first section of %s", name).startsWith("Check before you upgrade");

            List<String> lines = sections.get(1).lines().toList();
            assertThat(lines)
                    .as("what to check before %s belongs into the table, not into a list", name)
                    .noneMatch(line -> line.startsWith("- "));
            assertThat(lines.stream().filter(line -> line.startsWith("|")).skip(HEADER_LINES))
                    .as("the rows of %s; move a step that concerns few users into a table under its subject", name)
                    .hasSizeLessThanOrEqualTo(ROWS_MAX);
        });
    }
}
