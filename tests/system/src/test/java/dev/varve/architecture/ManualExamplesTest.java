package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The Java examples of the documentation compile.
 *
 * <p>Each example is a region of a class {@code ManualExamples} among the tests of its module. A manual shows the
 * example in a hybrid snippet (JEP 413), which names the class and the region and repeats the text. So the example can
 * be read in the source of the manual, and this test compares the two.
 */
class ManualExamplesTest {

    private static final Path ROOT = Checkout.ROOT;

    /** The colon makes a region begin on the next line. Without it, javadoc finds a blank line and a mismatch. */
    private static final Pattern REGION = Pattern.compile("(?ms)^ *// @start region=(\\w+) :\n(.*?)\n *// @end$");

    private static final Pattern SNIPPET =
            Pattern.compile("(?s)\\{@snippet\\s+class=\"?([\\w.]+)\"?\\s+region=\"?(\\w+)\"? :\n");
    private static final Pattern JAVA_BLOCK = Pattern.compile("(?ms)^```java\n(.*?)\n```$");

    /** Returns the Java files below {@code src/KIND/java} of all modules. */
    private static List<Path> sources(String kind) throws IOException {
        List<Path> sources = new ArrayList<>();
        for (Path module : Checkout.modules()) {
            Path directory = module.resolve("src/" + kind + "/java");
            if (Files.isDirectory(directory)) {
                try (Stream<Path> files = Files.walk(directory)) {
                    files.filter(file -> file.toString().endsWith(".java")).forEach(sources::add);
                }
            }
        }
        return sources;
    }

    /** Returns the text of each region, by {@code MODULE CLASS REGION}. */
    private static Map<String, String> regions() throws IOException {
        Map<String, String> regions = new HashMap<>();
        for (Path file : sources("test")) {
            if (file.endsWith("ManualExamples.java")) {
                String path = file.toString().replaceFirst(".*?/src/test/java/", "");
                String type = path.replace(".java", "").replace('/', '.');
                REGION.matcher(Files.readString(file))
                        .results()
                        .forEach(region -> regions.put(
                                module(file) + " " + type + " " + region.group(1),
                                region.group(2).stripIndent()));
            }
        }
        return regions;
    }

    private static String module(Path source) {
        return source.toString().replaceFirst("/src/.*", "");
    }

    /** Returns a source without the asterisks that begin the lines of its comments. */
    private static String withoutAsterisks(Path source) throws IOException {
        return Files.readString(source).replaceAll("(?m)^ *\\*(?!/) ?", "");
    }

    @Test
    void everySnippetShowsACompiledRegion() throws IOException {
        Map<String, String> regions = regions();
        int checked = 0;
        for (Path file : sources("main")) {
            String text = withoutAsterisks(file);
            for (int at = text.indexOf("{@snippet"); at >= 0; at = text.indexOf("{@snippet", at + 1)) {
                Matcher snippet = SNIPPET.matcher(text).region(at, text.length());
                assertThat(snippet.lookingAt())
                        .as("a snippet of %s begins with {@snippet class=CLASS region=NAME :", file)
                        .isTrue();
                String name = module(file) + " " + snippet.group(1) + " " + snippet.group(2);
                assertThat(regions.keySet())
                        .as("the region that %s names", file)
                        .contains(name);
                assertThat(text.substring(snippet.end()))
                        .as("the text of %s in %s", name, file)
                        .startsWith(regions.get(name) + "\n}\n");
                checked++;
            }
        }
        assertThat(checked).isPositive();
    }

    @Test
    void packageManualsHaveNoUncompiledExample() throws IOException {
        List<Path> manuals = new ArrayList<>();
        for (Path file : sources("main")) {
            if (file.endsWith("package-info.java") && Files.readString(file).contains("<pre>{@code")) {
                manuals.add(file);
            }
        }
        assertThat(manuals).as("manuals with <pre>{@code in place of {@snippet").isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"java.md", "recipes.md"})
    void everyJavaBlockOfTheManualIsACompiledRegion(String page) throws IOException {
        List<String> blocks = JAVA_BLOCK
                .matcher(Files.readString(ROOT.resolve("docs/manual/" + page)))
                .results()
                .map(block -> block.group(1))
                .toList();
        assertThat(blocks).isNotEmpty().isSubsetOf(regions().values());
    }
}
