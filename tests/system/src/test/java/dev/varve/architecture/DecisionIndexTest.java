package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The index in {@code docs/decisions/README.md} lists each decision, and no other. */
class DecisionIndexTest {

    private static final Path DECISIONS = Checkout.file("docs/decisions");

    private static final Pattern LINK = Pattern.compile("]\\((\\d{4}-[^)]+\\.md)\\)");

    private static List<String> files() throws IOException {
        try (Stream<Path> files = Files.list(DECISIONS)) {
            return files.map(file -> file.getFileName().toString())
                    .filter(name -> name.matches("\\d{4}-.+\\.md"))
                    .sorted()
                    .toList();
        }
    }

    private static List<String> listed() throws IOException {
        return LINK.matcher(Files.readString(DECISIONS.resolve("README.md")))
                .results()
                .map(link -> link.group(1))
                .toList();
    }

    /** Returns the line of the index for a decision, whose file begins with {@code # NUMBER. TITLE}. */
    private static String lineOf(String file) throws IOException {
        String title = Files.readAllLines(DECISIONS.resolve(file)).getFirst().replaceFirst("^# \\d+\\. ", "");
        return "- [%d](%s): %s".formatted(Integer.parseInt(file.substring(0, 4)), file, title);
    }

    @Test
    void eachDecisionIsListed() throws IOException {
        List<String> listed = listed();
        List<String> missing = new ArrayList<>();
        for (String file : files()) {
            if (!listed.contains(file)) {
                missing.add(lineOf(file));
            }
        }
        assertThat(missing)
                .withFailMessage(
                        "Add each of these lines to docs/decisions/README.md, under the heading of its subject."
                                + " Break a line of more than 120 columns after the colon.%n%s",
                        String.join("\n", missing))
                .isEmpty();
    }

    @Test
    void eachListedDecisionExistsAndIsListedOnce() throws IOException {
        assertThat(listed())
                .as("the links in docs/decisions/README.md; correct or remove the line that is wrong")
                .isNotEmpty()
                .doesNotHaveDuplicates()
                .isSubsetOf(files());
    }
}
