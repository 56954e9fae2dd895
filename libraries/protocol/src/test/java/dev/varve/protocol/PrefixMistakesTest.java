package dev.varve.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PrefixMistakesTest {

    @Test
    void onlyAPrefixThatEndsInANumberIsRefused() {
        assertThat(Stream.of(
                                "",
                                "@redis-db/",
                                "@redis-db/0",
                                "@redis-db/1",
                                "@redis-db/15",
                                "@redis-db/1/",
                                "@redis-db/1/2",
                                "@redis-db/move",
                                "@redis-dc/1",
                                "a@redis-db/1")
                        .filter(prefix -> PrefixMistakes.refusal(prefix.getBytes(UTF_8)) != null))
                .containsExactly("@redis-db/0", "@redis-db/1", "@redis-db/15");
    }

    @Test
    void starsAndDatabaseZeroGetAHint() {
        assertThat(Stream.of("", "cache:", "cache:*", "*:cache", "page?id=", "@redis-db/0/a", "@redis-db/10/")
                        .filter(prefix -> PrefixMistakes.hint(prefix.getBytes(UTF_8)) != null))
                .containsExactly("cache:*", "*:cache", "@redis-db/0/a");
    }
}
