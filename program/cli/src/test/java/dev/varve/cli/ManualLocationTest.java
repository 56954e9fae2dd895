package dev.varve.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ManualLocationTest {

    @Test
    void theHelpNamesTheManual() throws IOException {
        assertThat(Main.commandLine(Console.system()).getUsageMessage())
                .contains(Checkout.file("docs/README.md").toRealPath().toString());
    }

    @Test
    void anInstalledProgramFindsItsOwnManualAndNoOther(@TempDir Path directory) throws IOException {
        Path home = directory.resolve("100% varve");
        Path jar = home.resolve("lib/varve-cli.jar");
        Files.createFile(Files.createDirectories(directory.resolve("docs")).resolve("README.md"));
        assertThat(ManualLocation.describe(jar)).doesNotContain(directory.toString());

        Files.createFile(Files.createDirectories(home.resolve("docs/reference")).resolve("options.md"));
        assertThat(ManualLocation.describe(jar))
                .contains(home.resolve("docs/README.md").toString());
    }
}
