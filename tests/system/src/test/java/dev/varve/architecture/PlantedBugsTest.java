package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The suite {@code planted-bugs} runs rarely. This test notices at once when a change outdates one of its patches. */
class PlantedBugsTest {

    private static final Path ROOT = Checkout.ROOT;

    /** A patch names the test that finds its bug, and has one hunk. */
    private static final Pattern PATCH = Pattern.compile(
            "(?s).*\nTest: (?<module>\\S+) (?<test>\\w+)#(?<method>\\w+)\n\n--- a/(?<file>\\S+)\n.*? @@\n(?<hunk>.*)");

    static List<Path> patches() throws IOException {
        try (Stream<Path> files = Files.list(Path.of("planted-bugs"))) {
            return files.filter(file -> file.toString().endsWith(".patch"))
                    .sorted()
                    .toList();
        }
    }

    private static Matcher parse(Path file) throws IOException {
        Matcher patch = PATCH.matcher(Files.readString(file));
        assertThat(patch.matches()).as("the form of %s", file).isTrue();
        return patch;
    }

    @ParameterizedTest
    @MethodSource("patches")
    void thePatchStillApplies(Path file) throws IOException {
        Matcher patch = parse(file);
        String before = patch.group("hunk")
                .lines()
                .filter(line -> !line.startsWith("+"))
                .map(line -> line.substring(1))
                .collect(Collectors.joining("\n", "\n", "\n"));

        assertThat(Files.readString(ROOT.resolve(patch.group("file"))).contains(before))
                .as("%s expects these lines in %s:%s", file, patch.group("file"), before)
                .isTrue();
    }

    /** The method may be that of a superclass in the same package. */
    @ParameterizedTest
    @MethodSource("patches")
    void itsTestStillExists(Path file) throws IOException {
        Matcher patch = parse(file);
        List<Path> sources;
        try (Stream<Path> files = Files.walk(ROOT.resolve(patch.group("module")).resolve("src/test/java"))) {
            sources = files.filter(Files::isRegularFile).toList();
        }
        Path test = sources.stream()
                .filter(source -> source.endsWith(patch.group("test") + ".java"))
                .findAny()
                .orElseThrow();
        String code = Files.readString(test);
        Matcher parent = Pattern.compile("\nclass \\w+ extends (\\w+)").matcher(code);
        if (parent.find()) {
            code += Files.readString(test.resolveSibling(parent.group(1) + ".java"));
        }

        assertThat(code.contains("void " + patch.group("method") + "("))
                .as("%s has %s", test, patch.group("method"))
                .isTrue();
    }
}
