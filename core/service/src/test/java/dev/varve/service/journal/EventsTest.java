package dev.varve.service.journal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.Event;
import dev.varve.replication.members.NodeObserver.Predecessor;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.operations.Database;
import dev.varve.storage.KeyRange;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class EventsTest {

    private Instant now = Instant.parse("2026-12-30T00:00:00Z");
    private final Events a = new Events("a", () -> now, () -> {});
    private final Events b = new Events("b", () -> now, () -> {});

    private static EventSeries series(Events events, String kind) {
        events.settle();
        return events.series().get(Event.KINDS.indexOf(kind));
    }

    private static void delete(Events events, String user, String prefix) {
        events.deleted(new Sender(user, 0, 0), List.of(KeyRange.prefix(prefix.getBytes(UTF_8))));
    }

    @Test
    void aFloodPushesOutOnlyEventsOfItsOwnUserAndActionOnAllNodes() {
        a.elected(2, "b", Predecessor.GONE);
        delete(a, "modest", "once");
        a.deleted(new Sender("greedy", 0, 0), List.of(KeyRange.all()));
        for (int i = 0; i < 2 * EventSeries.EVENTS_MAX; i++) {
            now = now.plusSeconds(1);
            Events node = i % 3 == 0 ? b : a;
            delete(node, "greedy", "key" + i);
            node.settle();
        }
        byte[] ofA = series(a, "delete").encoded().bytes;
        series(a, "delete").merge(series(b, "delete").encoded().bytes);
        series(b, "delete").merge(ofA);

        assertThat(series(b, "delete").events())
                .isEqualTo(series(a, "delete").events())
                .hasSize(EventSeries.EVENTS_MAX)
                .anyMatch(event -> "modest".equals(event.user()))
                .anyMatch(event -> event.action().equals("flushall"))
                .anyMatch(event -> event.time().equals(now));
        assertThat(series(a, "election").events()).hasSize(1);
    }

    @Test
    void aBurstIsCountedAndCovered() {
        for (int i = 1_000; i < 2_000; i++) {
            delete(a, "u", "key" + i);
            a.deleted(new Sender("v", 0, 0), List.of(KeyRange.all()));
        }
        List<Event> events = series(a, "delete").events();
        assertThat(events).hasSizeLessThan(20);
        assertThat(events.stream().mapToLong(Event::count).sum()).isEqualTo(2_000);
        assertThat(events)
                .anyMatch(
                        event -> RangeDeletes.shown(new KeyRange("key1015".getBytes(UTF_8), "key199:".getBytes(UTF_8)))
                                .equals(event.range()));
    }

    @Test
    void theFlushOfADatabaseIsOneEvent() {
        a.deleted(Sender.ANONYMOUS, Database.of(0).ranges(new byte[0]));
        a.deleted(Sender.ANONYMOUS, Database.of(3).ranges(new byte[0]));
        assertThat(series(a, "delete").events())
                .extracting(event -> event.action() + " " + event.subject())
                .containsExactlyInAnyOrder("flushdb 0", "flushdb 3");
    }

    @Test
    void anElectionTellsWhatBecameOfTheLeaderBefore() {
        a.elected(2, "b", Predecessor.HANDED_OVER);
        now = now.plusSeconds(1);
        a.elected(4, "b", Predecessor.GONE);
        now = now.plusSeconds(1);
        a.elected(5, "a", Predecessor.UNHEARD);
        assertThat(series(a, "election").events().reversed())
                .extracting(event -> event.action() + " " + event.warning())
                .containsExactly("handover false", "lost true", "again true");
        assertThat(series(a, "election").events().get(1).message()).endsWith("because b fell silent.");

        now = now.plusSeconds(1);
        a.elected(7, "b", Predecessor.UNHEARD);
        assertThat(series(a, "election").events().getFirst().message())
                .contains("it had not heard from b in time", "either node")
                .doesNotContain("fell silent");
    }

    private List<String> told(String kind) {
        return series(a, kind).events().stream()
                .map(event -> event.action() + (event.warning() ? "! " : " ") + event.message())
                .toList();
    }

    @Test
    void aTransferHasItsReasonAndItsOutcome() {
        a.transferred(0, "b", "the disk is slow", "b", true);
        a.transferred(2, "b", "the balancer asked for it", "a", false);
        a.transferred(3, "b", "why", "c", false);

        assertThat(told("election"))
                .containsExactly("transfer a transferred leadership to b, because the disk is slow.");
        assertThat(told("shard"))
                .containsExactlyInAnyOrder(
                        "transfer-failed! a tried to transfer leadership of shard 2 to b, because the balancer asked for"
                                + " it. No other node took over in time, and a leads again.",
                        "transfer-failed! a tried to transfer leadership of shard 3 to b, because why. c was elected"
                                + " instead.");
    }
}
