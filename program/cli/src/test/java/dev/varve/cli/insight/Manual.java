package dev.varve.cli.insight;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;

/** The page on the command line, whose examples the tests compare with real output. */
final class Manual {

    private Manual() {}

    static String text() throws IOException {
        return Files.readString(Checkout.file("docs/manual/command-line.md"));
    }
}
