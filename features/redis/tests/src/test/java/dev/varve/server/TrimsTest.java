package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.Arguments;
import dev.varve.redis.RedisNode;
import dev.varve.redis.script.Scripts;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.IoCall;
import dev.varve.testkit.SimulatedEnvironment;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A write that adds to a collection and trims it needs a thread of the read pool only for the disk or much work. */
class TrimsTest {

    private static final int KEPT = 500;
    private static final int WRITES = 200;
    private static final Set<CallKind> WAITING = Set.of(CallKind.READ, CallKind.OPEN_FOR_READ);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final Scripts scripts = new Scripts(
            new RedisNode(),
            new Scripts.Limits(Duration.ofMinutes(1), 4 << 20, 4, 64 << 20),
            () -> 0,
            () -> 0,
            _ -> {});
    private LocalRedis redis = new LocalRedis(machine, StoreOptions.defaults(), false);

    /** The number of members that were added. */
    private int added;

    @SuppressWarnings("ImmutableEnumChecker") // The functions have no state.
    enum Trim {
        BY_RANK(i -> "ZADD k " + i + " m" + i, _ -> "ZREMRANGEBYRANK k 0 " + (-KEPT - 1), "ZCARD k"),
        BY_SCORE(i -> "ZADD k " + i + " m" + i, i -> "ZREMRANGEBYSCORE k -inf " + (i - KEPT), "ZCARD k"),
        FROM_THE_TOP(i -> "ZADD k -" + i + " m" + i, _ -> "ZREMRANGEBYRANK k " + KEPT + " -1", "ZCARD k"),
        LONG_NAMES(
                i -> "ZADD k " + i + " " + i + "m".repeat(600), _ -> "ZREMRANGEBYRANK k 0 " + (-KEPT - 1), "ZCARD k"),
        LIST(i -> "LPUSH k e" + i, _ -> "LTRIM k 0 " + (KEPT - 1), "LLEN k"),
        STREAM(i -> "XADD k " + (i + 1) + "-0 f v", _ -> "XTRIM k MAXLEN " + KEPT, "XLEN k");

        final IntFunction<String> add;
        final IntFunction<String> trim;
        final String size;

        Trim(IntFunction<String> add, IntFunction<String> trim, String size) {
            this.add = add;
            this.trim = trim;
            this.size = size;
        }
    }

    @AfterEach
    void close() {
        redis.close();
    }

    private void fill(Trim trim) {
        redis.call(Stream.generate(() -> redis.operation(trim.add.apply(added++)))
                .limit(KEPT)
                .toList());
    }

    /** Returns how many of the writes have needed a thread. Checks that no quick run has waited for the disk. */
    private long addAndTrim(Trim trim, int writes) {
        Thread submitter = Thread.currentThread();
        List<IoCall> waits = new CopyOnWriteArrayList<>();
        machine.files().watch(call -> {
            boolean decides =
                    Thread.currentThread().equals(submitter) || call.thread().equals("varve-syncer");
            if (decides && WAITING.contains(call.kind())) {
                waits.add(call);
            }
        });
        long before = redis.poolTasks();
        for (int i = 0; i < writes; i++, added++) {
            List<String> replies = redis.call(
                    List.of(redis.operation(trim.add.apply(added)), redis.operation(trim.trim.apply(added))));
            assertThat(replies.getLast()).isEqualTo(trim == Trim.LIST ? "+OK" : ":1");
        }
        long tasks = redis.poolTasks() - before;
        machine.files().watch(_ -> {});
        assertThat(waits).isEmpty();
        assertThat(redis.call(trim.size)).isEqualTo(":" + KEPT);
        return tasks;
    }

    /** The first write after a flush opens the new table, and may read its revisions. */
    @ParameterizedTest
    @EnumSource
    void rowsInAMemtableOrInCachedTablesNeedNoThread(Trim trim) {
        fill(trim);
        assertThat(addAndTrim(trim, WRITES)).as("in the memtable").isZero();
        for (int flush = 0; flush < 2; flush++) {
            redis.store.flush();
            addAndTrim(trim, 3);
            assertThat(addAndTrim(trim, WRITES)).as("in tables").isZero();
        }
    }

    @Test
    void aScriptThatLimitsARateNeedsNoThread() {
        fill(Trim.BY_SCORE);
        String script = "redis.call('zremrangebyscore', KEYS[1], '-inf', ARGV[1] - " + KEPT + ")"
                + " redis.call('zadd', KEYS[1], ARGV[1], ARGV[1]) return redis.call('zcard', KEYS[1])";
        long before = redis.poolTasks();
        for (int i = 0; i < WRITES; i++) {
            Arguments arguments = new Arguments(Stream.of("EVAL", script, "1", "k", "" + added++)
                    .map(word -> word.getBytes(ISO_8859_1))
                    .toArray(byte[][]::new));
            List<? extends Operation> call = scripts.call(
                            scripts.named(Tenant.ANONYMOUS, arguments, false, true), arguments, false, false)
                    .operations();
            assertThat(redis.call(List.copyOf(call))).containsExactly(":" + KEPT);
        }
        assertThat(redis.poolTasks() - before).isZero();
    }

    /** Without a cache and without resident reads, each block needs the disk. */
    @ParameterizedTest
    @EnumSource
    @Tag("proof")
    void onlyThePoolWaitsForTheDisk(Trim trim) {
        fill(trim);
        for (int flush = 0; flush < 2; flush++) {
            addAndTrim(trim, WRITES / 2); // The tombstones become a range tombstone.
            redis.store.flush();
        }
        for (boolean resident : List.of(true, false)) {
            for (long cacheBytes : List.of(0L, 1L << 20)) {
                redis.close();
                machine.files().setResidentReads(resident);
                redis = new LocalRedis(machine, StoreOptions.defaults().withCacheBytes(cacheBytes), false);
                long tasks = addAndTrim(trim, 20);
                if (!resident && cacheBytes == 0) {
                    assertThat(tasks).isGreaterThanOrEqualTo(20);
                }
            }
        }
    }

    @Test
    void aTrimOfManyMembersTakesAThread() {
        redis.fill("ZADD k", 3_000, i -> i + " m" + i);
        assertThat(redis.call("ZREMRANGEBYRANK k 0 1")).isEqualTo(":2");
        long before = redis.poolTasks();
        assertThat(redis.call("ZREMRANGEBYRANK k 0 1999")).isEqualTo(":2000");
        assertThat(redis.poolTasks() - before).isOne();
    }

    /** The visitor sees none of these rows, so only the cursor can count them. */
    @ParameterizedTest
    @ValueSource(strings = {"ZPOPMIN k", "ZPOPMAX k"})
    void passingManyDeletedRowsTakesAThread(String pop) {
        redis.fill("ZADD k", 3_004, i -> i + " m" + i);
        assertThat(redis.call("ZRANGE k 1 1")).contains("m1"); // The memtable is sorted from now on.
        int first = pop.contains("MIN") ? 1 : 3;
        redis.fill("ZREM k", 3_000, i -> "m" + (first + i));
        long before = redis.poolTasks();
        assertThat(redis.call(pop)).contains(pop.contains("MIN") ? " m0 " : " m3003 ");
        assertThat(redis.poolTasks() - before).isOne();
    }

    @Test
    void sortingALargeMemtableTakesAThreadOnce() {
        fill(Trim.BY_RANK);
        redis.fill("SADD other", 10_000, i -> "m" + i);
        assertThat(addAndTrim(Trim.BY_RANK, 20)).isOne();
    }
}
