package dev.varve.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class ConsoleTest {

    /** As on macOS, where the JDK is asked; it has no console when its streams are files. */
    @Test
    void withoutAProcFileSystemStandardErrorMayStillBeAFile() {
        assertThat(Console.isTerminal(Path.of("/no/such/descriptor"))).isFalse();
    }
}
