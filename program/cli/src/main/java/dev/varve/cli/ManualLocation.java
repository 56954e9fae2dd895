package dev.varve.cli;

import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.CodeSource;

/** Tells the user where the manual is, because messages name its pages by relative paths. */
final class ManualLocation {

    private ManualLocation() {}

    /** Returns the lines for the help; none if this program has no manual beside it. */
    static String describe() {
        CodeSource source = ManualLocation.class.getProtectionDomain().getCodeSource();
        try {
            return source == null ? "" : describe(Path.of(source.getLocation().toURI()));
        } catch (URISyntaxException e) {
            return "";
        }
    }

    /** Looks in the directories above the jar. That finds the manual of an installed program, and that of a clone. */
    static String describe(Path jar) {
        for (Path home = jar.getParent(); home != null; home = home.getParent()) {
            if (Files.isRegularFile(home.resolve("docs/reference/options.md"))) {
                return "Messages name pages such as docs/manual/security.md. They are in the manual:%n  %s%n"
                        .formatted(home.resolve("docs/README.md"));
            }
        }
        return "";
    }
}
