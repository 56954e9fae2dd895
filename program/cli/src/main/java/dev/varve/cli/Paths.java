package dev.varve.cli;

import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Paths of options, variables and configuration files. A leading {@code ~} is the home directory, as in a shell, which
 * expands neither {@code --data=~/store} nor a line of a file.
 */
public final class Paths implements ITypeConverter<Path> {

    private static final Path TILDE = Path.of("~");

    private final Path home;

    public Paths(Map<String, String> environment) {
        this.home = home(environment);
    }

    /** The home directory: {@code HOME}, or that of the user's account if the variable is not set. */
    public static Path home(Map<String, String> environment) {
        String home = environment.getOrDefault("HOME", "");
        return Path.of(home.isEmpty() ? System.getProperty("user.home") : home);
    }

    /** The directory for what programs remember, as the XDG specification names it; null without a home directory. */
    public static @Nullable Path state(Map<String, String> environment) {
        String named = environment.getOrDefault("XDG_STATE_HOME", "");
        Path home = home(environment);
        if (!named.isEmpty()) {
            return Path.of(named);
        }
        return home.isAbsolute() && Files.isDirectory(home)
                ? home.resolve(".local").resolve("state")
                : null;
    }

    @Override
    public Path convert(String text) {
        Path path;
        try {
            path = Path.of(text);
        } catch (InvalidPathException e) {
            throw new TypeConversionException("the path '" + e.getInput() + "' is not valid: " + e.getReason()
                    + ". If the locale cannot represent it, set LC_ALL=C.UTF-8");
        }
        if (!path.startsWith(TILDE)) {
            return path;
        }
        Path expanded = home.resolve(TILDE.relativize(path));
        // An existing directory named '~' keeps its meaning.
        return Files.exists(path) && !Files.exists(expanded) ? path : expanded;
    }

    /** Whether a path leads into a directory that is called '~', since the home directory has no such file. */
    public static boolean isLiteral(Path path) {
        return path.startsWith(TILDE);
    }
}
