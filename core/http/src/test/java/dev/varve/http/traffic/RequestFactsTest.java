package dev.varve.http.traffic;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.metrics.Protocol;
import dev.varve.http.traffic.RequestFacts.Access;
import dev.varve.http.traffic.RequestFacts.Client;
import dev.varve.protocol.ShownKey;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RequestFactsTest {

    @ParameterizedTest
    @ValueSource(ints = {1, 85, 86, 1000})
    void theFactsForTheLogAreSmallAndShowTheSameKey(int characters) {
        byte[] key = "\u20ac".repeat(characters).getBytes(UTF_8);
        Client client = new Client("app", "127.0.0.1", 1, "");
        RequestFacts facts = new RequestFacts(
                Protocol.REDIS, "mget", Access.READS, Collections.nCopies(1000, key), client, 1, 1, "ok", true);

        List<byte[]> kept = facts.forLog().keys();

        assertThat(kept).hasSize(1);
        assertThat(kept.getFirst()).hasSizeLessThanOrEqualTo(ShownKey.BYTES_MAX + 1);
        assertThat(ShownKey.shortened(kept.getFirst())).isEqualTo(ShownKey.shortened(key));
    }
}
