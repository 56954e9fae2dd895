package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.progress.ProgressListener;
import dev.varve.cli.Console;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class TaskProgressTest {

    @Test
    void aFileGetsALineWithTheTimeLeftEveryTenSeconds() {
        AtomicLong seconds = new AtomicLong();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                OutputStream.nullOutputStream(),
                new PrintStream(err, true, UTF_8),
                false,
                Map.of(),
                () -> TimeUnit.SECONDS.toNanos(seconds.get()));
        try (TaskProgress progress = new TaskProgress(console)) {
            progress.begin("Copying", 100L << 20, ProgressListener.Unit.BYTES);
            while (seconds.incrementAndGet() <= 25) {
                progress.advance(1 << 20);
            }
        }
        assertThat(err.toString(UTF_8).lines())
                .containsExactly(
                        "Copying 10%  10.0/100.0 MiB  1.0 MiB/s  1:30 left",
                        "Copying 20%  20.0/100.0 MiB  1.0 MiB/s  1:20 left");
    }
}
