import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Copies the manual into the directory of an installed Varve, with each file and folder that its pages link to. All
 * keep their paths, so the links work as in a clone. The script {@code assemble} runs it.
 *
 * <p>Its arguments are the clone and the directory. A link without a target does not fail the build, since the tests
 * report it.
 */
final class Manual {

    private static final List<String> ROOTS =
            List.of("docs", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md");

    private static final Pattern CODE_BLOCK = Pattern.compile("(?ms)^ *```.*?^ *```$");

    /** The path of a link that has no scheme. */
    private static final Pattern LINK = Pattern.compile("]\\(([^):\\s#]+)[#)]");

    private final Path clone;
    private final Path directory;

    private Manual(Path clone, Path directory) {
        this.clone = clone;
        this.directory = directory;
    }

    public static void main(String[] arguments) throws IOException {
        Manual manual = new Manual(Path.of(arguments[0]).toRealPath(), Path.of(arguments[1]));
        for (String name : ROOTS) {
            manual.add(manual.clone.resolve(name));
        }
    }

    private void add(Path source) throws IOException {
        if (!source.startsWith(clone) || source.equals(clone)) {
            return;
        }
        Path copy = directory.resolve(clone.relativize(source));
        if (Files.isDirectory(source)) {
            for (Path child : sourcesIn(source)) {
                add(child);
            }
        } else if (Files.exists(source) && Files.notExists(copy)) {
            Files.createDirectories(copy.getParent());
            Files.write(copy, Files.readAllBytes(source)); // Without its mode: a script is there only to be read.
            if (source.toString().endsWith(".md")) {
                addLinked(source);
            }
        }
    }

    private void addLinked(Path page) throws IOException {
        String prose = CODE_BLOCK.matcher(Files.readString(page)).replaceAll("");
        for (MatchResult link : LINK.matcher(prose).results().toList()) {
            add(page.resolveSibling(link.group(1)).normalize());
        }
    }

    private static List<Path> sourcesIn(Path folder) throws IOException {
        try (Stream<Path> children = Files.list(folder)) {
            return children.filter(child -> !child.endsWith("target")).toList();
        }
    }
}
