package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.RangeQuery;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class RedisScopeTest {

    /** In the order of their bytes. */
    private static final List<String> KEYS = List.of(
            "1",
            "@a",
            "@redis-db/1/app:1",
            "@redis-db/1/x",
            "@redis-db/10/app:2",
            "@redis-db/17/app:1",
            "@redis-db/move/at",
            "app:1",
            "app:2",
            "x");

    /** Returns the keys of the scope, as a listing of its ranges finds them. */
    private static List<String> listed(String prefix, @Nullable String match, boolean all, boolean withUnusual) {
        RedisScope scope = new RedisScope(prefix.getBytes(UTF_8), match == null ? null : match.getBytes(UTF_8), all);
        return scope.ranges(withUnusual).stream()
                .flatMap(range -> KEYS.stream().filter(key -> has(range, key.getBytes(UTF_8))))
                .filter(key -> scope.contains(key.getBytes(UTF_8)))
                .toList();
    }

    private static boolean has(RangeQuery range, byte[] key) {
        return Arrays.compareUnsigned(range.start(), key) <= 0 && Arrays.compareUnsigned(key, range.end()) <= 0;
    }

    @Test
    void oneDatabaseHasNoKeysOfOthers() {
        for (boolean withUnusual : new boolean[] {false, true}) {
            assertThat(listed("", null, false, withUnusual)).containsExactly("1", "@a", "app:1", "app:2", "x");
            assertThat(listed("", "@*", false, withUnusual)).containsExactly("@a");
            assertThat(listed("app:", "[2-9]", false, withUnusual)).containsExactly("app:2");
        }
        assertThat(listed("@redis-db/1/", null, false, false)).containsExactly("@redis-db/1/app:1", "@redis-db/1/x");
    }

    @Test
    void allDatabasesHaveThePrefixAndThePattern() {
        assertThat(listed("", null, true, true))
                .isEqualTo(KEYS.stream().filter(key -> !key.contains("move")).toList());
        assertThat(listed("app:", null, true, false))
                .containsExactly("@redis-db/1/app:1", "@redis-db/10/app:2", "app:1", "app:2");
        assertThat(listed("", "app*1", true, true)).containsExactly("@redis-db/1/app:1", "@redis-db/17/app:1", "app:1");
    }

    @Test
    void keysOutsideTheUsualRangesAreKnown() {
        assertThat(KEYS.stream().filter(key -> new RedisScope(new byte[0], null, true).isUnusual(key.getBytes(UTF_8))))
                .containsExactly("@redis-db/17/app:1");
        assertThat(new RedisScope(new byte[0], null, false).isUnusual("@redis-db/1/x".getBytes(UTF_8)))
                .isTrue();
    }
}
