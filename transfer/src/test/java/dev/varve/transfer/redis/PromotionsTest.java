package dev.varve.transfer.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PromotionsTest {

    @Test
    void aReplicaOnTheLoopbackOfItsMasterIsNotSoughtOnThisMachine() {
        RedisAddress master = new RedisAddress(false, "cache.example", 6379, 0, null, "secret", List.of());
        List<String> asked = new ArrayList<>();
        Promotions promotions = new Promotions(address -> {
            asked.add(address.place());
            throw new IOException("no answer");
        });

        promotions.note(new RedisInfo(
                master,
                Map.of(
                        "slave0", "ip=127.0.0.1,port=6380,state=online",
                        "slave1", "ip=::1,port=6381,state=online",
                        "slave2", "ip=replica.example,port=6379,state=online")));
        var _ = promotions.find(new RedisInfo(master, Map.of()), _ -> {});

        assertThat(asked).containsExactlyInAnyOrder("cache.example:6380", "cache.example:6381", "replica.example:6379");
    }
}
