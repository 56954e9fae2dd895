package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Each promise of {@code docs/manual/guarantees.md} has tests, and these tests exist. The resource
 * {@code guarantees.txt} names them, so that the page need not.
 */
class GuaranteesTest {

    private static final Path PAGE = Checkout.file("docs/manual/guarantees.md");

    private static final Path LIST =
            Checkout.file("tests/system/src/test/resources/dev/varve/architecture/guarantees.txt");

    /** The bold start of a list item. The group has its text, without a final full stop or comma. */
    private static final Pattern PROMISE = Pattern.compile("(?ms)^- \\*\\*(.+?)[.,]?\\*\\*");

    /** A promise in the list, and the indented lines below it. */
    private static final Pattern ENTRY = Pattern.compile("(?m)^([^#\\s].*)((?:\n +.*)*)");

    private static final Pattern NAMED_TEST = Pattern.compile("(\\w+Test)(?:#(\\w+))?");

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
        return named.group(2) == null ? !methods.isEmpty() : methods.contains(named.group(2));
    }

    /** Returns the tests of a list that do not exist, and its promises that name no test. */
    private static List<String> missingTests(String list) throws IOException {
        List<Path> sources = testSources();
        List<String> missing = new ArrayList<>();
        for (MatchResult entry : ENTRY.matcher(list).results().toList()) {
            List<String> tests =
                    entry.group(2).strip().lines().map(String::strip).toList();
            if (tests.isEmpty()) {
                missing.add(entry.group(1));
            }
            for (String test : tests) {
                if (!exists(sources, test)) {
                    missing.add(test);
                }
            }
        }
        return missing;
    }

    private static List<String> promises(Pattern pattern, Path file) throws IOException {
        return pattern.matcher(Files.readString(file))
                .results()
                .map(promise -> promise.group(1).replaceAll("\\s+", " "))
                .toList();
    }

    @Test
    void theListHasThePromisesOfThePage() throws IOException {
        assertThat(promises(ENTRY, LIST))
                .as("the promises in %s: give each promise of the page its tests there", LIST)
                .isNotEmpty()
                .containsExactlyElementsOf(promises(PROMISE, PAGE));
    }

    @Test
    void eachPromiseNamesTestsThatExist() throws IOException {
        assertThat(missingTests(Files.readString(LIST)))
                .as("tests in %s that are gone, and promises without a test: name the test that now holds it", LIST)
                .isEmpty();
    }

    @Test
    void aMissingClassOrMethodIsFound() throws IOException {
        assertThat(missingTests("""
                # A comment
                Held
                    GuaranteesTest
                    GuaranteesTest#aMissingClassOrMethodIsFound
                Gone
                    GoneTest
                    GuaranteesTest#aMethodThatIsGone
                No test method
                    GuaranteesTest#missingTests
                Without a test
                """))
                .containsExactly(
                        "GoneTest",
                        "GuaranteesTest#aMethodThatIsGone",
                        "GuaranteesTest#missingTests",
                        "Without a test");
    }
}
