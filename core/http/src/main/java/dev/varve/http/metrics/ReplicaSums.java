package dev.varve.http.metrics;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToIntFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/**
 * Sums the figures of a node's replicas. Prometheus takes a counter that falls for a restart, and would count all that
 * is left of it again. So a counter keeps what a replica had counted when it moved away or was replaced. Not
 * thread-safe.
 *
 * @param <T> the figures of one replica
 */
final class ReplicaSums<T> {

    private final ToIntFunction<T> shard;
    private final Map<String, Counter> counters = new HashMap<>();
    private List<T> replicas = List.of();

    private static final class Counter {
        private Map<Integer, Long> byShard = Map.of();
        private long ofEnded;
    }

    ReplicaSums(ToIntFunction<T> shard) {
        this.shard = shard;
    }

    /** @param present the root first */
    void set(List<T> present) {
        replicas = present;
    }

    /** Returns the figures of the root. It also reports what belongs to the node, such as the block cache. */
    T root() {
        return replicas.getFirst();
    }

    Stream<T> all() {
        return replicas.stream();
    }

    long sum(ToLongFunction<T> gauge) {
        return all().mapToLong(gauge).sum();
    }

    long max(ToLongFunction<T> gauge) {
        return all().mapToLong(gauge).max().orElseThrow();
    }

    /** Returns the sum of a counter. That of a node that has never had a shard starts again with its store. */
    long count(String name, ToLongFunction<T> value) {
        if (replicas.size() == 1 && !counters.containsKey(name)) {
            return value.applyAsLong(root());
        }
        Counter counter = counters.computeIfAbsent(name, _ -> new Counter());
        Map<Integer, Long> now = new HashMap<>();
        replicas.forEach(replica -> now.put(shard.applyAsInt(replica), value.applyAsLong(replica)));
        counter.byShard.forEach((id, before) -> counter.ofEnded += now.getOrDefault(id, 0L) < before ? before : 0);
        counter.byShard = now;
        return counter.ofEnded + sum(value);
    }
}
