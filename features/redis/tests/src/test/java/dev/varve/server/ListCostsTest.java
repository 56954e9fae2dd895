package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.KeyCacheStats;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.SimulatedEnvironment;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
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

    private long lookups() {
        KeyCacheStats lookups = redis.store.reader().keyCache();
        return lookups.hits() + lookups.misses();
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
        long before = lookups();

        assertThat(redis.call(command.formatted(element(wanted)))).isEqualTo(reply);

        assertThat(lookups() - before).isLessThan(ELEMENTS / 4);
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
