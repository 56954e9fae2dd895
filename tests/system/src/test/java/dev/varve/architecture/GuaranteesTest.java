package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Each promise of {@code docs/guarantees.md} names its tests, and these tests exist.
 *
 * <p>The last cell of a row lists test classes, with semicolons between them. A class may be followed by one of its
 * methods in parentheses. The method is written as words, so that a browser can wrap the cell.
 */
class GuaranteesTest {

    private static final Path ROOT = Checkout.ROOT;

    /** A table whose last column is {@code tests}. The group has its rows. */
    private static final Pattern TABLE = Pattern.compile("\\| tests \\|\n.*\n((?:\\|.*\n)+)");

    private static final Pattern NAMED_TEST = Pattern.compile("`(\\w+Test)`(?: \\(([\\w ]+)\\))?");

    private static final Pattern TEST_METHOD = Pattern.compile("(?s)@(?:Parameterized)?Test\\b.*?\\bvoid (\\w+)\\(");

    private static List<Path> testSources() throws IOException {
        List<Path> sources = new ArrayList<>();
        for (Path module : Checkout.modules()) {
            Path directory = module.resolve("src/test/java");
            if (Files.isDirectory(directory)) {
                try (Stream<Path> files = Files.walk(directory)) {
                    files.forEach(sources::add);
                }
            }
        }
        return sources;
    }

    /** Returns the test methods of the classes with this simple name. */
    private static List<String> testMethods(List<Path> sources, String type) throws IOException {
        List<String> methods = new ArrayList<>();
        for (Path file : sources) {
            if (file.endsWith(type + ".java")) {
                TEST_METHOD.matcher(Files.readString(file)).results().forEach(method -> methods.add(method.group(1)));
            }
        }
        return methods;
    }

    private static boolean exists(List<Path> sources, String entry) throws IOException {
        Matcher named = NAMED_TEST.matcher(entry);
        if (!named.matches()) {
            return false;
        }
        List<String> methods = testMethods(sources, named.group(1));
        String words = named.group(2);
        return words == null ? !methods.isEmpty() : methods.stream().anyMatch(words.replace(" ", "")::equalsIgnoreCase);
    }

    /** Returns the entries of the column {@code tests} that name no test. An empty cell is such an entry. */
    private static List<String> missingTests(String page) throws IOException {
        List<String> rows = TABLE.matcher(page)
                .results()
                .flatMap(table -> table.group(1).lines())
                .toList();
        assertThat(rows).as("the rows with promises").isNotEmpty();
        List<Path> sources = testSources();
        List<String> missing = new ArrayList<>();
        for (String row : rows) {
            String[] cells = row.split("\\|", -1);
            for (String entry : cells[cells.length - 2].split(";", -1)) {
                if (!exists(sources, entry.strip())) {
                    missing.add(entry.strip());
                }
            }
        }
        return missing;
    }

    @Test
    void eachPromiseNamesTestsThatExist() throws IOException {
        assertThat(missingTests(Files.readString(ROOT.resolve("docs/guarantees.md"))))
                .as("tests that docs/guarantees.md names, but that are gone: name the test that now holds the promise")
                .isEmpty();
    }

    @Test
    void aMissingClassOrMethodIsFound() throws IOException {
        assertThat(missingTests("""
                | promise | tests |
                | --- | --- |
                | held | `GuaranteesTest`; `GuaranteesTest` (a missing class or method is found) |
                | gone | `GoneTest`; `GuaranteesTest` (a method that is gone) |
                | no test method | `GuaranteesTest` (missing tests) |
                | without a test | |
                """))
                .containsExactly(
                        "`GoneTest`",
                        "`GuaranteesTest` (a method that is gone)",
                        "`GuaranteesTest` (missing tests)",
                        "");
    }
}
