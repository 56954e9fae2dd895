package dev.varve.shardserver;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.Event;
import dev.varve.protocol.ShownKey;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.service.ServiceException;
import dev.varve.service.ServiceException.Kind;
import dev.varve.service.journal.Events;
import dev.varve.sharding.catalogue.Job;
import dev.varve.storage.KeyRange;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShardEventsTest {

    private Instant now = Instant.parse("2026-12-30T00:00:00Z");
    private final Events events = new Events("a", () -> now, () -> {});
    private final ShardEvents a = new ShardEvents(events);

    private List<String> told() {
        return events.ofKind("shard").stream()
                .map(event -> event.action() + (event.warning() ? "! " : " ") + event.message())
                .toList();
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

        assertThat(events.ofKind("shard"))
                .map(event -> event.action() + " " + event.user() + " " + event.warning() + ": " + event.message())
                .containsExactlyInAnyOrder(
                        "split ann false: The job to split shard 2 off shard 1 is done.",
                        "merge null false: The job to merge the shards 2 and 4 into shard 5 (by the balancer's rule 'merge':"
                                + " both are small) is done.",
                        "cancel null true: The job to move shard 1 from c to d was cancelled, because why.");
        Event.Range boundary = new Event.Range(ShownKey.of("secret"), ShownKey.of("secreu"));
        assertThat(events.ofKind("shard")).map(Event::range).containsExactly(boundary, null, boundary);
    }

    @Test
    void recoveriesDrainsAndSettingsOfTheBalancerAreEvents() {
        a.ordered("ann", "shards-recover-check", "shard 1 from c", null);
        a.ordered("ann", "shards-recover", "shard 1 from c", null);
        a.ordered("ann", "shards-recover", "shard 0 from c", new ServiceException(Kind.OUTCOME_UNKNOWN, ""));
        a.ordered("ann", "shards-drain", "x", new ServiceException(Kind.INVALID_ARGUMENT, ""));
        a.ordered("ann", "shards-drain", "d", null);
        a.drained("d");
        a.ordered("ann", "shards-drain-stop", "d", null);
        a.ordered("ann", "shards-balancer", "pause", null);

        assertThat(told())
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

        assertThat(told())
                .containsExactly(
                        "outage-end Shard 2 has a leader again, after 40 s.",
                        "outage! Shards 1, 2 have no leader that a can reach, because b and c do not answer.");
        assertThat(events.ofKind("shard").getLast().time()).isEqualTo(now.minusSeconds(3));
    }
}
