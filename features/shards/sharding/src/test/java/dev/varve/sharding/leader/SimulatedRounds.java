package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sharding.leader.SimulatedShards.Bug;
import dev.varve.sharding.protocol.TwoRounds;
import dev.varve.sharding.protocol.TwoRounds.Mark;
import dev.varve.sharding.protocol.TwoRounds.Shown;
import dev.varve.sharding.protocol.TwoRounds.Wanted;
import dev.varve.storage.Stored;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Carries {@link TwoRounds} to the replicas of {@link SimulatedShards}. Round two alone must keep a read correct. So
 * round one often skips its ReadIndex round and its checks here, and round two may reach another replica.
 */
final class SimulatedRounds {

    private final SimulatedShards cluster;
    private final SimulatedShards.Node node;

    SimulatedRounds(SimulatedShards cluster) {
        this.cluster = cluster;
        this.node = cluster.new Node();
    }

    /**
     * The callback gets the writers of each key, or null if the read must take locks.
     *
     * @param delays a question of round one waits for the future of its first key
     */
    void read(
            List<String> keys,
            Map<String, CompletableFuture<Boolean>> delays,
            Consumer<@Nullable Map<String, List<String>>> callback) {
        Read read = new Read(delays);
        List<Wanted> wanted = keys.stream()
                .map(key -> new Wanted(bytes(key), Integer.MAX_VALUE))
                .toList();
        var _ = TwoRounds.read(wanted, read)
                .whenComplete((found, failure) -> cluster.after(0, () -> {
                    if (failure != null) {
                        cluster.violations.add("the rounds have failed: " + failure);
                    }
                    callback.accept(failure != null || found.isEmpty() ? null : read.writers(keys, found.get()));
                }));
    }

    private final class Read implements TwoRounds.Replicas {
        private final Map<String, CompletableFuture<Boolean>> delays;
        private final Map<Long, SimulatedReplica> asked = new HashMap<>();

        /** The writers of each version that round one has shown. */
        private final Map<String, List<String>> versions = new HashMap<>();

        Read(Map<String, CompletableFuture<Boolean>> delays) {
            this.delays = delays;
        }

        private static String version(String key, @Nullable Stored stored) {
            return key + "@" + (stored == null ? 0 : stored.revision());
        }

        Map<String, List<String>> writers(List<String> keys, List<@Nullable Stored> found) {
            Map<String, List<String>> writers = new LinkedHashMap<>();
            for (int i = 0; i < keys.size(); i++) {
                writers.put(keys.get(i), Objects.requireNonNull(versions.get(version(keys.get(i), found.get(i)))));
            }
            return writers;
        }

        @Override
        public int shardOf(byte[] key) {
            return Objects.requireNonNull(node.shardWith(key)).id();
        }

        private SimulatedReplica anyWith(byte[] key) {
            List<SimulatedReplica> replicas = cluster.group(shardOf(key)).replicas;
            return replicas.get(cluster.random.nextInt(replicas.size()));
        }

        @Override
        public CompletableFuture<Optional<Shown>> show(List<Wanted> keys) {
            CompletableFuture<Boolean> delay =
                    delays.get(new String(keys.getFirst().key(), UTF_8));
            return delay == null ? ask(keys) : delay.thenCompose(_ -> ask(keys));
        }

        private CompletableFuture<Optional<Shown>> ask(List<Wanted> keys) {
            SimulatedReplica replica = anyWith(keys.getFirst().key());
            return call(replica, cluster.random.nextInt(8) > 0, Optional.empty(), () -> show(replica, keys));
        }

        private Optional<Shown> show(SimulatedReplica replica, List<Wanted> keys) {
            SimulatedStore store = replica.store;
            if (cluster.random.nextBoolean() && store.descriptor().isSharded()) {
                node.learn(store.descriptor());
            }
            Shown shown = store.recentWrites.show(keys, Long.MAX_VALUE, store.revision(), wanted -> {
                Stored stored = store.key(wanted.key(), wanted.lengthMax(), false);
                Stored live = stored == null || store.hasExpired(stored) ? null : stored;
                String key = new String(wanted.key(), UTF_8);
                versions.put(version(key, live), SimulatedClients.writers(store, key, live));
                return live;
            });
            asked.put(shown.mark().replica(), replica);
            return Optional.of(shown);
        }

        @Override
        public CompletableFuture<Boolean> isUnchanged(List<byte[]> keys, Mark mark) {
            SimulatedReplica replica =
                    cluster.strikes() ? anyWith(keys.getFirst()) : Objects.requireNonNull(asked.get(mark.replica()));
            SimulatedStore store = replica.store;
            return call(replica, cluster.bug != Bug.ROUND_TWO_HAS_NO_READ_INDEX, false, () -> {
                boolean skipsIndex = cluster.bug == Bug.ROUND_TWO_IGNORES_PUTS
                        && keys.stream().allMatch(store.values::containsKey);
                return store.recentWrites.isUnchanged(
                        keys,
                        mark,
                        store,
                        skipsIndex ? mark.revision() : store.revision(),
                        cluster.bug == Bug.ROUND_TWO_IGNORES_AN_EXPIRY ? 0 : store.loggedMicros());
            });
        }

        private <T> CompletableFuture<T> call(
                SimulatedReplica replica, boolean afterRound, T withoutLeader, Supplier<T> answer) {
            CompletableFuture<T> result = new CompletableFuture<>();
            Consumer<Boolean> reply = isCurrent -> {
                T value = isCurrent ? answer.get() : withoutLeader;
                cluster.soon(() -> result.complete(value));
            };
            cluster.soon(afterRound ? () -> replica.readIndex(reply) : () -> reply.accept(true));
            return result;
        }
    }
}
