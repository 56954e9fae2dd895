package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.Console;
import dev.varve.cli.Sizes;
import dev.varve.cli.Usage;
import dev.varve.storage.io.Ticker;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;

class SettingsTest {

    @Command(mixinStandardHelpOptions = true)
    private static final class Subject {
        @Option(names = {"-c", "--config"})
        @SuppressWarnings("UnusedVariable") // Settings reads it by way of the option.
        private @Nullable Path config;

        @Option(names = "--data")
        private @Nullable Path data;

        @Option(names = "--max-value", converter = Sizes.class, defaultValue = "1k")
        private long maxValue;

        @Option(names = "--node-id", defaultValue = "node1")
        private String nodeId = "";

        @Option(names = "--connections", defaultValue = "5")
        private int connections;

        @Option(names = "--insecure")
        private boolean insecure;
    }

    @TempDir
    private Path directory;

    private Path file;

    @BeforeEach
    void name() {
        file = directory.resolve("varve.yaml");
    }

    private static Subject fill(Map<String, String> environment, String... arguments) {
        Subject subject = new Subject();
        CommandLine commandLine = new CommandLine(subject);
        commandLine.parseArgs(arguments);
        Settings.fill(commandLine.getCommandSpec(), environment);
        return subject;
    }

    private Subject fillFrom(String yaml) throws IOException {
        Files.writeString(file, yaml);
        return fill(Map.of(), "--config", file.toString());
    }

    @Test
    void theCommandLineWinsOverTheEnvironmentAndThatOverTheFileAndThatOverTheDefault() throws IOException {
        Files.writeString(file, "max-value: 2k\nnode-id: file\nconnections: 7\ninsecure: true\n");
        Map<String, String> environment = Map.of("VARVE_MAX_VALUE", "3k", "VARVE_NODE_ID", "environment");
        Subject subject = fill(environment, "--config", file.toString(), "--max-value", "4k");
        assertThat(subject.maxValue).isEqualTo(4096);
        assertThat(subject.nodeId).isEqualTo("environment");
        assertThat(subject.connections).isEqualTo(7);
        assertThat(subject.insecure).isTrue();
        assertThat(fill(Map.of()).maxValue).isEqualTo(1024);
        assertThat(fill(Map.of("VARVE_NODE_ID", "")).nodeId).isEqualTo("node1");
    }

    @Test
    void aNameInTheFileStaysAsItIsWrittenAlsoIfItLooksLikeANumber() throws IOException {
        for (String name : List.of("1.10", "010", "0x1F", "1e3", "null", "TRUE")) {
            assertThat(fillFrom("node-id: " + name + "\n").nodeId).isEqualTo(name);
        }
        assertThat(fillFrom("node-id: \"1.10\"\nconnections: 7\n").nodeId).isEqualTo("1.10");
    }

    @Test
    void whateverTheServerHasADefaultForMayStandInTheEnvironment() {
        Console console = new Console(
                InputStream.nullInputStream(),
                new BufferedOutputStream(OutputStream.nullOutputStream()),
                new PrintStream(OutputStream.nullOutputStream()),
                false,
                Map.of(),
                Ticker.system());
        CommandLine server = new CommandLine(new ServeCommand(console)).setCaseInsensitiveEnumValuesAllowed(true);
        server.parseArgs();
        Map<String, String> environment = new HashMap<>();
        for (OptionSpec option : server.getCommandSpec().options()) {
            if (option.defaultValue() != null) {
                String name =
                        option.longestName().substring(2).replace('-', '_').toUpperCase(Locale.ROOT);
                environment.put("VARVE_" + name, option.defaultValue());
            }
        }
        assertThat(environment).containsEntry("VARVE_COMPRESSION", "lz4").containsEntry("VARVE_LOG_LEVEL", "info");
        Settings.fill(server.getCommandSpec(), environment);
        environment.put("VARVE_COMPRESSION", "much");
        assertThatThrownBy(() -> Settings.fill(server.getCommandSpec(), environment))
                .isInstanceOf(Usage.class)
                .hasMessageContaining("VARVE_COMPRESSION")
                .hasMessageContaining("[lz4, zstd]");
    }

    @Test
    void theFileMayBeNamedByTheEnvironment() throws IOException {
        Files.writeString(file, "node-id: file\n");
        assertThat(fill(Map.of("VARVE_CONFIG", file.toString())).nodeId).isEqualTo("file");
    }

    @Test
    void aMisspelledVariableIsNamedButNotWhatKubernetesSets() {
        CommandLine commandLine = new CommandLine(new Subject());
        Map<String, String> environment = new HashMap<>(Map.of(
                "VARVE_URL", "http://n1",
                "VARVE_MAX_VALUE", "1k",
                "VARVE_CONFIG", "x.yaml",
                "VARVE_PORT", "tcp://10.0.0.1:8080",
                "VARVE_PORT_8080_TCP_ADDR", "10.0.0.1",
                "VARVE_SERVICE_HOST", "10.0.0.1",
                "VARVE_N1_SERVICE_PORT_HTTP", "8080",
                "PATH", "/bin"));
        assertThat(Settings.unreadVariables(commandLine.getCommandSpec(), environment))
                .isEmpty();
        environment.put("VARVE_MAX_VALEU", "1k");
        environment.put("VARVE_PORT", "8080");
        assertThat(Settings.unreadVariables(commandLine.getCommandSpec(), environment))
                .satisfiesExactly(
                        line -> assertThat(line).contains("VARVE_MAX_VALEU has no effect", "mean VARVE_MAX_VALUE?"),
                        line -> assertThat(line).contains("VARVE_PORT has no effect"));
    }

    @Test
    void aPathInTheEnvironmentOrTheFileMayBeginWithTheHomeDirectory() throws IOException {
        Files.writeString(file, "node-id: file\ndata: ~/store\n");
        Subject subject = fill(Map.of("HOME", directory.toString(), "VARVE_CONFIG", "~/varve.yaml"));
        assertThat(subject.nodeId).isEqualTo("file");
        assertThat(subject.data).isEqualTo(directory.resolve("store"));
    }

    @Test
    void anUnknownNameIsAnErrorThatNamesTheNearest() {
        assertThatThrownBy(() -> fillFrom("max-valeu: 1k\n"))
                .isInstanceOf(Usage.class)
                .hasMessageContaining("'max-valeu'")
                .hasMessageContaining("'max-value'");
        for (String notForFiles : List.of("config", "help", "version", "--node-id")) {
            assertThatThrownBy(() -> fillFrom(notForFiles + ": x\n")).isInstanceOf(Usage.class);
        }
    }

    /** As editors of Windows save files. */
    @Test
    void theFileMayBeUtf16OrBeginWithAByteOrderMark() throws IOException {
        String yaml = "\uFEFFnode-id: file\r\nmax-value: 2k\r\n";
        for (Charset encoding : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE)) {
            Files.writeString(file, yaml, encoding);
            Subject subject = fill(Map.of(), "--config", file.toString());
            assertThat(subject.nodeId).as(encoding.name()).isEqualTo("file");
            assertThat(subject.maxValue).isEqualTo(2048);
        }
        Files.write(file, new byte[] {'d', 'a', 't', 'a', ':', ' ', (byte) 0xE4, '\n'});
        assertThatThrownBy(() -> fill(Map.of(), "--config", file.toString()))
                .isInstanceOf(Usage.class)
                .hasMessageContaining(file + ", line 1");
    }

    @Test
    void aWrongValueIsNamedWithItsPlace() {
        assertThatThrownBy(() -> fillFrom("max-value: much\n"))
                .isInstanceOf(Usage.class)
                .hasMessageContaining(file + ", line 1: max-value: ")
                .hasMessageContaining("'much'");
        assertThatThrownBy(() -> fill(Map.of("VARVE_CONNECTIONS", "x")))
                .isInstanceOf(Usage.class)
                .hasMessageContaining("VARVE_CONNECTIONS");
        assertThatThrownBy(() -> fill(Map.of("VARVE_INSECURE", "yes"))).isInstanceOf(Usage.class);
    }

    @Test
    void whatIsNoFileOfNamesAndValuesIsRefused() {
        for (String yaml : List.of("- a\n", "node-id: [a]\n", "node-id:\n", "node-id: a\nnode-id: b\n", "{", "text")) {
            assertThatThrownBy(() -> fillFrom(yaml)).as(yaml).isInstanceOf(Usage.class);
        }
        assertThatThrownBy(() -> fill(Map.of(), "--config", "/no/such/file"))
                .isInstanceOf(Usage.class)
                .hasMessageContaining("/no/such/file")
                .hasMessageNotContaining("Exception");
    }

    @Test
    void anErrorInTheFileNamesItsLine() {
        Map<String, String> errors = Map.of(
                "max-valeu: 1k", "line 3: unknown option 'max-valeu'",
                "max-value: much", "line 3: max-value: ",
                "max-value:", "line 3: max-value: expected one value",
                "max-value: [1k, 2k]", "line 3: max-value: expected one value",
                "node-id: b", "line 3: node-id is already set (" + file + ", line 2)",
                "\tmax-value: 1k", "line 3: this is not valid YAML",
                "max-value 1k", "line 3: this is not valid YAML");
        errors.forEach((line, error) -> assertThatThrownBy(() -> fillFrom("# names\nnode-id: a\n" + line + "\n"))
                .as(line)
                .isInstanceOf(Usage.class)
                .hasMessageStartingWith(file + ", line ")
                .hasMessageContaining(error));
    }

    /** Each of these would start an empty store in a directory that nobody has meant. */
    @Test
    void aValueThatOnlyLooksRightIsRefusedWithItsCause() throws IOException {
        Map<String, String> errors = Map.of(
                "data: /var/lib/varve\u00A0", "line 2: data: the value has the character U+00A0, NO-BREAK SPACE",
                "data: \u201C/var/lib/varve\u201D", "U+201C, LEFT DOUBLE QUOTATION MARK",
                "data: |\n  /var/lib/varve", "U+000A",
                "data:\u00A0/var/lib/varve", "line 2: replace the character U+00A0, NO-BREAK SPACE by a space",
                "data: null", "null means no value in YAML",
                "data: ~", "~ means no value in YAML");
        errors.forEach((line, error) -> assertThatThrownBy(() -> fillFrom("node-id: a\n" + line + "\n"))
                .as(line)
                .isInstanceOf(Usage.class)
                .hasMessageContaining(error));
        assertThatThrownBy(() -> fill(Map.of("VARVE_DATA", "/data\r")))
                .hasMessageContainingAll("VARVE_DATA", "CARRIAGE RETURN");
        assertThat(fillFrom("node-id: a # 1\u00A0GiB\n").nodeId).isEqualTo("a");
    }

    @Test
    void anEmptyFileSetsNothing() throws IOException {
        assertThat(fillFrom("# nothing\n").nodeId).isEqualTo("node1");
    }

    @Test
    void addressesAreHostAndPort() {
        HostPort.Converter converter = new HostPort.Converter();
        assertThat(converter.convert("localhost:80")).isEqualTo(new HostPort("localhost", 80));
        assertThat(converter.convert("stack_varve:80")).isEqualTo(new HostPort("stack_varve", 80));
        assertThat(converter.convert("[::1]:0"))
                .isEqualTo(new HostPort("::1", 0))
                .hasToString("[::1]:0");
        for (String wrong : List.of("", "8080", ":8080", "a:", "a:65536", "::1:80", "a:b")) {
            assertThatThrownBy(() -> converter.convert(wrong)).as(wrong).isInstanceOf(RuntimeException.class);
        }
    }
}
