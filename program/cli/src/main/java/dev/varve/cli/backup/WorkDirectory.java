package dev.varve.cli.backup;

import dev.varve.cli.Console;
import dev.varve.cli.Usage;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A new directory that only its owner can read. Closing it removes it with its contents. */
record WorkDirectory(Path path) implements Closeable {

    /** Returns the directory that {@code --work-dir} names, or its default. */
    static Path parent(@Nullable Path given, Console console) {
        String named = console.environment().getOrDefault("TMPDIR", "");
        return given != null ? given : Path.of(named.isEmpty() ? System.getProperty("java.io.tmpdir") : named);
    }

    static WorkDirectory create(Path parent) throws IOException {
        if (!Files.isDirectory(parent)) {
            throw new Usage(parent + " is not a directory. Name one with --work-dir.");
        }
        return new WorkDirectory(Files.createTempDirectory(parent.toAbsolutePath(), "varve-restore-"));
    }

    @Override
    public void close() throws IOException {
        try (Stream<Path> paths = Files.walk(path)) {
            for (Path each : paths.toList().reversed()) {
                Files.delete(each);
            }
        }
    }
}
