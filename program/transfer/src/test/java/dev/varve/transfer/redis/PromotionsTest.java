package dev.varve.transfer.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.redis.Promotions.Replica;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PromotionsTest {

    private static final RedisAddress MASTER = new RedisAddress(false, "cache.example", 6379, 0, null, "secret");

    private final List<String> asked = new ArrayList<>();

    private Promotions allowing(String... places) {
        RedisSource.Connector silent = address -> {
            asked.add(address.place());
            throw new IOException("no answer");
        };
        return new Promotions(silent, MASTER, List.of(places));
    }

    private static List<String> lossesWhenAllHaveLeft(Promotions promotions) {
        return promotions.find(new RedisInfo(MASTER, Map.of()), _ -> {}).stream()
                .map(Loss::message)
                .toList();
    }

    @Test
    void onlyAllowedReplicasAreAskedAndLoopbackMeansTheHostOfTheMaster() {
        Promotions promotions = allowing("cache.example:6380", "[fd00::7]:6379", "never-listed.example:6379");
        promotions.note(new RedisInfo(
                MASTER,
                Map.of(
                        "slave0", "ip=127.0.0.1,port=6380,state=online",
                        "slave1", "ip=::1,port=6381,state=online",
                        "slave2", "ip=fd00::7,port=6379,state=online",
                        "slave3", "ip=replica.example,port=6379,state=online")));

        List<String> losses = lossesWhenAllHaveLeft(promotions);

        assertThat(asked).containsExactlyInAnyOrder("cache.example:6380", "[fd00::7]:6379");
        assertThat(losses.subList(0, 2)).allMatch(loss -> loss.contains("does not answer"));
        assertThat(losses.getLast()).contains("has lost 2 replicas", "cache.example:6381", "replica.example:6379");
    }

    @Test
    void anEarlierReplicaCountsIfItsMasterHasTheSameAddressOrId() {
        Promotions promotions = allowing();
        promotions.note(new RedisInfo(MASTER, Map.of("master_replid", "now")));

        assertThat(promotions.recall(new Replica("a:1", MASTER.place(), "before")))
                .isTrue();
        assertThat(promotions.recall(new Replica("b:1", "alias:6379", "now"))).isTrue();
        assertThat(promotions.recall(new Replica("c:1", "other:6379", "other"))).isFalse();

        assertThat(lossesWhenAllHaveLeft(promotions)).singleElement().asString().contains("--ask-replica a:1,b:1. ");
        assertThat(asked).isEmpty();
    }

    @Test
    void replicasBehindOneAddressAreCounted() {
        String online = "ip=10.0.0.1,port=6379,state=online";
        RedisInfo one = new RedisInfo(MASTER, Map.of("slave0", online));
        RedisInfo two = new RedisInfo(MASTER, Map.of("slave0", online, "slave1", online));
        Promotions promotions = allowing("10.0.0.1:6379");
        promotions.note(
                new RedisInfo(MASTER, Map.of("slave0", online, "slave1", online.replace("online", "wait_bgsave"))));
        assertThat(promotions.find(one, _ -> {})).isEmpty();

        promotions.note(two);

        assertThat(promotions.find(two, _ -> {})).isEmpty();
        assertThat(promotions.find(one, _ -> {}))
                .map(Loss::message)
                .singleElement()
                .asString()
                .contains("several replicas as 10.0.0.1:6379,");
    }

    @Test
    void replicasBeyondTheLimitAreALoss() {
        Promotions promotions = allowing();
        for (int port = 1; port <= 200; port++) {
            promotions.note(new RedisInfo(MASTER, Map.of("slave0", "ip=a,port=" + port + ",state=online")));
        }
        assertThat(promotions.replicas()).hasSize(101);
        assertThat(lossesWhenAllHaveLeft(promotions).getLast()).contains("more than 100 replicas");
    }
}
