package dev.varve.service.journal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.Sender;
import dev.varve.commands.operations.Database;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.MergePlan;
import dev.varve.protocol.Event;
import dev.varve.protocol.ShownKey;
import dev.varve.replication.members.NodeObserver.Predecessor;
import dev.varve.service.AuditLog;
import dev.varve.service.ServiceException;
import dev.varve.service.ServiceException.Kind;
import dev.varve.sharding.catalogue.Job;
import dev.varve.storage.KeyRange;
import java.time.Duration;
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
    void theEndOfAJobOfShardsIsAnEventWithItsKeyOnlyInTheRange() {
        byte[] key = "secret".getBytes(UTF_8);
        a.ended(new Job(1, 1, Job.Kind.SPLIT, Job.Step.DONE, 1, 2, key, List.of(), null, null, "ann", 1, 2, ""));
        now = now.plusSeconds(1);
        a.ended(new Job(2, 0, Job.Kind.MOVE, Job.Step.CANCELLED, 1, 0, null, List.of(), "c:7", "d", "", 1, 2, "why"));
        now = now.plusSeconds(1);
        MergePlan plan = new MergePlan(3, 5, 1, new Descriptor(2, 1, KeyRange.atLeast(key), 1, List.of()), 0);
        a.ended(new Job(
                3,
                0,
                Job.Kind.MERGE,
                Job.Step.DONE,
                4,
                5,
                key,
                List.of(),
                null,
                null,
                "",
                1,
                2,
                "",
                "merge",
                "both are small",
                plan));

        assertThat(series(a, "shard").events())
                .map(event -> event.action() + " " + event.user() + " " + event.warning() + ": " + event.message())
                .containsExactlyInAnyOrder(
                        "split ann false: The job to split shard 2 off shard 1 is done.",
                        "merge null false: The job to merge the shards 2 and 4 into shard 5 (by the balancer's rule 'merge':"
                                + " both are small) is done.",
                        "cancel null true: The job to move shard 1 from c to d was cancelled, because why.");
        Event.Range boundary = new Event.Range(ShownKey.of("secret"), ShownKey.of("secreu"));
        assertThat(series(a, "shard").events()).map(Event::range).containsExactly(boundary, null, boundary);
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

    @Test
    void recoveriesDrainsAndSettingsOfTheBalancerAreEvents() {
        AuditLog audit = new AuditLog(() -> "a", () -> now, a);
        audit.done("ann", null, "shards-recover-check", "shard 1 from c", null);
        audit.done("ann", null, "shards-recover", "shard 1 from c", null);
        audit.done("ann", null, "shards-recover", "shard 0 from c", new ServiceException(Kind.OUTCOME_UNKNOWN, ""));
        audit.done("ann", null, "shards-drain", "x", new ServiceException(Kind.INVALID_ARGUMENT, ""));
        audit.done("ann", null, "shards-drain", "d", null);
        a.drained("d");
        audit.done("ann", null, "shards-drain-stop", "d", null);
        audit.done("ann", null, "shards-balancer", "pause", null);

        assertThat(told("shard"))
                .containsExactlyInAnyOrder(
                        "recover! Recovered shard 1 from c. Writes that only the lost replicas had are lost.",
                        "recover! Began to recover the root from c. Writes that only the lost replicas had are lost."
                                + " The request ended before its outcome was known.",
                        "drain The drain of d was begun.",
                        "drained d is drained: it has no replica and no vote.",
                        "drain-stop The drain of d was stopped.",
                        "balancer The settings of the balancer were changed: pause.");
    }

    @Test
    void anOutageHasTheTimeOfItsStart() {
        a.leaderless(List.of(2, 1), Duration.ofSeconds(3), "b and c do not answer");
        a.led(List.of(2), Duration.ofSeconds(40));

        assertThat(told("shard"))
                .containsExactly(
                        "outage-end Shard 2 has a leader again, after 40 s.",
                        "outage! Shards 1, 2 have no leader that a can reach, because b and c do not answer.");
        assertThat(series(a, "shard").events().getLast().time()).isEqualTo(now.minusSeconds(3));
    }
}
