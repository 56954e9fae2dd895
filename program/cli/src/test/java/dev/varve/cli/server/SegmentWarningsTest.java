package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** The log of a start names the damaged segments that have data, and no others. */
class SegmentWarningsTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults().withSegmentBytes(1 << 20);

    @TempDir
    private Path directory;

    @BeforeEach
    void fillSomeSegments() throws IOException {
        try (Store store = Store.open(directory, OPTIONS, Environment.system())) {
            for (byte key = 0; key < 30; key++) {
                var _ = store.put(new byte[] {key}, new byte[100_000]);
            }
            store.compact(); // The next start then replays none of them.
        }
    }

    @Test
    void aSegmentThatAKillLeftWithoutItsHeaderIsNoDamage() throws IOException {
        String last = segments().getLast().getFileName().toString();
        Files.createFile(directory.resolve(last.substring(0, 8) + "00001000.log"));
        assertThat(errorsOfAStart()).isEmpty();
    }

    @Test
    void aSegmentWithValuesThatHasLostItsHeaderIsNamed() throws IOException {
        Path first = segments().getFirst();
        Files.write(first, new byte[0]);
        assertThat(errorsOfAStart())
                .anyMatch(error -> error.startsWith("a segment is damaged")
                        && error.contains(first.getFileName().toString()));
    }

    private List<Path> segments() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(file -> file.toString().endsWith(".log"))
                    .sorted()
                    .toList();
        }
    }

    private List<String> errorsOfAStart() throws IOException {
        Logger logger = (Logger) LoggerFactory.getLogger("dev.varve.storage.log");
        ListAppender<ILoggingEvent> events = new ListAppender<>();
        events.start();
        logger.addAppender(events);
        try {
            Store.open(directory, OPTIONS, Environment.system()).close();
        } finally {
            logger.detachAppender(events);
        }
        return events.list.stream()
                .filter(event -> event.getLevel().equals(Level.ERROR))
                .map(ILoggingEvent::getFormattedMessage)
                .toList();
    }
}
