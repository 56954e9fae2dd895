package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Answer;
import dev.varve.sequencer.Condition.Unchanged;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.KeyRange;
import dev.varve.testkit.Seeds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The condition "unchanged since a revision" in simulated shards, which begin at d and h. */
class SpanningUnchangedTest {

    private SimulatedShards cluster = new SimulatedShards(1, null).splitAt("d", "h");

    private Answer write(Write write) {
        Answer answer = new Answer();
        cluster.submit(cluster.catalogue, write.command(Sender.ANONYMOUS), answer);
        cluster.runUntil(() -> answer.given);
        cluster.runFor(20);
        assertThat(answer.failure).isNull();
        return answer;
    }

    /** Writes to all shards, and returns the commit revision. */
    private long touchAll() {
        return write(new Write().delete(bytes("a")).delete(bytes("d")).delete(bytes("j"))).committed;
    }

    private static Write ifUnchanged(long revision, List<KeyRange> ranges) {
        Write write = new Write().put(bytes("b"), bytes("1"));
        ranges.forEach(range -> write.onlyIf(new Unchanged(range, revision)));
        return write;
    }

    private static KeyRange key(String name) {
        return KeyRange.closed(bytes(name), bytes(name));
    }

    @Test
    void theAnswerNamesTheFirstConditionThatFailsInAnyShard() {
        List<KeyRange> ranges =
                List.of(key("a"), key("j"), key("d"), KeyRange.closed(bytes("c"), bytes("i")), key("a1"));
        List<String> changed = List.of("a", "j", "d", "i", "a1");
        assertThat(write(ifUnchanged(touchAll(), ranges)).committed).isPositive();
        for (int first = 0; first < changed.size(); first++) {
            long revision = touchAll();
            for (String name : changed.subList(first, changed.size())) {
                write(new Write().put(bytes(name), bytes("1")));
                write(new Write().delete(bytes(name)));
            }

            assertThat(write(ifUnchanged(revision, ranges)).failedCondition).isEqualTo(first);
        }
    }

    @Test
    void manyAbsentKeysTakeFewMessagesAndPresentKeysNone() {
        AtomicInteger checks = new AtomicInteger();
        cluster.dropped = (_, request) -> request instanceof ShardRequest.Check && checks.incrementAndGet() < 0;
        long revision = write(new Write().put(bytes("j1"), bytes("1"))).committed;
        assertThat(write(ifUnchanged(revision, List.of(key("a"), key("j1")))).committed)
                .isPositive();
        assertThat(checks).hasValue(0);

        revision = touchAll();
        List<KeyRange> many = new ArrayList<>(List.of(key("a")));
        IntStream.range(0, 7000).forEach(i -> many.add(key("j/" + i)));
        write(new Write().delete(bytes("j/6999")));

        assertThat(write(ifUnchanged(revision, many)).failedCondition).isEqualTo(7000);
        assertThat(checks).hasValue(2);
    }

    @Test
    void aKeyThatExpiresInAnotherShardFailsItAlsoDuringThePrepare() {
        for (KeyRange range : List.of(key("j1"), KeyRange.prefix(bytes("j")))) {
            long revision = write(new Write().put(bytes("j1"), bytes("1"), Duration.ofMillis(300))).committed;
            long until = cluster.nanos + Duration.ofMillis(500).toNanos();
            cluster.dropped = (_, request) -> request instanceof ShardRequest.Prepare && cluster.nanos < until;

            Write prepared = new Write().ifAbsent(bytes("a")).onlyIf(new Unchanged(range, revision));
            assertThat(write(prepared.put(bytes("a"), bytes("1"))).failedCondition)
                    .isEqualTo(1);
        }
    }

    /** A write that was made: its conditions, what it has changed, and its commit revision. */
    private record Made(List<Unchanged> conditions, KeyRange changed, long revision) {}

    @Test
    void noWritePassesAChangeThroughElectionsSplitsAndMerges() {
        AtomicInteger passed = new AtomicInteger();
        Seeds.forEach(getClass(), "noWritePassesAChangeThroughElectionsSplitsAndMerges", Seeds.count(40), seed -> {
            cluster = new SimulatedShards(seed, null).splitAt("d", "h");
            List<Made> made = new ArrayList<>(List.of(new Made(List.of(), key("a"), touchAll())));
            cluster.faulty = true;
            new SimulatedMerges(cluster, null).start();
            IntStream.range(0, 3).forEach(_ -> transact(cluster.new Node(), made));
            for (int i = 0; i < 8; i++) {
                cluster.runFor(500);
                cluster.groupWith(anyKey(cluster.random)).upset();
            }
            for (Made write : made) {
                passed.addAndGet(write.conditions.size());
                write.conditions.forEach(condition -> assertThat(made)
                        .noneMatch(other -> other.revision > condition.revision()
                                && other.revision < write.revision
                                && other.changed.overlaps(condition.range())));
            }
            assertThat(cluster.violations).isEmpty();
        });
        assertThat(passed).hasValueGreaterThan(Seeds.count(40) * 5);
    }

    private void transact(SimulatedShards.Node node, List<Made> made) {
        RandomGenerator random = cluster.random;
        long since = made.get(Math.max(0, made.size() - 1 - random.nextInt(5))).revision;
        List<Unchanged> conditions = IntStream.range(0, random.nextInt(3))
                .mapToObj(_ -> new Unchanged(anyRange(random), since))
                .toList();
        Write write = new Write();
        conditions.forEach(write::onlyIf);
        byte[] key = anyKey(random);
        int dice = random.nextInt(8);
        KeyRange changed = dice == 0 ? anyRange(random) : KeyRange.closed(key, key);
        var _ = dice == 0 ? write.deleteRange(changed) : dice < 4 ? write.delete(key) : write.put(key, key);
        cluster.submit(node, write.command(Sender.ANONYMOUS), outcome -> {
            if (outcome instanceof Outcome.Committed done) {
                made.add(new Made(conditions, changed, done.revision()));
            }
            cluster.after(5, () -> transact(node, made));
        });
    }

    private static byte[] anyKey(RandomGenerator random) {
        return new byte[] {(byte) ('a' + random.nextInt(10)), 'u'};
    }

    private static KeyRange anyRange(RandomGenerator random) {
        byte[] key = anyKey(random);
        return KeyRange.closed(key, random.nextBoolean() ? key : new byte[] {(byte) (key[0] + random.nextInt(4)), 'v'});
    }
}
