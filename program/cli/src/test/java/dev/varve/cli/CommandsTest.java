package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CommandsTest {

    private static final byte[] BINARY = {0, (byte) 0xFF, '\n', 'a'};

    @AutoClose
    private final FakeServer server = new FakeServer();

    private final Shell shell = new Shell();

    private int varve(String command, String... arguments) {
        String[] line = new String[arguments.length + 3];
        line[0] = command;
        line[1] = "--url";
        line[2] = server.url();
        System.arraycopy(arguments, 0, line, 3, arguments.length);
        return shell.run(line);
    }

    private void store(String key, String value) {
        server.entries.put(key.getBytes(UTF_8), value.getBytes(UTF_8));
    }

    @Test
    void putStoresItsArgument() {
        assertThat(varve("put", "k", "vé")).isEqualTo(ExitCode.OK);
        assertThat(server.entries.get(new byte[] {'k'})).isEqualTo("vé".getBytes(UTF_8));
        assertThat(shell.out()).isEmpty();
    }

    @Test
    void anArgumentThatBeginsWithAnAtSignIsNoFile(@TempDir Path directory) throws IOException {
        String file = "@" + Files.writeString(directory.resolve("notes"), "other words");
        for (String value : List.of("@@home", "@nobody", file)) {
            assertThat(varve("put", file, value)).isEqualTo(ExitCode.OK);
            assertThat(server.entries.get(file.getBytes(UTF_8))).isEqualTo(value.getBytes(UTF_8));
        }
    }

    @Test
    void putStoresStandardInputOrAFileByteByByte(@TempDir Path directory) throws IOException {
        shell.input(BINARY);
        assertThat(varve("put", "a")).isEqualTo(ExitCode.OK);
        Path file = Files.write(directory.resolve("value"), BINARY);
        assertThat(varve("put", "b", "--file", file.toString())).isEqualTo(ExitCode.OK);
        assertThat(server.entries.values()).containsExactly(BINARY, BINARY);
    }

    /** A forgotten value in a script, or a failed command before a pipe, must not empty a key. */
    @Test
    void putTakesAnEmptyInputOnlyIfItIsNamed() {
        assertThat(varve("put", "a", "old")).isEqualTo(ExitCode.OK);
        assertThat(varve("put", "a")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("standard input is empty", "--file -");
        assertThat(server.entries.values()).containsExactly("old".getBytes(UTF_8));
        assertThat(varve("put", "a", "--file", "-")).isEqualTo(ExitCode.OK);
        assertThat(server.entries.values()).containsExactly(new byte[0]);
    }

    @Test
    void putRefusesTwoValues() {
        assertThat(varve("put", "a", "v", "--file", "f")).isEqualTo(ExitCode.USAGE);
        assertThat(varve("put", "", "v")).isEqualTo(ExitCode.USAGE);
        assertThat(server.entries).isEmpty();
    }

    @Test
    void getPrintsTheBytesAndNothingElse() {
        server.entries.put(BINARY, BINARY);
        assertThat(varve("get", "--key-encoding", "hex", "00ff0a61")).isEqualTo(ExitCode.OK);
        assertThat(shell.outBytes()).isEqualTo(BINARY);
        assertThat(varve("get", "--key-encoding", "base64", "AP8KYQ==", "-o", "json"))
                .isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("{\"key64\":\"AP8KYQ==\",\"value64\":\"AP8KYQ==\"}\n");
    }

    @Test
    void getOfAMissingKeyEndsWithThree() {
        assertThat(varve("get", "k")).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(shell.out()).isEmpty();
        assertThat(shell.err()).isEqualTo("varve: The key 'k' does not exist.\n");
    }

    @Test
    void getPrintsSeveralValuesAndTellsWhatIsNotThere() {
        store("a", "1");
        store("c", "3\n");
        assertThat(varve("get", "a", "b", "c")).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(shell.out()).isEqualTo("1\n3\n\n");
        assertThat(shell.err()).isEqualTo("varve: The key 'b' does not exist.\n");
        assertThat(varve("get", "a", "c", "-o", "json")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("[{\"key\":\"a\",\"value\":\"1\"},\n{\"key\":\"c\",\"value\":\"3\\n\"}]\n");
        assertThat(varve("get", "a", "c", "-o", "table")).isEqualTo(ExitCode.OK);
        assertThat(shell.out().lines()).hasSize(3);
    }

    @Test
    void aValueOnATerminalEndsItsLine() {
        store("a", "1");
        store("b", "2\n");
        shell.outTerminal = true;
        assertThat(varve("get", "a")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("1\n");
        assertThat(varve("get", "b")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("2\n");
    }

    @Test
    void aTerminalGetsNoBytesThatAreNotText() {
        server.entries.put(new byte[] {'a'}, BINARY);
        store("b", "\033[2J");
        store("c", "{\"é\":\t1}\r\n");
        shell.outTerminal = true;
        assertThat(varve("get", "a")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("(not text, 4 bytes)\n00000000  00 ff 0a 61 " + " ".repeat(37) + " |...a|\n");
        assertThat(varve("get", "b", "c")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).contains("1b 5b 32 4a", "{\"é\":\t1}\r\n").doesNotContain("\033");
        assertThat(varve("get", "a", "-o", "raw")).isEqualTo(ExitCode.OK);
        assertThat(shell.outBytes()).startsWith(BINARY);
    }

    @Test
    void aLimitOfNothingListsNothing() {
        store("a", "1");
        assertThat(varve("range", "--limit", "0", "-o", "json")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("[]\n");
        assertThat(varve("range", "--limit", "-1")).isEqualTo(ExitCode.USAGE);
    }

    @Test
    void delRemovesWhatIsThereAndTellsWhatIsNot() {
        store("a", "1");
        store("c", "3");
        assertThat(varve("del", "a", "b", "c")).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(shell.err()).isEqualTo("varve: The key 'b' does not exist.\n");
        assertThat(server.entries).isEmpty();
    }

    @Test
    void batchSendsItsObject(@TempDir Path directory) throws IOException {
        shell.input("{\"a\":\"1\",\"b\":\"2\"}".getBytes(UTF_8));
        assertThat(varve("batch")).isEqualTo(ExitCode.OK);
        Path file = Files.writeString(directory.resolve("object"), "{\"c\":\"3\"}");
        assertThat(varve("batch", file.toString())).isEqualTo(ExitCode.OK);
        assertThat(server.entries.keySet()).map(key -> new String(key, UTF_8)).containsExactly("a", "b", "c");
    }

    @Test
    void rangeListsWhatLiesBetweenItsBounds() {
        store("a", "1");
        store("b", "line\nbreak\u0001");
        store("c", "3");
        assertThat(varve("range", "a", "b")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("KEY     BYTES  VALUE\na           1  1\nb          11  line\\nbreak\\x01\n");
        assertThat(varve("range", "b", "-o", "raw")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("b\tline\nbreak\u0001\nc\t3\n");
        assertThat(varve("range", "--limit", "1", "--after", "a", "-o", "json")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("[{\"key\":\"b\",\"value\":\"line\\nbreak\\u0001\"}]\n");
        assertThat(varve("range", "x", "-o", "json")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("[]\n");
    }

    @Test
    void rangeOfAPrefixKeepsToIt() {
        store("a", "1");
        store("ab", "2");
        store("ab\u007F", "3");
        store("ac", "4");
        assertThat(varve("range", "--prefix", "ab", "--keys-only", "-o", "raw")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("ab\nab\u007F\n");
        assertThat(varve("range", "--prefix", "ab", "a")).isEqualTo(ExitCode.USAGE);
    }

    @Test
    void aTableOfManyEntriesKeepsAllOfThem() {
        for (int i = 0; i < 1000; i++) {
            store("key%04d".formatted(i), "v".repeat(i));
        }
        assertThat(varve("range")).isEqualTo(ExitCode.OK);
        assertThat(shell.out().lines()).hasSize(1001).last().asString().startsWith("key0999       999  vvv");
    }

    @Test
    void aServerThatIsNotThereIsNamedWithWhatToDo() {
        server.stop();
        assertThat(varve("get", "k")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains(server.url()).contains("varve server").contains("VARVE_URL");
        assertThat(shell.err().lines()).hasSize(1);
    }

    @Test
    @Tag("proof")
    void aServerWithoutTlsIsNotTakenForAbsent() {
        String secure = server.url().replace("http:", "https:");
        assertThat(shell.run("put", "k", "v", "--url", secure)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("without TLS: use " + server.url());
    }

    @Test
    void theSecretComesFromAFileOrTheEnvironment(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("secret"), "from-file\n");
        assertThat(varve("put", "k", "v")).isEqualTo(ExitCode.OK);
        assertThat(server.authorization).isNull();
        shell.environment.put("VARVE_SECRET_FILE", file.toString());
        assertThat(varve("put", "k", "v")).isEqualTo(ExitCode.OK);
        assertThat(server.authorization).isEqualTo("Bearer from-file");
        shell.environment.put("VARVE_SECRET", "from-variable");
        assertThat(varve("status")).isNotEqualTo(ExitCode.USAGE);
        assertThat(server.authorization).isEqualTo("Bearer from-variable");
        assertThat(varve("get", "k", "--secret-file", file.toString())).isEqualTo(ExitCode.OK);
        assertThat(server.authorization).isEqualTo("Bearer from-file");
    }

    @Test
    void aSecretIsNeverShown(@TempDir Path directory) throws IOException {
        assertThat(shell.run("get", "k", "--url", server.url().replace("//", "//ann:hidden@")))
                .isEqualTo(ExitCode.USAGE);
        assertThat(shell.err())
                .contains("--secret-file", "VARVE_SECRET", "VARVE_SECRET_FILE")
                .doesNotContain("hidden");
        Path file = Files.writeString(directory.resolve("secret"), "hidden words\n");
        assertThat(varve("get", "k", "--secret-file", file.toString())).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("--secret-file").doesNotContain("hidden");
        assertThat(varve("get", "k", "--secret-file", directory.resolve("none").toString()))
                .isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("--secret-file does not exist");
    }

    @Test
    void aRefusalShowsTheServersReason() {
        server.valueBytesMax = 3;
        assertThat(varve("put", "k", "long")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).isEqualTo("varve: Refused: value-too-large.\n");
    }

    @Test
    void wrongUsageEndsWithTwo() {
        assertThat(shell.run()).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("gte", "k")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("get")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("get", "k", "--url", "ftp://x")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("get", "k", "--timeout", "0s")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("get", "k", "--key-encoding", "hex")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("put", "k", "--file", "/no/such/file")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).isEqualTo("varve: The file /no/such/file does not exist.\n");
    }

    @Test
    void aWrongCommandLineIsAnsweredByTheErrorAndWhereHelpIs() {
        for (String command : List.of("server", "range", "status", "cluster")) {
            assertThat(shell.run(command, "--port=1")).isEqualTo(ExitCode.USAGE);
            assertThat(shell.err())
                    .startsWith("varve: Unknown option: '--port=1'")
                    .contains("'varve " + command + " --help'");
            assertThat(shell.err().lines()).as(command).hasSizeLessThanOrEqualTo(4);
        }
        assertThat(shell.run("gte", "k")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).startsWith("varve: Unknown command 'gte'. Did you mean 'get'?\n");
        assertThat(shell.run()).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).as("which commands there are").contains("Usage: varve", "dev-cluster");
    }

    @Test
    void theWordsOfRedisGetAHint() {
        Map.of(
                        "server --port 6379", "--resp PORT",
                        "server --maxmemory=1gb", "--memory limits",
                        "server --dir data", "Use --data.",
                        "keys *", "'varve range --keys-only'",
                        "set a 1 EX 10", "--ttl 10s",
                        "set a 1 nx", "--if-absent",
                        "get a -p 6379", "with --url",
                        "hset h f 1", "with redis-cli",
                        "SET a 1", "Did you mean 'put'?")
                .forEach((line, hint) -> {
                    assertThat(shell.run(line.split(" ", -1))).as(line).isEqualTo(ExitCode.USAGE);
                    assertThat(shell.err()).as(line).contains(hint);
                });
    }

    @Test
    void theHelpBeginsWithExamplesAndHasEachCommandInOneGroup() {
        assertThat(shell.run("--help")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).containsSubsequence("varve put city", "Run a server:", "Monitor:", "Exit codes");
        for (String command :
                Main.commandLine(Console.system()).getSubcommands().keySet()) {
            assertThat(shell.out()).containsOnlyOnce("\n  " + command + " ");
        }
    }

    @Test
    void helpIsACommandToo() {
        assertThat(shell.run("help")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).contains("dev-cluster");
        assertThat(shell.run("help", "cluster", "add")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).startsWith("Usage: varve cluster add");
    }

    @Test
    void commandsAreFoundByTheNamesOfOtherPrograms() {
        assertThat(varve("set", "a", "1")).isEqualTo(ExitCode.OK);
        assertThat(varve("set", "b", "2")).isEqualTo(ExitCode.OK);
        assertThat(varve("rm", "a")).isEqualTo(ExitCode.OK);
        assertThat(varve("ls", "--keys-only", "-o", "raw")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("b\n");
        assertThat(varve("delete", "b")).isEqualTo(ExitCode.OK);
        assertThat(server.entries).isEmpty();
    }

    /** {@code redis-cli -h HOST} names the server. */
    @Test
    void aHostBehindTheOptionForHelpIsNoSuccess() {
        assertThat(shell.run("get", "-h", "10.0.0.1", "k")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("use --url");
        assertThat(shell.run("server", "-h", "0.0.0.0")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("use --http");
        assertThat(shell.run("cluster", "-h", "status")).isEqualTo(ExitCode.OK);
        assertThat(shell.run("get", "k", "-h")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).startsWith("Usage: varve get");
    }

    @Test
    void everyCommandHasHelp() {
        for (String command :
                Main.commandLine(Console.system()).getSubcommands().keySet()) {
            assertThat(shell.run(command, "--help")).as(command).isEqualTo(ExitCode.OK);
            assertThat(shell.out()).startsWith("Usage: varve " + command);
        }
    }

    @Test
    void everyCommandTellsTheVersion() {
        assertThat(shell.run("--version")).isEqualTo(ExitCode.OK);
        String version = shell.out();
        assertThat(version).startsWith("varve ");
        assertThat(shell.run("get", "--version")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo(version);
        assertThat(shell.run("cluster", "status", "--version")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo(version);
    }

    @Test
    void completionPrintsAScriptForEveryCommand() {
        assertThat(shell.run("completion")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).contains("complete -F").contains("import").contains("--key-encoding");
    }

    /** Asks the bash of this machine what it offers for a word that begins so. */
    @Test
    void completionOffersFilesToTheCommandsThatTakeThem(@TempDir Path directory) throws Exception {
        assertThat(shell.run("completion")).isEqualTo(ExitCode.OK);
        Path script = Files.write(directory.resolve("script"), shell.outBytes());
        Files.writeString(directory.resolve("entries.ndjson"), "");
        for (String command : List.of("import", "export", "batch", "put k --file", "server --config")) {
            Process bash = new ProcessBuilder(
                            "bash",
                            "-c",
                            "source \"$1\"; COMP_WORDS=(varve $2 ent); COMP_CWORD=$((${#COMP_WORDS[@]} - 1));"
                                    + " COMP_LINE=\"${COMP_WORDS[*]}\"; COMP_POINT=${#COMP_LINE};"
                                    + " _complete_varve varve ent 2>/dev/null; echo \"${COMPREPLY[@]}\"",
                            "bash",
                            script.toString(),
                            command)
                    .directory(directory.toFile())
                    .start();
            assertThat(new String(bash.getInputStream().readAllBytes(), UTF_8))
                    .as(command)
                    .isEqualTo("entries.ndjson\n");
        }
    }

    @Test
    void aDiskThatIsFullIsNoSuccessAndNoDefect() {
        store("a", "1".repeat(100_000));
        shell.outBytesMax = 10;
        for (String format : List.of("raw", "json", "table")) {
            assertThat(varve("get", "a", "-o", format)).as(format).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).isEqualTo("varve: No space left on device\n");
        }
    }

    @Test
    void aReaderThatHasGoneIsToldNothing() {
        store("a", "1".repeat(100_000));
        shell.outBytesMax = 50_000;
        shell.outFailure = new StandardOutput.ReaderGoneException(new IOException("Broken pipe"));
        assertThat(varve("range", "-o", "json")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).isEmpty();
    }

    /** What the JVM makes of an argument that is no text in the locale. */
    @Test
    void textThatTheLocaleCouldNotReadIsNotStored() {
        assertThat(varve("put", "city", "Malm\uFFFD\uFFFD")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("The value 'Malm").contains("LC_ALL=C.UTF-8", "--file");
        assertThat(varve("put", "Malm\uFFFD\uFFFD", "x")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("The key 'Malm").contains("LC_ALL=C.UTF-8", "--key-encoding hex");
        shell.input("{\"key\":\"a\",\"value\":\"b\"}".getBytes(UTF_8));
        assertThat(varve("import", "-", "--prefix", "Malm\uFFFD\uFFFD")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("The prefix 'Malm").contains("LC_ALL=C.UTF-8");
        assertThat(server.entries).isEmpty();
    }

    /** As one beyond ASCII is in the POSIX locale. */
    @Test
    void aPathThatCannotBeExpressedIsWrongUsage() {
        for (String command : List.of("import", "export", "batch")) {
            assertThat(varve(command, "a\0b.zip")).as(command).isEqualTo(ExitCode.USAGE);
            assertThat(shell.err()).startsWith("varve: The path '").contains("LC_ALL=C.UTF-8");
        }
    }
}
