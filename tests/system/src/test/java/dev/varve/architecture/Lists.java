package dev.varve.architecture;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;

/** Reads the lists of classes among the resources of this package. */
final class Lists {

    private Lists() {}

    /** Returns the lines of a list, without blank lines and comments. */
    static List<String> lines(String list) {
        try (InputStream in = Objects.requireNonNull(Lists.class.getResourceAsStream(list), list)) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> !line.isBlank() && !line.startsWith("#"))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
