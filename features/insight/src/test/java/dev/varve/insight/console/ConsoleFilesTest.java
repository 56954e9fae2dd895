package dev.varve.insight.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConsoleFilesTest {

    private static final Path SOURCES = Path.of("src/main/resources/dev/varve/insight/console");

    /** The names of all files for the browser. Declarations of types are only for the type checker. */
    private static List<String> ownNames() throws IOException {
        try (Stream<Path> files = Files.walk(SOURCES)) {
            return files.filter(Files::isRegularFile)
                    .map(file -> SOURCES.relativize(file).toString())
                    .filter(name -> !name.endsWith(".d.ts"))
                    .toList();
        }
    }

    private static ConsoleFile file(String name) {
        return Objects.requireNonNull(ConsoleFiles.find(name), name);
    }

    @Test
    void everySourceIsFoundUnchanged() throws IOException {
        assertThat(ownNames()).contains(ConsoleFiles.INDEX);
        for (String name : ownNames()) {
            assertThat(file(name).bytes()).as(name).isEqualTo(Files.readAllBytes(SOURCES.resolve(name)));
        }
    }

    @Test
    void uplotIsAModuleAndHasItsLicense() {
        assertThat(new String(file("uplot/uPlot.js").bytes(), UTF_8))
                .contains("\nvar uPlot=")
                .endsWith("\nexport default uPlot;\n");
        assertThat(new String(file("uplot/LICENSE").bytes(), UTF_8)).startsWith("The MIT License");
    }

    @Test
    void theTagDependsOnlyOnTheContent() {
        String tag = ConsoleFile.of("text/css", new byte[] {1}).tag();

        assertThat(ConsoleFile.of("text/css", new byte[] {1}).tag()).isEqualTo(tag);
        assertThat(ConsoleFile.of("text/css", new byte[] {2}).tag()).isNotEqualTo(tag);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "missing.js",
                "pages",
                "pages/",
                "ConsoleFiles.class",
                "/index.html",
                "./index.html",
                "index.html/",
                "../console/index.html",
                "pages/../index.html",
                "pages\\..\\index.html",
                "uplot/uPlot.esm.js",
                "uplot/package.json"
            })
    void otherNamesAreNotFound(String name) {
        assertThat(ConsoleFiles.find(name)).isNull();
    }
}
