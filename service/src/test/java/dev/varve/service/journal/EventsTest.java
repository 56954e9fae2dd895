package dev.varve.service.journal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.Sender;
import dev.varve.protocol.Event;
import dev.varve.redis.Database;
import dev.varve.sharding.catalogue.Job;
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
    void theEndOfAJobOfShardsIsAnEventWithoutKeys() {
        byte[] key = "secret".getBytes(UTF_8);
        a.ended(new Job(1, 1, Job.Kind.SPLIT, Job.Step.DONE, 1, 2, key, List.of(), null, null, "ann", 1, 2, ""));
        now = now.plusSeconds(1);
        a.ended(new Job(2, 0, Job.Kind.MOVE, Job.Step.CANCELLED, 1, 0, null, List.of(), "c:7", "d", "", 1, 2, "why"));

        assertThat(series(a, "shard").events())
                .map(event -> event.action() + " " + event.user() + " " + event.warning() + ": " + event.message())
                .containsExactlyInAnyOrder(
                        "split ann false: The job to split shard 2 off shard 1 is done.",
                        "cancel null true: The job to move shard 1 from c to d was cancelled, because why.");
    }

    @Test
    void aFloodPushesOutOnlyEventsOfItsOwnUserAndActionOnAllNodes() {
        a.elected(2, "b", false);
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
        a.elected(2, "b", true);
        now = now.plusSeconds(1);
        a.elected(4, "b", false);
        now = now.plusSeconds(1);
        a.elected(5, "a", false);
        assertThat(series(a, "election").events().reversed())
                .extracting(event -> event.action() + " " + event.warning())
                .containsExactly("handover false", "lost true", "again true");
        assertThat(series(a, "election").events().get(1).message()).endsWith("because b fell silent.");
    }
}
