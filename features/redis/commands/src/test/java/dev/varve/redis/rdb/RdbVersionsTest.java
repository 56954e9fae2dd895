package dev.varve.redis.rdb;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RdbVersionsTest {

    @ParameterizedTest
    @CsvSource({
        "false, 6.2.14, true",
        "false, 8.8.3, true",
        "false, 8.10.0, false",
        "false, 9.0.0, false",
        "false, unknown, false",
        "true, 8.10.0, true",
        "true, 9.1.2, true",
        "true, 9.2.0, false",
        "true, 10.0.0, false"
    })
    void releasesAreComparedAsNumbers(boolean isValkey, String release, boolean isKnown) {
        assertThat(RdbVersions.isKnown(isValkey, release)).isEqualTo(isKnown);
    }
}
