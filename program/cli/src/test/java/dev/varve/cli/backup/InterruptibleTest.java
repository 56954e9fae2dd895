package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.Console;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.Checkout;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class InterruptibleTest {

    @Test
    void aServiceUsesMostOfTheTimeThatItsPackagingGivesIt() throws IOException {
        assertThat(Files.readString(Checkout.file("packaging/helm/varve/templates/backup.yaml")))
                .contains("terminationGracePeriodSeconds: " + (Interruptible.SERVICE_CLEANUP_SECONDS + 10));
    }

    @Test
    void aCommandThatFinishesAfterTheSignalIsNotCalledUnfinished() throws InterruptedException {
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                OutputStream.nullOutputStream(),
                new PrintStream(err, true, UTF_8),
                false,
                Map.of(),
                Ticker.system(),
                false,
                null);
        Thread signal;
        try (Interruptible signals = new Interruptible(console, "Not finished.")) {
            signal = Thread.ofPlatform().start(signals::stop);
            assertThatThrownBy(() -> assertThat(new CountDownLatch(1).await(5, TimeUnit.MINUTES))
                            .isTrue())
                    .isInstanceOf(InterruptedException.class);
            signals.setMessage("Restored.");
        }
        signal.join();
        assertThat(err.toString(UTF_8)).isEqualTo("Restored.\n");
    }
}
