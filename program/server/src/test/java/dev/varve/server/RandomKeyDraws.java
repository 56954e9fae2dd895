package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.varve.redisserver.resp.RedisSocket;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Fills prefixes with keys, and checks how often {@code RANDOMKEY} draws each prefix. */
final class RandomKeyDraws {

    static final String[] PLAIN = {"RANDOMKEY"};
    static final String[] IN_READ = {"EVAL_RO", "return redis.call('randomkey')", "0"};
    static final String[] IN_WRITE = {"EVAL", "redis.call('del', KEYS[1]) return redis.call('randomkey')", "1", "b:"};

    private static final int DRAWS = 300;
    private static final int KEYS_AT_ONCE = 2000;

    private RandomKeyDraws() {}

    static void fill(RedisSocket redis, Map<String, Integer> keysOfPrefixes) throws IOException {
        for (Map.Entry<String, Integer> prefix : keysOfPrefixes.entrySet()) {
            for (int first = 0; first < prefix.getValue(); first += KEYS_AT_ONCE) {
                List<String> command = new ArrayList<>(List.of("MSET"));
                for (int i = first; i < Math.min(prefix.getValue(), first + KEYS_AT_ONCE); i++) {
                    command.addAll(List.of(prefix.getKey() + ":" + i, "v"));
                }
                assertThat(redis.call(command.toArray(String[]::new))).isEqualTo("+OK");
            }
        }
    }

    /** Draws until the last prefix comes up, since draws do not wait for a slow count. */
    static void awaitCount(RedisSocket redis, String lastPrefix) throws IOException {
        String drawn;
        do {
            drawn = prefixOf(redis.call(PLAIN));
        } while (!drawn.equals(lastPrefix));
    }

    private static String prefixOf(String reply) {
        assertThat(reply).matches("\\$\\d+ \\w+:\\d+");
        return reply.substring(reply.indexOf(' ') + 1, reply.indexOf(':'));
    }

    /** Allows six standard deviations. */
    static void assertFair(RedisSocket redis, String[] command, Map<String, Integer> keysOfPrefixes)
            throws IOException {
        Map<String, Integer> wins = new HashMap<>();
        for (int i = 0; i < DRAWS; i++) {
            wins.merge(prefixOf(redis.call(command)), 1, Integer::sum);
        }
        assertThat(wins).as(command[0]).containsOnlyKeys(keysOfPrefixes.keySet());
        double keys = keysOfPrefixes.values().stream().mapToInt(each -> each).sum();
        wins.forEach((prefix, won) -> {
            double share = keysOfPrefixes.getOrDefault(prefix, 0) / keys;
            assertThat((double) won)
                    .as("%s draws %s", command[0], wins)
                    .isCloseTo(DRAWS * share, within(6 * Math.sqrt(DRAWS * share * (1 - share))));
        });
    }
}
