package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Snapshot;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.SimulatedEnvironment;
import java.time.Duration;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the entries that reads of a few members pass, after many were removed. The store is never idle. */
@Tag("proof")
@Timeout(120)
class RemovedMembersTest {

    private static final int MEMBERS = 8000;

    /** One of this many members stays. Cursors do not remember such short runs, so only a merge helps. */
    private static final int SPACING = 33;

    private static final int KEPT = Math.ceilDiv(MEMBERS, SPACING);
    private static final int[] REMOVED =
            IntStream.range(0, MEMBERS).filter(i -> i % SPACING != 0).toArray();

    /** These reads pass more tombstones than any merge of these tests reads entries. */
    private static final int READS = 12;

    private final LocalRedis redis = new LocalRedis(SimulatedEnvironment.create(1), StoreOptions.defaults(), false);

    @AfterEach
    void close() {
        redis.close();
    }

    private void remove(String command, IntFunction<String> member) {
        redis.fill(command, REMOVED.length, i -> member.apply(REMOVED[i]));
        redis.store.flush();
    }

    private long passedBy(String line) {
        long before = redis.store.state().passedEntries();
        assertThat(redis.call(line)).doesNotStartWith("-");
        return redis.store.state().passedEntries() - before;
    }

    /** Repeats a read that passes the removed members, and then waits for a merge without reading. */
    private void readUntilMerged(String read) throws InterruptedException {
        long merges = redis.store.stats().compactions();
        assertThat(passedBy(read)).isGreaterThan(REMOVED.length / 2);
        String reply = members(read);
        for (int i = 0; i < READS; i++) {
            assertThat(members(read)).isEqualTo(reply);
        }
        awaitMergeAfter(merges);
        assertThat(members(read)).isEqualTo(reply);
    }

    /** Returns a reply without its numbers, since {@code XPENDING} has idle times. */
    private String members(String read) {
        return redis.call(read).replaceAll(":\\d+", "");
    }

    private void awaitMergeAfter(long merges) throws InterruptedException {
        while (redis.store.stats().compactions() == merges) {
            Thread.sleep(Duration.ofMillis(10));
        }
    }

    @ParameterizedTest
    @CsvSource({"SADD k, %d, SREM k, SMEMBERS k", "HSET k, %d v, HDEL k, HGETALL k"})
    void ofASetOrHash(String add, String element, String delete, String read) throws InterruptedException {
        redis.fill(add, MEMBERS, i -> element.formatted(MEMBERS * 10 + i));
        redis.store.flush();
        remove(delete, i -> Integer.toString(MEMBERS * 10 + i));

        readUntilMerged(read);

        assertThat(passedBy(read)).isLessThan(2L * KEPT);
    }

    /** The runs are too short for range tombstones, and the reads are too few for a merge. */
    @ParameterizedTest
    @CsvSource({
        "SADD k, %d, SREM k, SMEMBERS k, false",
        "SADD k, %d, SREM k, SMEMBERS k, true",
        "HSET k, %d v, HDEL k, HGETALL k, true",
        "ZADD k, 1 %d, ZREM k, ZREVRANGE k 0 -1, true"
    })
    void longRunsArePassedOnceWhetherOrNotTheMemtableIsEmpty(
            String add, String element, String delete, String read, boolean flushes) {
        int[] removed = IntStream.range(0, MEMBERS).filter(i -> i % 200 != 0).toArray();
        redis.fill(add, MEMBERS, i -> element.formatted(MEMBERS * 10 + i));
        redis.store.flush();
        redis.fill(delete, removed.length, i -> Integer.toString(MEMBERS * 10 + removed[i]));
        if (flushes) {
            redis.store.flush();
        }
        String reply = redis.call(read);
        assertThat(redis.call(read)).isEqualTo(reply);

        assertThat(passedBy(read)).isLessThan(35L * (MEMBERS - removed.length));

        redis.fill(add, 1, _ -> element.formatted(MEMBERS * 10 + 100));
        assertThat(redis.call(read)).contains(Integer.toString(MEMBERS * 10 + 100));
    }

    @Test
    void ofPendingEntries() throws InterruptedException {
        redis.call(IntStream.range(0, MEMBERS)
                .mapToObj(i -> redis.operation("XADD k 1-" + i + " f v"))
                .toList());
        assertThat(redis.call("XGROUP CREATE k g 0")).isEqualTo("+OK");
        assertThat(redis.call("XREADGROUP GROUP g c STREAMS k >")).startsWith("*1");
        redis.store.flush();
        remove("XACK k g", i -> "1-" + i);

        readUntilMerged("XPENDING k g - + 1000");

        assertThat(passedBy("XPENDING k g - + 1000")).isLessThan(2L * KEPT);
    }

    @Test
    void ofTheScoresThatATrimPasses() throws InterruptedException {
        redis.fill("ZADD k", MEMBERS, i -> i + " m" + i);
        redis.store.flush();
        remove("ZREM k", i -> "m" + i);
        long merges = redis.store.stats().compactions();
        String trim = "ZREMRANGEBYSCORE k (0 (" + SPACING;
        String read = "ZRANGEBYSCORE k -inf +inf";
        assertThat(passedBy(trim)).isGreaterThan(SPACING / 2);

        for (int i = 0; i < READS * KEPT; i++) {
            assertThat(redis.call(trim)).isEqualTo(":0");
        }
        awaitMergeAfter(merges);

        assertThat(passedBy(trim)).isLessThan(SPACING / 2);
        assertThat(passedBy(read)).isLessThan(2L * KEPT);
    }

    @Test
    void ofTombstonesThatASnapshotHasKeptInTheLastLevel() throws InterruptedException {
        redis.fill("SADD k", MEMBERS, Integer::toString);
        redis.store.flush();
        try (Snapshot _ = redis.store.snapshot()) {
            remove("SREM k", Integer::toString);
            redis.store.compact();
        }

        readUntilMerged("SMEMBERS k");

        assertThat(passedBy("SMEMBERS k")).isLessThan(2L * KEPT);
    }
}
