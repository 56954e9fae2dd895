package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

class PeerAddressBookTest {

    private final List<Runnable> later = new ArrayList<>();
    private InetSocketAddress now = InetSocketAddress.createUnresolved("b.example", 7080);
    private boolean busy;
    private final PeerAddressBook book = new PeerAddressBook(Map.of("b", now), null, given -> now);

    private void time() {
        later.removeFirst().run();
    }

    @Test
    void aHostNameIsLookedUpUntilItHasAnAddressAndWhenItHasAnother() {
        book.refresh();
        book.keepFresh(Runnable::run, (task, millis) -> later.add(task));
        assertThat(book.resolve("b")).isNull();

        now = new InetSocketAddress("127.0.0.2", 7080);
        time();
        assertThat(book.resolve("b")).isEqualTo(now);

        now = new InetSocketAddress("127.0.0.3", 7080);
        time();
        assertThat(book.resolve("b")).isEqualTo(now);
    }

    @Test
    void anAddressStaysWhileItsNameCannotBeLookedUp() {
        now = new InetSocketAddress("127.0.0.2", 7080);
        book.refresh();
        now = InetSocketAddress.createUnresolved("b.example", 7080);
        book.refresh();

        assertThat(book.resolve("b")).isEqualTo(new InetSocketAddress("127.0.0.2", 7080));
    }

    /** Whoever hears of it serves the leader's connection. */
    @Test
    void whatANodeTellsIsLookedUpByOthersAndOnceAtATime() {
        book.learn("c", "c.example:7080", later::add);
        book.learn("c", "c.example:7080", later::add);
        assertThat(later).hasSize(1);
        time();
        assertThat(book.resolve("c")).as("its host is not known").isNull();
        now = new InetSocketAddress("127.0.0.4", 7080);
        book.learn("c", "c.example:7080", later::add);
        time();
        assertThat(book.resolve("c")).isEqualTo(now);
        book.learn("c", "c.example:7080", later::add);
        assertThat(later).as("it is known").isEmpty();
    }

    @Test
    void aNodeThatIsNotReachedAtOneAddressIsTriedAtTheOther() {
        InetSocketAddress given = new InetSocketAddress("127.0.0.2", 7080);
        InetSocketAddress told = new InetSocketAddress("127.0.0.5", 7080);
        now = given;
        book.refresh();
        book.unreachable("b", given);
        assertThat(book.resolve("b")).as("there is no other").isEqualTo(given);

        now = told;
        book.learn("b", "elsewhere.example:7080", Runnable::run);
        assertThat(book.resolve("b")).isEqualTo(told);
        book.unreachable("b", told);
        assertThat(book.resolve("b")).isEqualTo(given);
        book.unreachable("b", given);
        assertThat(book.resolve("b")).isEqualTo(told);
    }

    @Test
    void addressesAreWrittenAsPeersAre() {
        Map<String, String> addresses = Map.of("b", "10.0.0.2:7080", "a", "[::1]:7080");
        assertThat(PeerAddressBook.text(addresses)).isEqualTo("a=[::1]:7080,b=10.0.0.2:7080");
        assertThat(PeerAddressBook.parse(PeerAddressBook.text(addresses))).isEqualTo(addresses);
        assertThat(PeerAddressBook.parse("")).isEmpty();
    }

    @Test
    void lookingUpIsPutOffWhileNothingThatBlocksCanBeDone() {
        book.keepFresh(
                task -> {
                    if (busy) {
                        throw new RejectedExecutionException();
                    }
                    task.run();
                },
                (task, millis) -> later.add(task));
        now = new InetSocketAddress("127.0.0.2", 7080);

        busy = true;
        time();
        assertThat(book.resolve("b")).isNull();
        busy = false;
        time();
        assertThat(book.resolve("b")).isEqualTo(now);
    }

    @Test
    void namesAreNotLookedUpAgainWhileTheLastLookupLasts() {
        List<Runnable> slow = new ArrayList<>();
        book.keepFresh(slow::add, (task, millis) -> later.add(task));
        time();
        assertThat(slow).hasSize(1);
        assertThat(later).isEmpty();

        slow.removeFirst().run();

        assertThat(later).hasSize(1);
    }
}
