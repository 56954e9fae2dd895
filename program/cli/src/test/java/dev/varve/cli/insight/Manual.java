package dev.varve.cli.insight;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The reference of the command line, whose examples the tests compare with real output. */
final class Manual {

    private Manual() {}

    static String text() throws IOException {
        return Files.readString(Path.of("..", "docs", "reference", "cli.md"));
    }
}
