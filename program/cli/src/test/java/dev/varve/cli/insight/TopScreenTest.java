package dev.varve.cli.insight;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Failure;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jline.terminal.Size;
import org.jline.terminal.Terminal;
import org.jline.terminal.impl.ExternalTerminal;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The screen on a terminal in memory. The test decides when each fetch ends, and what time it is. */
class TopScreenTest {

    private static final Duration PATIENCE = Duration.ofSeconds(60);

    private final Scene scene = new Scene();
    private final AtomicLong nanos = new AtomicLong();
    private final BlockingQueue<Supplier<Snapshot>> answers = new LinkedBlockingQueue<>();
    private final TopFeed feed = new TopFeed(scene.snapshot(), _ -> fetch(), Duration.ZERO, nanos::get);
    private final PipedOutputStream keyboard = new PipedOutputStream();
    private final ByteArrayOutputStream screen = new ByteArrayOutputStream();
    private Terminal terminal;
    private FutureTask<Boolean> top;
    private String attributes;

    private Snapshot fetch() {
        try {
            return answers.take().get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new Failure("Interrupted.");
        }
    }

    @BeforeEach
    void start() throws Exception {
        terminal = new ExternalTerminal(
                "test", "xterm", new PipedInputStream(keyboard), OutputStream.nullOutputStream(), UTF_8);
        terminal.setSize(Size.of(80, 24));
        attributes = terminal.getAttributes().toString();
        top = new FutureTask<>(() -> {
            new TopScreen(terminal, screen, true).run(feed.start(), new TopView(Busiest.Rank.REQUESTS, TopView.SHORT));
            return true;
        });
        Thread.ofPlatform().daemon().start(top);
        waitFor("q: quit");
    }

    @AfterEach
    void stop() throws IOException {
        feed.close();
        terminal.close();
    }

    private void type(String keys) throws IOException {
        keyboard.write(keys.getBytes(UTF_8));
        keyboard.flush();
    }

    /** Waits until the newest frame has the text, and returns that frame. */
    private String waitFor(String text) throws InterruptedException {
        long end = System.nanoTime() + PATIENCE.toNanos();
        while (true) {
            String all = screen.toString(UTF_8);
            String frame = all.substring(Math.max(0, all.lastIndexOf("\033[1;1H")));
            if (frame.contains(text)) {
                return frame;
            }
            assertThat(System.nanoTime()).as("%s in %s", text, frame).isLessThan(end);
            Thread.sleep(5);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"q", "\3"})
    void quittingRestoresTheTerminalAlsoWhileAServerHangs(String key) throws Exception {
        assertThat(terminal.getAttributes().toString()).isNotEqualTo(attributes);
        type(key);
        assertThat(top.get(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isTrue();
        assertThat(screen.toString(UTF_8)).startsWith(TopScreen.ENTER).endsWith(TopScreen.LEAVE);
        assertThat(terminal.getAttributes().toString()).isEqualTo(attributes);
    }

    @Test
    void theScreenFollowsKeysSizesAndOutages() throws Exception {
        type("bw");
        assertThat(waitFor("BY BYTES, LAST 5 MIN")).doesNotContain("\033[25;1H", "CONNS");
        terminal.setSize(Size.of(120, 40));
        assertThat(waitFor("\033[40;1H")).contains("CONNS");

        nanos.set(Duration.ofSeconds(30).toNanos());
        assertThat(waitFor("No update for 30 s")).contains("The server does not answer.", "shop/counter");
        answers.add(() -> {
            throw new Failure("Connection refused.\033[2J");
        });
        assertThat(waitFor("Connection refused.\\x1b[2J")).contains("shop/counter");
        scene.findings.clear();
        answers.add(scene::snapshot);
        assertThat(waitFor("Healthy")).doesNotContain("No update");

        type("q");
        assertThat(top.get(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isTrue();
    }
}
