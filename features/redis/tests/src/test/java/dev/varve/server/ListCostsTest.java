package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.StoreOptions;
import dev.varve.testkit.SimulatedEnvironment;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the work of commands that search a list whose elements are too long for the index. */
class ListCostsTest {

    private static final int ELEMENTS = 3000;

    private final LocalRedis redis = new LocalRedis(SimulatedEnvironment.create(1), StoreOptions.defaults());

    @AfterEach
    void close() {
        redis.close();
    }

    private static String element(int number) {
        return "e".repeat(300) + (10_000 + number);
    }

    @ParameterizedTest
    @CsvSource({
        "LPOS k %s, 5000, $-1",
        "LPOS k %s RANK -1, 3, :3",
        "LREM k 0 %s, 5000, :0",
        "LINSERT k AFTER %s new, 2900, :3001"
    })
    void aSearchReadsTheElementsAhead(String command, int wanted, String reply) {
        redis.fill("RPUSH k", ELEMENTS, ListCostsTest::element);
        redis.store.flush();
        long before = redis.lookups();

        assertThat(redis.call(command.formatted(element(wanted)))).isEqualTo(reply);

        assertThat(redis.lookups() - before).isLessThan(ELEMENTS / 4);
    }

    @ParameterizedTest
    @CsvSource({"LPOP, 17", "LPOP, 1850", "RPOP, 1850", "RPOP, 2970"})
    void aPopOfManyElementsScansThem(String command, int count) {
        redis.fill("RPUSH k", ELEMENTS, i -> i % 100 == 7 ? "hole" : "e" + i);
        redis.call("LREM k 0 hole");
        List<String> all = IntStream.range(0, ELEMENTS)
                .filter(i -> i % 100 != 7)
                .mapToObj(i -> "e" + i)
                .toList();
        List<String> inOrder = command.equals("LPOP") ? all : all.reversed();
        long before = redis.lookups();

        assertThat(elements(redis.call(command + " k " + count))).isEqualTo(inOrder.subList(0, count));

        assertThat(redis.lookups() - before).isLessThan(10);
        assertThat(elements(redis.call(command + " k " + ELEMENTS))).isEqualTo(inOrder.subList(count, all.size()));
        assertThat(redis.call("EXISTS k")).isEqualTo(":0");
    }

    private static List<String> elements(String reply) {
        return Stream.of(reply.split(" ")).filter(word -> word.startsWith("e")).toList();
    }

    @Test
    void aScanThatReadsAheadReturnsEachElementOnceAroundLongOnes() {
        String[] elements = IntStream.range(0, 400)
                .mapToObj(i -> i == 64 || i == 200 || i == 201 ? element(i).repeat(1000) : element(i))
                .toArray(String[]::new);
        redis.fill("RPUSH k", elements.length, i -> elements[i]);

        assertThat(redis.call("LRANGE k 0 -1"))
                .isEqualTo(IntStream.range(0, elements.length)
                        .mapToObj(i -> " $" + elements[i].length() + " " + elements[i])
                        .collect(Collectors.joining("", "*" + elements.length, "")));
        assertThat(redis.call("LPOS k " + elements[1] + " RANK -1")).isEqualTo(":1");
    }
}
