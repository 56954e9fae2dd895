package dev.varve.librarytests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.database.Key;
import dev.varve.database.RowChange;
import dev.varve.database.TableWatch;
import dev.varve.examples.Tickets;
import dev.varve.examples.Tickets.Listing;
import dev.varve.examples.Tickets.Status;
import dev.varve.examples.Tickets.Ticket;
import dev.varve.testkit.Eventually;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/** The example of a ticket service does the same on both stores. */
@ParameterizedClass
@ValueSource(strings = {"embedded", "server"})
@Timeout(300)
class TicketsTest {

    private static final Duration HOUR = Duration.ofHours(1);

    private final String kind;
    private final AtomicLong seconds = new AtomicLong();
    private TestStore store;
    private Tickets tickets;

    TicketsTest(String kind) {
        this.kind = kind;
    }

    @BeforeEach
    void open(@TempDir Path directory) {
        store = kind.equals("embedded") ? TestStore.embedded(directory) : TestStore.server(directory);
        tickets = new Tickets(store.db(), () -> Instant.ofEpochSecond(seconds.incrementAndGet()));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static List<Long> ids(Listing listing) {
        return listing.tickets().stream().map(Ticket::id).toList();
    }

    @Test
    void aReferenceGetsOneTicket() {
        Threads.startAll(8, client -> tickets.open("mail", "from " + client)).join();

        assertThat(tickets.after(Status.OPEN, null, 10).tickets()).containsExactly(tickets.find("mail"));
        assertThat(tickets.find("other")).isNull();
    }

    @Test
    void pagesOfAStatusGoBothWays() {
        IntStream.rangeClosed(1, 6).forEach(number -> tickets.open("mail-" + number, ""));
        tickets.claim(3, "ann", HOUR);
        tickets.close(3, "ann");

        Listing first = tickets.after(Status.OPEN, null, 2);
        Listing second = tickets.after(Status.OPEN, first.next(), 2);
        Listing third = tickets.after(Status.OPEN, second.next(), 2);

        assertThat(List.of(ids(first), ids(second), ids(third))).hasToString("[[1, 2], [4, 5], [6]]");
        assertThat(third.next()).isNull();
        assertThat(tickets.before(Status.OPEN, third.previous(), 2)).isEqualTo(second);
        assertThat(tickets.before(Status.OPEN, second.previous(), 2)).isEqualTo(first);
        assertThat(ids(tickets.before(Status.CLOSED, null, 2))).containsExactly(3L);
    }

    @Test
    void aClaimExpiresAndAWatchSeesTheTicketClosed() {
        long id = tickets.open("mail", "").id();
        try (TableWatch<Ticket> watch = tickets.watch(null)) {
            assertThat(tickets.claim(id, "ann", HOUR)).isTrue();
            assertThat(tickets.claim(id, "bob", HOUR)).isFalse();
            assertThat(tickets.claim(id, "ann", Duration.ofMillis(1))).isTrue();
            Eventually.until("the claim has expired", () -> tickets.claim(id, "bob", HOUR));

            assertThat(tickets.close(id, "ann")).isFalse();
            assertThat(tickets.close(id, "bob")).isTrue();
            assertThat(tickets.find("mail").status()).isEqualTo(Status.CLOSED);
            assertThat(watch.next()).containsExactly(new RowChange.Put<>(Key.of(id), tickets.find("mail")));
        }
    }
}
