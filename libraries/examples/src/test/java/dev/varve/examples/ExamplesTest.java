package dev.varve.examples;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.embedded.EmbeddedStore;
import dev.varve.storage.StoreOptions;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the examples and checks their output. */
class ExamplesTest {

    @TempDir
    Path directory;

    private String output(BiConsumer<Path, PrintStream> example) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        example.accept(directory.resolve("store"), new PrintStream(bytes, true, UTF_8));
        return bytes.toString(UTF_8);
    }

    @Test
    void firstStepsFindsWhatItWrote() {
        assertThat(output(FirstSteps::run)).isEqualToNormalizingNewlines("""
            pluto: not a planet
            planet/3/earth: 12756 km
            planet/4/mars: 6792 km
            """);
    }

    @Test
    void inboxShowsTheNewestMessages() {
        assertThat(output(Inbox::run)).isEqualToNormalizingNewlines("""
            before: 5, now: 6
            newest: [one more, message 5 to Ada]
            imported: 3
            """);
    }

    @Test
    void inboxLosesNoMessageOfThreadsThatDeliverAtOnce() {
        List<String> messages =
                IntStream.range(0, 50).mapToObj(i -> "message " + i).toList();
        try (EmbeddedStore store = EmbeddedStore.open(directory, StoreOptions.defaults())) {
            Inbox inbox = new Inbox(store);
            try (ExecutorService threads = Executors.newFixedThreadPool(4)) {
                messages.forEach(message -> threads.execute(() -> inbox.deliver("ada", message)));
            }
            inbox.deliver("ada/2", "to another user");

            assertThat(inbox.count("ada")).isEqualTo(50);
            assertThat(inbox.newest("ada", 100)).containsExactlyInAnyOrderElementsOf(messages);
        }
    }
}
