package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.Glob;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class GlobTest {

    private static Glob glob(String pattern) {
        return new Glob(pattern.getBytes(ISO_8859_1));
    }

    @ParameterizedTest
    @CsvSource({
        "*, abc, true",
        "a*c, abbc, true",
        "a*c, abcd, false",
        "a*b*c, aXbYbc, true",
        "a?c, abc, true",
        "a?c, ac, false",
        "h[ae]llo, hello, true",
        "h[^e]llo, hello, false",
        "h[^e]llo, hallo, true",
        "h[a-c]llo, hbllo, true",
        "h[c-a]llo, hbllo, true",
        "a\\*c, a*c, true",
        "a\\*c, abc, false",
        "***a, bca, true",
        "abc, ab, false"
    })
    void matchesAsRedisDoes(String pattern, String key, boolean expected) {
        assertThat(glob(pattern).matches(key.getBytes(ISO_8859_1))).isEqualTo(expected);
    }

    @Test
    void thePrefixEndsAtTheFirstSpecialCharacter() {
        assertThat(glob("app:*").prefix()).asString(ISO_8859_1).isEqualTo("app:");
        assertThat(glob("a\\b").prefix()).asString(ISO_8859_1).isEqualTo("a");
        assertThat(glob("abc").prefix()).asString(ISO_8859_1).isEqualTo("abc");
    }

    @Test
    void aPatternWithManyStarsTakesNoTime() {
        byte[] key = "a".repeat(10_000).getBytes(ISO_8859_1);
        assertThat(glob("a*".repeat(500) + "b").matches(key)).isFalse();
    }
}
