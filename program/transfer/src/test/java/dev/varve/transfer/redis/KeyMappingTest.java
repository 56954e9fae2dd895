package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class KeyMappingTest {

    private static final byte[] EMPTY = {};

    @Test
    void theRefusalOfTheEmptyKeyNamesARemedyThatWorks() {
        assertThat(new KeyMapping(EMPTY, true).refusal(0, EMPTY)).contains("empty key", "Rename it", "--prefix");
        assertThat(new KeyMapping("old/".getBytes(UTF_8), true).refusal(0, EMPTY))
                .isNull();
    }
}
