package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ByteSizesTest {

    @Test
    void sizesAreShownWithThreeDigits() {
        assertThat(Stream.of(0L, 1023L, 1536L, 213L << 20, Long.MAX_VALUE).map(ByteSizes::show))
                .containsExactly("0 B", "1023 B", "1.5 KiB", "213 MiB", "8.0 EiB");
    }

    @Test
    void limitsAreShownAsTheyAre() {
        assertThat(Stream.of(0L, 65_535L, 65_536L, 1536L << 10, 4L << 40).map(ByteSizes::exact))
                .containsExactly("0 bytes", "65,535 bytes", "64 KiB", "1536 KiB", "4 TiB");
    }
}
