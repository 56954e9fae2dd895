package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Comments and documentation have at most 120 columns. The formatter wraps only code. */
class LineWidthTest {

    private static final int COLUMNS_MAX = 120;

    /** A line that begins with a comment, in any language of this repository. */
    private static final Pattern COMMENT = Pattern.compile("\\s*(//|/?\\*|#|--|<!--).*");

    /** A row of a table, or a line with a URL. Neither can be wrapped. */
    private static final Pattern UNBREAKABLE = Pattern.compile("\\|.*|.*://.*");

    private static boolean isTooWide(Path file, String line) {
        return line.length() > COLUMNS_MAX
                && (file.toString().endsWith(".md")
                        ? !UNBREAKABLE.matcher(line).matches()
                        : COMMENT.matcher(line).matches());
    }

    /** Returns whether a file is a document, a source, or a script. */
    private static boolean isText(Path file) {
        String name = file.getFileName().toString();
        return name.matches(".*\\.(java|lua|md|sh|xml)") || (!name.contains(".") && Files.isExecutable(file));
    }

    private static List<Path> texts() throws IOException {
        List<Path> texts = new ArrayList<>();
        Files.walkFileTree(Checkout.ROOT, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
                return directory.getFileName().toString().matches("target|\\.[^.].*")
                        ? FileVisitResult.SKIP_SUBTREE
                        : FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                if (attributes.isRegularFile() && isText(file)) {
                    texts.add(file);
                }
                return FileVisitResult.CONTINUE;
            }
        });
        return texts;
    }

    @Test
    void commentsAndDocumentsAreWrapped() throws IOException {
        List<Path> texts = texts();
        assertThat(texts)
                .contains(Checkout.file("README.md"), Checkout.file("varve"), Checkout.file("core/storage/pom.xml"));

        List<String> tooWide = new ArrayList<>();
        for (Path file : texts) {
            List<String> lines = Files.readAllLines(file);
            for (int i = 0; i < lines.size(); i++) {
                if (isTooWide(file, lines.get(i))) {
                    tooWide.add(file + ":" + (i + 1));
                }
            }
        }
        assertThat(tooWide)
                .as("lines of comments or documents with more than %d columns", COLUMNS_MAX)
                .isEmpty();
    }
}
