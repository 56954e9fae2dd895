package dev.varve.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/**
 * Compares the output of a test with a text file that is stored beside the tests. {@code -Dgolden.rewrite=true}
 * rewrites the files. Review the difference before you commit it.
 */
public final class GoldenFile {

    private static final Path DIRECTORY = Path.of("src/test/resources/golden");
    private static final Path REFERENCE = Checkout.file("docs/reference");

    private GoldenFile() {}

    /** Fails if the text differs from the file. */
    public static void compare(String name, String text) throws IOException {
        Path file = DIRECTORY.resolve(name);
        if (Boolean.getBoolean("golden.rewrite")) {
            Files.createDirectories(DIRECTORY);
            Files.writeString(file, text);
            return;
        }
        String expected = Files.exists(file) ? Files.readString(file) : "";
        if (!expected.equals(text)) {
            throw new AssertionError(file + " contains\n" + expected + "\nbut the test produced\n" + text
                    + "\nIf the change is intended, run the test again with -Dgolden.rewrite=true");
        }
    }

    /** Fails if a generated page of {@code docs/reference} differs from the text, which is Markdown. */
    public static void comparePage(String name, String text) throws IOException {
        Path file = REFERENCE.resolve(name);
        String page = "<!-- A test generates this page. CONTRIBUTING.md says how to change it. -->\n\n" + text;
        if (Boolean.getBoolean("golden.rewrite")) {
            Files.writeString(file, page);
            return;
        }
        List<String> present = Files.exists(file) ? Files.readAllLines(file) : List.of();
        List<String> wanted = page.lines().toList();
        if (!present.equals(wanted)) {
            int line = Arrays.mismatch(present.toArray(), wanted.toArray());
            throw new AssertionError(
                    """
                    docs/reference/%s is out of date. Line %d should be:
                    %s
                    Do not edit the page. Generate it again:
                    mvn test -pl program/cli -am -Dtest='*ReferenceTest' -Dgolden.rewrite=true \
                    -Dsurefire.failIfNoSpecifiedTests=false""".formatted(name, line + 1, line < wanted.size() ? wanted.get(line) : "(the end)"));
        }
    }
}
