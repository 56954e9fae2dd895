package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.varve.cli.Usage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

class AuditFileTest {

    private final ListAppender<ILoggingEvent> standardError = new ListAppender<>();

    @TempDir
    private Path directory;

    @BeforeEach
    void start() {
        standardError.start();
    }

    private AuditFile open(Path file) {
        AuditFile log = new AuditFile(file, standardError);
        log.start();
        return log;
    }

    private static void add(AuditFile log, String line) {
        LoggingEvent event = new LoggingEvent();
        event.setLoggerContext(new LoggerContext());
        event.setMessage(line);
        log.doAppend(event);
    }

    @Test
    void theFileMayBeMovedDeletedAndTruncated() throws IOException {
        Path file = Files.writeString(directory.resolve("audit.log"), "{\"before\":1}\n");
        AuditFile log = open(file);
        add(log, "{\"a\":1}");
        assertThat(file).hasContent("{\"before\":1}\n{\"a\":1}\n");
        Files.move(file, directory.resolve("audit.log.1"));
        add(log, "{\"b\":1}");
        assertThat(file).hasContent("{\"b\":1}\n");
        Files.writeString(file, "");
        add(log, "{\"c\":1}");
        assertThat(file).hasContent("{\"c\":1}\n");
        assertThat(standardError.list).isEmpty();
    }

    @Test
    void aCancelledTaskStillWritesItsLine() {
        Path file = directory.resolve("audit.log");
        AuditFile log = open(file);
        Thread.currentThread().interrupt();
        add(log, "{\"a\":1}");

        assertThat(Thread.interrupted()).isTrue();
        assertThat(file).hasContent("{\"a\":1}\n");
    }

    static boolean hasFullDevice() {
        return Files.isWritable(Path.of("/dev/full"));
    }

    @Test
    @EnabledIf("hasFullDevice")
    void whatDoesNotFitOnTheDiskIsOnStandardError() throws IOException {
        Path file = Files.createSymbolicLink(directory.resolve("audit.log"), Path.of("/dev/full"));
        AuditFile log = open(file);
        add(log, "{\"lost\":1}");
        add(log, "{\"lost\":2}");
        assertThat(standardError.list)
                .extracting(ILoggingEvent::getFormattedMessage)
                .containsExactly("{\"lost\":1}", "{\"lost\":2}");
        Files.delete(file);
        add(log, "{\"kept\":1}");
        assertThat(file).hasContent("{\"kept\":1}\n");
        assertThat(standardError.list).hasSize(2);
    }

    @Test
    void aPlaceThatIsNoFileIsRefused() {
        assertThatThrownBy(() -> open(directory)).isInstanceOf(Usage.class).hasMessageContaining("--audit-log");
        assertThatThrownBy(() -> open(directory.resolve("none/audit.log"))).isInstanceOf(Usage.class);
    }
}
