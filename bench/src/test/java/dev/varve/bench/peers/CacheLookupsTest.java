package dev.varve.bench.peers;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class CacheLookupsTest {

    @Test
    void onlyTheLookupsOfAWorkloadCount() {
        CacheLookups before = new CacheLookups(1000, 9000);
        CacheLookups after = CacheLookups.parse("""
                # TYPE varve_key_cache_hits_total counter
                varve_key_cache_hits_total 1.3E3
                varve_key_cache_misses_total{node="n1"} 9100.0
                varve_cache_misses_total 7.0
                """);

        assertThat(after.since(before)).isEqualTo(Map.of(CacheLookups.MISS_PERCENT, 25.0));
        assertThat(after.since(after)).isEmpty();
    }

    @Test
    void theRowsOfReadsAreThoseThatWriteNothing() {
        assertThat(RedisWorkload.STRINGS.stream().filter(RedisWorkload::isRead))
                .hasSize(4)
                .allMatch(workload -> workload.title().contains("GET"));
        assertThat(RedisWorkload.COLLECTIONS.stream().filter(RedisWorkload::isRead))
                .extracting(RedisWorkload::title)
                .containsExactly("HGET", "HGETALL of ten fields");
    }

    @Test
    void aRowInMemoryFailsFromTwoPercentOfMisses() {
        assertThat(CacheLookups.problemInMemory(Map.of())).isNull();
        assertThat(CacheLookups.problemInMemory(Map.of(CacheLookups.MISS_PERCENT, 1.99)))
                .isNull();
        assertThat(CacheLookups.problemInMemory(Map.of(CacheLookups.MISS_PERCENT, 2.0)))
                .startsWith("2.00 % of the lookups missed the cache");
    }
}
