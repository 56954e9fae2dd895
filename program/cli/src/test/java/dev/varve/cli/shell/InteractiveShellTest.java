package dev.varve.cli.shell;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Console;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Main;
import dev.varve.storage.io.Ticker;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jline.terminal.Size;
import org.jline.terminal.Terminal;
import org.jline.terminal.impl.ExternalTerminal;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A person who types, at a terminal in memory. */
class InteractiveShellTest {

    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final String CTRL_C = "\3";
    private static final String CTRL_D = "\4";

    @TempDir
    Path home;

    @AutoClose
    private final FakeServer server = new FakeServer();

    private Terminal terminal;
    private final PipedOutputStream keyboard = new PipedOutputStream();
    private final ByteArrayOutputStream screen = new ByteArrayOutputStream();
    private final Map<String, String> environment = new HashMap<>();
    private final Semaphore commandReads = new Semaphore(0);
    private Future<Integer> shell = new CompletableFuture<>();

    @BeforeEach
    void start() throws IOException {
        terminal = new ExternalTerminal("test", "xterm", new PipedInputStream(keyboard), screen, UTF_8) {
            @Override
            public InputStream input() {
                commandReads.release(); // The line editor takes reader() instead.
                return super.input();
            }
        };
        terminal.setSize(Size.of(80, 24));
        environment.putAll(Map.of(
                "HOME", home.toString(), "VARVE_URL", server.url(), "PAGER", "sed s/^/paged/ >" + home + "/page"));
    }

    @AfterEach
    void stop() throws IOException {
        terminal.close();
    }

    private void open() {
        Console console = new Console(
                InputStream.nullInputStream(),
                screen,
                new PrintStream(screen, true, UTF_8),
                false,
                environment,
                Ticker.system(),
                true,
                () -> null);
        shell = Executors.newVirtualThreadPerTaskExecutor().submit(() -> {
            try (KeySearch keys = new KeySearch(environment, PATIENCE)) {
                return new InteractiveShell(Main.PROGRAM, console, environment).run(terminal, keys);
            }
        });
    }

    private void type(String text) throws IOException {
        keyboard.write(text.getBytes(UTF_8));
        keyboard.flush();
    }

    /** What was printed, without the commands for the terminal. */
    private String shown() {
        return screen.toString(UTF_8).replaceAll("\033(\\[[?0-9;]*[a-zA-Z]|[=>])|\r", "");
    }

    private void waitFor(String text) throws InterruptedException {
        long end = System.nanoTime() + PATIENCE.toNanos();
        while (!shown().contains(text)) {
            assertThat(System.nanoTime()).as("%s in %s", text, shown()).isLessThan(end);
            Thread.sleep(5);
        }
    }

    /** Waits until a command has asked for so many more bytes. The screen shows a line before its command runs. */
    private void waitForReads(int bytes) throws InterruptedException {
        assertThat(commandReads.tryAcquire(bytes, PATIENCE.toSeconds(), TimeUnit.SECONDS))
                .as("reads of the terminal after %s", shown())
                .isTrue();
    }

    private void end() throws Exception {
        type(CTRL_D);
        assertThat(shell.get(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isZero();
    }

    @Test
    void ctrlCEndsTheCommandAndCtrlDTheShell() throws Exception {
        server.entries.put("a".getBytes(UTF_8), "first".getBytes(UTF_8));
        open();
        type("watch\r");
        waitFor("{\"put\":{\"key\":\"a\"");
        waitFor("{\"revision\":\"7-1\"}\n"); // The last line, which must not follow the ^C.
        type(CTRL_C);
        waitFor("^C\n127.0.0.1");
        assertThat(commandReads.availablePermits()).isZero();
        type("put typed\r");
        waitForReads(1);
        type("some text");
        waitForReads("some text".length());
        type(CTRL_C);
        waitFor("some text^C\n127.0.0.1");
        type("get a\r");
        waitFor("first\n127.0.0.1");
        end();
        assertThat(server.entries).hasSize(1);
        assertThat(shown()).doesNotContain("Exception", "broke off");
    }

    @Test
    void tabCompletesCommandsOptionsAndKeys() throws Exception {
        server.entries.put("it's a key".getBytes(UTF_8), "found".getBytes(UTF_8));
        server.entries.put(new byte[] {(byte) 0xFF, 0}, "binary".getBytes(UTF_8));
        open();
        type("ge\tit\t\r");
        waitFor("found\n");
        type("get --key-enc\thex f\t\r");
        waitFor("binary\n");
        end();
    }

    @Test
    void longOutputGoesToThePager() throws Exception {
        open();
        type("put short 1\rget short\r");
        waitFor("get short\n1\n");
        assertThat(home.resolve("page")).doesNotExist();
        server.entries.put("long".getBytes(UTF_8), "line\n".repeat(30).getBytes(UTF_8));
        type("get long\rget short\r");
        waitFor("get short\n1\n127.0.0.1");
        end();
        assertThat(Files.readString(home.resolve("page"))).isEqualTo("pagedline\n".repeat(30));
    }

    @Test
    void withoutAServerTheShellSaysHowToStartOne() throws Exception {
        server.stop();
        open();
        waitFor("'varve server'");
        server.restart();
        type("put a 1\rget a\r");
        waitFor("get a\n1\n");
        end();
    }

    @Test
    void linesWithSecretsAreNotKept() throws Exception {
        open();
        type("put a vrv_abcdefgh_x\rput b 2\r put c 3\rget c\r");
        waitFor("3\n");
        end();
        assertThat(Files.readString(home.resolve(".local/state/varve/shell-history")))
                .contains("put b 2", "get c")
                .doesNotContain("vrv_", "put c 3");
    }
}
