package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.collections.ReadCosts;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.SimulatedEnvironment;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the reads of commands on many members of hashes, sets and sorted sets. */
class MemberCostsTest {

    private static final int MEMBERS = 1300;

    private final LocalRedis redis = new LocalRedis(SimulatedEnvironment.create(1), StoreOptions.defaults());

    @AfterEach
    void close() {
        redis.close();
    }

    /** A few names are too long for a suffix. */
    private static String name(int number) {
        return "m" + number + (number % 300 == 0 ? "x".repeat(300) : "");
    }

    private static String names(int count) {
        return IntStream.range(0, count).mapToObj(MemberCostsTest::name).collect(Collectors.joining(" "));
    }

    private static List<String> members(String reply) {
        return Stream.of(reply.split(" "))
                .filter(word -> word.startsWith("m"))
                .sorted()
                .toList();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "SINTER all even thirds",
                "SDIFF all even thirds",
                "SINTERSTORE all all even thirds",
                "SDIFFSTORE all all even thirds",
                "ZINTER 3 board even thirds",
                "ZINTER 3 thirds even board",
                "ZDIFF 3 board even thirds"
            })
    void sourcesOfSimilarSizesAreJoinedWithoutLookups(String command) {
        redis.fill("SADD all", MEMBERS, MemberCostsTest::name);
        redis.fill("ZADD board", MEMBERS, i -> i + " " + name(i));
        redis.fill("SADD even", MEMBERS, i -> name(2 * i));
        redis.fill("SADD thirds", MEMBERS, i -> name(3 * i));
        IntPredicate isKept = command.contains("INTER") ? i -> i % 6 == 0 : i -> i % 2 != 0 && i % 3 != 0;
        long before = redis.lookups();

        String reply = redis.call(command);

        assertThat(redis.lookups() - before).isLessThan(MEMBERS / 10);
        assertThat(members(command.contains("STORE") ? redis.call("SMEMBERS all") : reply))
                .isEqualTo(IntStream.range(0, MEMBERS)
                        .filter(isKept)
                        .mapToObj(MemberCostsTest::name)
                        .sorted()
                        .toList());
    }

    @Test
    void aJoinAddsTheScoresOfBothSides() {
        redis.fill("ZADD a", MEMBERS, i -> i + " " + name(i));
        redis.fill("ZADD b", MEMBERS, i -> 10 * i + " " + name(i));

        assertThat(redis.call("ZINTERSTORE sum 2 a b")).isEqualTo(":" + MEMBERS);

        assertThat(redis.call("ZMSCORE sum " + name(7) + " " + name(600))).isEqualTo("*2 $2 77 $4 6600");
    }

    @ParameterizedTest
    @CsvSource({"0, 1000, m1000, m1299", "1299, 1000, m0, m299"})
    void removingManyMembersMovesTheEnd(int first, int count, String lowest, String highest) {
        redis.fill("ZADD board", MEMBERS, i -> i + " m" + i);
        String names = IntStream.range(0, count)
                .mapToObj(i -> "m" + Math.abs(first - i))
                .collect(Collectors.joining(" "));

        assertThat(redis.call("ZREM board missing " + names)).isEqualTo(":" + count);

        assertThat(members(redis.call("ZPOPMIN board"))).containsExactly(lowest);
        assertThat(members(redis.call("ZPOPMAX board"))).containsExactly(highest);
    }

    @Test
    void removingManyMembersScansOnceForTheNewEnd() {
        KeyRows.Owner owner = new KeyRows.Owner() {
            @Override
            public void beforeChange() {}

            @Override
            public void afterChange() {}
        };
        Rows rows = KeyRows.create(new byte[1], KeyType.ZSET, 1, Thresholds.DEFAULTS, ReadCosts.FREE, owner);
        List<String> calls = new ArrayList<>();
        SortedSet set = new SortedSet((Rows) Proxy.newProxyInstance(
                Rows.class.getClassLoader(), new Class<?>[] {Rows.class}, (_, method, arguments) -> {
                    calls.add(method.getName());
                    return method.invoke(rows, arguments);
                }));
        List<byte[]> names =
                IntStream.range(0, 100).mapToObj(i -> new byte[] {(byte) i}).toList();
        names.forEach(name -> set.put(name, null, name[0]));

        assertThat(set.removeAll(names.subList(0, 90))).isEqualTo(90);

        assertThat(calls).containsOnlyOnce("scan");
    }

    @ParameterizedTest
    @CsvSource({"HTTL timed, 1", "HEXPIRE timed 500, 2", "HEXPIRE timed 9900 GT, 2", "HPERSIST timed, 2"})
    void theDeadlineOfAFieldIsLookedUpOnce(String command, int lookupsPerField) { // A write looks up the field early.
        int fields = 60; // Few enough that the command needs only one attempt.
        redis.fill("HSETEX timed EX 9000 FIELDS " + fields, fields, i -> name(i) + " v");
        long before = redis.lookups();

        assertThat(redis.call(command + " FIELDS " + fields + " " + names(fields)))
                .startsWith("*" + fields)
                .doesNotContain(":-", ":0");

        assertThat(redis.lookups() - before).isLessThan(fields * lookupsPerField + fields / 2);
    }

    @Test
    void aFieldThatIsNamedTwiceSeesItsFirstChange() {
        redis.call("HSETEX timed EX 9000 FIELDS 2 a 1 b 2");

        assertThat(redis.call("HPERSIST timed FIELDS 2 a a")).isEqualTo("*2 :1 :-1");
        assertThat(redis.call("HEXPIRE timed 50 NX FIELDS 2 a a")).isEqualTo("*2 :1 :0");
        assertThat(redis.call("HEXPIRE timed 0 FIELDS 2 a a")).isEqualTo("*2 :2 :-2");
    }
}
