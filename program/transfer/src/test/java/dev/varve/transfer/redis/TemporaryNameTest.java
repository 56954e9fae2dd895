package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class TemporaryNameTest {

    @Test
    void itIsInTheSlotOfItsKey() {
        for (String stem : List.of("", "{tag}", "open{", "{}", "}", "a}{")) {
            assertThat(IntStream.range(0, 100_000)
                            .mapToObj(i -> (stem + Integer.toString(i * 7919, 36)).getBytes(ISO_8859_1))
                            .filter(name -> RedisCluster.slot(TemporaryName.inSlotOf(name)) != RedisCluster.slot(name)))
                    .as(stem)
                    .isEmpty();
        }
    }
}
