package dev.varve.cli.shell;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Shell;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Lines of standard input, which is no terminal. */
class ShellCommandTest {

    @AutoClose
    private final FakeServer server = new FakeServer();

    private final Shell shell = new Shell();

    private int run(String lines) {
        return shell.input(lines.getBytes(UTF_8)).run("shell", "--url", server.url());
    }

    @Test
    void eachLineIsACommandForTheServerOfTheShell() {
        assertThat(run("put 'a key' 'two\nlines' # a comment\n./varve put b 2\nget 'a key' b\nrange --keys-only"))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("two\nlines\n2\nKEY\na key\nb\n");
        assertThat(shell.err()).isEmpty();
    }

    @Test
    void aFailedLineEndsNothingButTheScriptExitsWithOne() {
        assertThat(run("put b '\n'\nget none\nnonsense\nput a 1\nget a")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).isEqualTo("1");
        assertThat(shell.err())
                .contains(
                        "'none' does not exist",
                        "Unknown command 'nonsense'",
                        "Failed commands: 2, the first in line 3.");
        assertThat(run("nonsense\nexit")).isEqualTo(ExitCode.FAILED);
        assertThat(run("nonsense\nget none")).isEqualTo(ExitCode.FAILED);
        assertThat(run("get none\nget a")).isEqualTo(ExitCode.FAILED);
    }

    @Test
    void aMissingKeyInTheLastCommandKeepsItsExitCode() {
        assertThat(run("put a 1\nget none\n\n# The end.\n")).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(run("get none\nexit\nget a")).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(shell.out()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
    void aScriptMayHaveAByteOrderMark(String charset) {
        shell.input("\uFEFFput a ü\r\nget a\r\n".getBytes(Charset.forName(charset)));
        assertThat(shell.run("shell", "--url", server.url())).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("ü");
    }

    @Test
    void aScriptInAnotherEncodingIsRefusedInsteadOfMisread() {
        shell.input("put a 1\nput b grün\n".getBytes(ISO_8859_1));
        assertThat(shell.run("shell", "--url", server.url())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("standard input, line 2: the text is not valid UTF-8");
        assertThat(server.entries).doesNotContainKey("b".getBytes(UTF_8));
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE"})
    void aSecretFileMayHaveAByteOrderMark(String charset, @TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("secret"), "\uFEFFs3cret\r\n", Charset.forName(charset));
        shell.environment.put("VARVE_SECRET_FILE", file.toString());
        assertThat(run("put a 1")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(server.authorization).isEqualTo("Bearer s3cret");
    }

    @Test
    void theVariableOfASecretMayHaveTheByteOrderMarkOfItsFile() {
        shell.environment.put("VARVE_SECRET", "\uFEFFs3cret\r");
        assertThat(run("put a 1")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(server.authorization).isEqualTo("Bearer s3cret");
    }

    @Test
    void whatDoesNotBelongInAShellSaysSo() {
        assertThat(run("server --data x")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("in another terminal: varve server");
        assertThat(run("put a 1 | cat")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("without pipes");
        assertThat(run("put a")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("Standard input has the commands");
        assertThat(run("put a 'open")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("quotation mark is not closed");
        assertThat(server.entries).isEmpty();
    }

    @Test
    void theOverviewHasWhatCanBeUsed() {
        assertThat(run("help")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).contains("  get  ", "'help COMMAND'", "Ctrl-D").doesNotContain("  server  ");
        assertThat(run("help get")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).contains("Usage: varve get");
    }

    @Test
    void withoutACommandAndATerminalThereIsTheHelp() {
        assertThat(shell.run()).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).startsWith("Usage: varve ");
    }
}
