package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.StoreOptions;
import dev.varve.testkit.SimulatedEnvironment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Each member of a collection wins a draw equally often, and a draw reads few rows. */
class FairDrawsTest {

    private static final Pattern MEMBER = Pattern.compile("ticket-\\d+");

    private final LocalRedis redis = new LocalRedis(SimulatedEnvironment.create(1), StoreOptions.defaults());

    @AfterEach
    void close() {
        redis.close();
    }

    private void fill(String command, int members) {
        switch (command.charAt(0)) {
            case 'S' -> redis.fill("SADD raffle", members, i -> "ticket-" + i);
            case 'H' -> redis.fill("HSET raffle", members, i -> "ticket-" + i + " 1");
            default -> redis.fill("ZADD raffle", members, i -> i % 7 + " ticket-" + i);
        }
    }

    /** Returns the members in the reply. Popped ones are put back. */
    private List<String> draw(String line) {
        redis.environment.clock().advance(Duration.ofNanos(1)); // A read takes its seed from the clock.
        List<String> winners = MEMBER.matcher(redis.call(line))
                .results()
                .map(MatchResult::group)
                .toList();
        if (line.startsWith("SPOP")) {
            assertThat(redis.call("SADD raffle " + String.join(" ", winners))).isEqualTo(":" + winners.size());
        }
        return winners;
    }

    /** Pearson's test, with a bound of six standard deviations. */
    private void assertFair(String line, int members, int draws) {
        Map<String, Integer> wins = new HashMap<>();
        int drawn = 0;
        while (drawn < draws) {
            List<String> winners = draw(line);
            assertThat(winners).isNotEmpty();
            winners.forEach(winner -> wins.merge(winner, 1, Integer::sum));
            drawn += winners.size();
        }
        double expected = (double) drawn / members;
        double squares = (members - wins.size()) * expected;
        for (int won : wins.values()) {
            squares += (won - expected) * (won - expected) / expected;
        }
        assertThat(squares).as(line).isLessThan(members + 6 * Math.sqrt(2.0 * members));
    }

    @ParameterizedTest
    @CsvSource({"SRANDMEMBER,-10", "SPOP,5", "HRANDFIELD,5", "ZRANDMEMBER,-10"})
    void drawsFromHundredsAreFair(String command, int count) {
        fill(command, 400);
        assertFair(command + " raffle " + count, 400, 2500);
    }

    @Tag("proof")
    @ParameterizedTest
    @CsvSource({"SRANDMEMBER,-100", "SPOP,100", "HRANDFIELD,100", "ZRANDMEMBER,-100"})
    void drawsFromManyThousandsAreFair(String command, int count) {
        fill(command, 12_000);
        assertFair(command + " raffle " + count, 12_000, 24_000);
    }

    @ParameterizedTest
    @ValueSource(strings = {"SRANDMEMBER", "SPOP", "HRANDFIELD", "ZRANDMEMBER"})
    void drawsFromASmallCollectionAreFair(String command) {
        fill(command, 20);
        assertFair(command + " raffle", 20, 400);
    }

    /** The members that are left have only the highest checksums. */
    @Test
    void drawsAreFairAfterAScanHasDeletedMostMembers() {
        fill("SADD", 3000);
        List<String> deleted = draw("SSCAN raffle 0 COUNT 2700");
        redis.call("SREM raffle " + String.join(" ", deleted));
        assertFair("SRANDMEMBER raffle -10", 3000 - deleted.size(), 2500);
    }

    @Test
    void overdueFieldsNeverWinAndFavourNoNeighbour() {
        fill("HSET", 600);
        List<String> overdue = new ArrayList<>();
        for (int i = 0; i < 600; i += 2) {
            overdue.add("ticket-" + i);
        }
        redis.call("HPEXPIRE raffle 5 FIELDS 300 " + String.join(" ", overdue));
        redis.environment.clock().advance(Duration.ofMillis(10));
        assertThat(draw("HRANDFIELD raffle -15")).hasSize(15).doesNotContainAnyElementsOf(overdue);
        assertFair("HRANDFIELD raffle -15", 300, 2000);
    }

    @Tag("proof")
    @ParameterizedTest
    @ValueSource(strings = {"SRANDMEMBER", "SPOP", "HRANDFIELD", "ZRANDMEMBER"})
    void onlyTheFirstDrawsFromAMediumCollectionCountItsMembers(String command) {
        fill(command, 9000);
        rowsOfDraws(command);
        assertThat(rowsOfDraws(command)).isLessThan(200);

        fill(command, 50_000);
        assertThat(rowsOfDraws(command)).isLessThan(100);
    }

    /** Returns the rows of an average draw. */
    private long rowsOfDraws(String command) {
        long before = redis.rows();
        for (int i = 0; i < 100; i++) {
            assertThat(draw(command + " raffle")).hasSize(1);
        }
        return (redis.rows() - before) / 100;
    }
}
