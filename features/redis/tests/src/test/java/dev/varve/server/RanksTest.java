package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.SimulatedEnvironment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The rows that ranks cost where {@link GrowthTest} does not look. Member {@code m7} has the score 7. */
class RanksTest {

    private static final int MEMBERS = 10_000;

    /** Two buckets at their largest, and what cursors read ahead. */
    private static final int FEW_ROWS = 700;

    private LocalRedis redis = new LocalRedis(SimulatedEnvironment.create(1), StoreOptions.defaults());

    @AfterEach
    void close() {
        redis.close();
    }

    private void fill() {
        redis.fill("ZADD board", MEMBERS, i -> i + " m" + i);
    }

    /** Checks the rank of a member, and returns the rows that it has cost. */
    private long rows(int member, long rank) {
        long before = redis.rows();
        assertThat(redis.call("ZRANK board m" + member)).isEqualTo(":" + rank);
        return redis.rows() - before;
    }

    @Test
    void firstRanksAreCountedFromTheNearerEndEvenIfTheScoresSuggestTheOther() {
        fill();
        redis.call("ZADD board 1e9 far");
        rows(100, 100);
        assertThat(redis.countsBytes()).as("a rank near an end needs no counts").isZero();
        for (int member : new int[] {9990, 9872, 9000, 511, 512, 513}) {
            assertThat(rows(member, member)).isLessThan(2 * FEW_ROWS + 10L * Math.min(member, MEMBERS - member));
        }
    }

    @Test
    void aStoreThatIsOpenedAgainCountsAtTheFirstQuestion() {
        fill();
        redis.close();
        redis = new LocalRedis(redis.environment, StoreOptions.defaults());
        assertThat(rows(4900, 4900)).isBetween(4900L, 4900L * 3 / 2);
        assertThat(rows(4000, 4000)).isLessThan(FEW_ROWS);
    }

    @Test
    void aWriteCountsItsOwnChangesAndSharesTheStoredCounts() {
        fill();
        List<Operation> operations = new ArrayList<>();
        List<String> expected = new ArrayList<>();
        int steps = 600;
        for (int i = 0; i < steps; i++) {
            operations.add(redis.operation("ZADD board 2000.5 new" + i)); // All go into one bucket.
            operations.add(redis.operation("ZADD fresh " + i + " new" + i));
            expected.addAll(List.of(":1", ":1"));
            if (i % 20 == 0) {
                operations.add(redis.operation("ZRANK board m4000"));
                operations.add(redis.operation("ZCOUNT fresh (0 +inf"));
                expected.addAll(List.of(":" + (4001 + i), ":" + i));
            }
        }
        long before = redis.rows();
        assertThat(redis.call(operations)).isEqualTo(expected);
        assertThat(redis.rows() - before).isLessThan(MEMBERS + 10 * steps + steps / 20 * FEW_ROWS);
        assertThat(rows(3000, 3000 + steps)).isLessThan(2 * FEW_ROWS);
    }

    /** The first write makes the read's snapshot older than the counts that it creates. */
    @Test
    void aLongReadBesideAWriterGetsTheRanksOfItsSnapshotFromCounts() {
        fill();
        AtomicInteger added = new AtomicInteger();
        List<Long> costs = new ArrayList<>();
        Operation rank = redis.operation("ZRANK board m4000");
        Operation script = new Operation() {
            @Override
            public List<byte[]> keys() {
                return rank.keys();
            }

            @Override
            public List<byte[]> keysWithValue() {
                return List.of();
            }

            @Override
            public boolean onlyReads() {
                return true;
            }

            @Override
            public Result apply(KeyView view) {
                view.spend(1_000_000); // Moves to a thread and a snapshot.
                costs.clear();
                Result first = null;
                for (int i = 0; i < 5; i++) {
                    if (added.get() == 0 || i > 0) {
                        redis.call("ZADD board 0.5 new" + added.incrementAndGet());
                    }
                    long before = redis.rows();
                    Result result = rank.apply(view);
                    costs.add(redis.rows() - before);
                    first = first == null ? result : first;
                    assertThat(result.value()).isEqualTo(first.value());
                }
                return Objects.requireNonNull(first);
            }
        };
        assertThat(redis.call(List.of(script))).containsExactly(":4001");
        assertThat(costs.subList(1, 5)).allMatch(rows -> rows < FEW_ROWS);
        assertThat(rows(4000, 4005)).isLessThan(FEW_ROWS);
    }

    @Test
    void aRowThatMemoryDoesNotKnowCostsOneBucket() {
        redis.close();
        redis = new LocalRedis(redis.environment, StoreOptions.defaults().withCacheBytes(0));
        fill();
        redis.store.flush();
        rows(4900, 4900);
        redis.environment.files().setResidentReads(false);
        redis.call("ZREM board m1000");
        redis.call("ZADD board 9000 m3000");
        assertThat(rows(4800, 4798)).isBetween(256L, 256L + FEW_ROWS);
        assertThat(rows(4800, 4798)).isLessThan(256);
    }

    @Test
    void aTrimToTheBestDoesNotPassTheMembersThatEarlierTrimsHaveRemoved() {
        Random random = new Random(1);
        redis.fill("ZADD board", 500, i -> 1_000_000 + i + " m" + i);
        long before = 0;
        for (int i = 0; i < 800; i++) {
            before = i == 700 ? redis.rows() : before;
            redis.call("ZADD board " + random.nextInt(1_000_000) + " new" + i);
            assertThat(redis.call("ZREMRANGEBYRANK board 0 -501")).isEqualTo(":1");
        }
        assertThat((redis.rows() - before) / 100).isLessThan(120);
    }

    /** As with 16 clients: each trim finds several new members among the tombstones of earlier trims. */
    @Test
    void aTrimOfSeveralMembersSeeksFromOneToTheNext() {
        Random random = new Random(1);
        redis.fill("ZADD board", 500, i -> 1_000_000 + i + " m" + i);
        long before = 0;
        for (int round = 0; round < 200; round++) {
            before = round == 190 ? redis.rows() : before;
            String name = " new" + round + "-";
            redis.fill("ZADD board", 16, i -> random.nextInt(1_000_000) + name + i);
            assertThat(redis.call("ZREMRANGEBYRANK board 0 -501")).isEqualTo(":16");
        }
        assertThat((redis.rows() - before) / 160).as("rows for each member").isLessThan(20);
    }

    @Test
    @Tag("proof")
    void everyNodeKeepsItsCountsWhileAnotherOneTakesWrites(@TempDir Path directory) throws Exception {
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.resp(free))) {
            cluster.startAll();
            List<String> add = new ArrayList<>(List.of("ZADD", "board"));
            IntStream.range(0, MEMBERS).forEach(i -> add.addAll(List.of("" + i, "m" + i)));
            try (RedisSocket writer = new RedisSocket(cluster.resp("a"))) {
                assertThat(writer.call(add.toArray(String[]::new))).isEqualTo(":" + MEMBERS);
                int added = 0;
                for (String node : HttpCluster.NODES) {
                    try (RedisSocket reader = new RedisSocket(cluster.resp(node))) {
                        assertThat(reader.call("ZRANK", "board", "m4900")).isEqualTo(":" + (4900 + added));
                        assertThat(writer.call("ZADD", "board", "0.5", node)).isEqualTo(":1");
                        long before = cluster.server(node).store().state().passedEntries();
                        assertThat(reader.call("ZRANK", "board", "m4000")).isEqualTo(":" + (4000 + ++added));
                        assertThat(cluster.server(node).store().state().passedEntries() - before)
                                .isLessThan(2 * FEW_ROWS);
                    }
                }
            }
        }
    }
}
