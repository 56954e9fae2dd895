package dev.varve.sharding.admin;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.admin.Recovery.Question;
import java.util.HexFormat;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RecoveryBytesTest {

    @Test
    void theQuestionsHaveTheBytesThatReleasedNodesKnow() {
        assertThat(Recovery.CALL.number()).isEqualTo(98);
        Map.of(new Question.Inspect(7), "0107000000", new Question.Claim(4, "a"), "0204000000010061")
                .forEach((question, hex) -> {
                    byte[] bytes = HexFormat.of().parseHex(hex);
                    assertThat(Recovery.CALL.request().encoder().apply(question))
                            .isEqualTo(bytes);
                    assertThat(Recovery.CALL.request().decoder().apply(bytes)).isEqualTo(question);
                });
    }
}
