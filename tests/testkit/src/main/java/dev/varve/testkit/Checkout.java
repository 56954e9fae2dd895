package dev.varve.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/** Finds the files of this repository, for tests that read its documents or sources. A test runs in its module. */
public final class Checkout {

    /** The top folder, relative to the working directory. */
    public static final Path ROOT = findRoot();

    private static final Pattern MODULE = Pattern.compile("<module>(.*)</module>");

    private Checkout() {}

    private static Path findRoot() {
        Path working = Path.of("").toAbsolutePath();
        for (Path folder = working; folder != null; folder = folder.getParent()) {
            if (Files.isDirectory(folder.resolve(".mvn"))) {
                return working.relativize(folder);
            }
        }
        throw new IllegalStateException(working + " is not in a clone of Varve. Run the test in its module's folder");
    }

    /** Returns a file by its path from the top folder. */
    public static Path file(String path) {
        return ROOT.resolve(path);
    }

    /** Returns the folders of all Maven modules. */
    public static List<Path> modules() throws IOException {
        return MODULE.matcher(Files.readString(file("pom.xml")))
                .results()
                .map(module -> file(module.group(1)))
                .distinct()
                .toList();
    }
}
