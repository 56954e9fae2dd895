package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.SequencerStats;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sharding.leader.SimulatedMerges.MergeBug;
import dev.varve.sharding.leader.SimulatedShards.Bug;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.history.Outcome.Kind;
import dev.varve.testkit.history.SerializabilityChecker;
import dev.varve.testkit.history.Transaction;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs the protocol between shards under faults, and checks that all commands are strictly serializable. A seed chooses
 * delays, lost and repeated messages, elections, failed transfers, deposed leaders that still answer, expiry and
 * splits. {@code -Dvarve.seeds=N} runs N new seeds.
 */
class SpanningSimulationTest {

    private static final int MILLIS = 4000;
    private static final int WRITERS = 5;
    private static final int READERS = 2;
    private static final int EXPIRING_KEYS = 20;

    /** A planted bug must show within so many seeds. */
    private static final int SEEDS_FOR_A_BUG = 300;

    private static final class Simulation {
        final SimulatedShards cluster;
        final SimulatedClients clients;
        private boolean splits;

        /** Null if the shards are only split. */
        private @Nullable SimulatedMerges merges;

        Simulation(long seed, @Nullable Bug bug) {
            cluster = new SimulatedShards(seed, bug).splitAt("d", "h");
            clients = new SimulatedClients(cluster);
        }

        /** Lets the shards be split and merged all the time. */
        SimulatedMerges merge(@Nullable MergeBug bug) {
            SimulatedMerges jobs = new SimulatedMerges(cluster, bug);
            merges = jobs;
            return jobs;
        }

        private boolean isIdle() {
            return clients.open == 0 && !splits && (merges == null || merges.open == 0);
        }

        /** Returns the violations. */
        List<String> run() {
            for (int i = 0; i < EXPIRING_KEYS; i++) {
                clients.createExpiring(100 + cluster.random.nextInt(MILLIS));
            }
            clients.moveToken(() -> {});
            cluster.runUntil(() -> clients.open == 0);
            cluster.faulty = true;
            repeat(clients::moveToken);
            repeat(clients::findToken);
            repeat(clients::readInRounds);
            for (int i = 0; i < WRITERS; i++) {
                repeat(clients::sendAny);
            }
            for (int i = 0; i < READERS; i++) {
                repeat(then -> clients.read(anyKey(), then));
            }
            repeat(then -> cluster.after(cluster.random.nextDouble(800), () -> {
                cluster.groupWith(bytes(anyKey())).upset();
                then.run();
            }));
            if (merges == null) {
                splitInTurn(List.of("f", "b", "i"));
                if (cluster.bug == null || cluster.bug == Bug.ROUND_TWO_IGNORES_AN_EXPIRY) {
                    clients.readAcrossDeadlines();
                }
            } else {
                merges.start();
            }
            cluster.runFor(MILLIS);

            cluster.faulty = false;
            cluster.runUntil(this::isIdle);
            cluster.runFor(12_000);
            int answered = clients.history.size();
            clients.readEverything();
            Optional.ofNullable(merges).ifPresent(SimulatedMerges::repeatRequests);
            cluster.runUntil(this::isIdle);
            Optional.ofNullable(merges).ifPresent(SimulatedMerges::checkAtRest);

            List<String> violations = new ArrayList<>(cluster.violations);
            violations.addAll(SerializabilityChecker.check(clients.history));
            if (clients.history.stream().skip(answered).anyMatch(read -> read.outcome() != Kind.DONE)) {
                violations.add("a key cannot be read after the faults");
            }
            cluster.groups.values().stream()
                    .filter(group -> !group.isGone)
                    .forEach(group -> checkAtRest(group, violations));
            return violations;
        }

        private String anyKey() {
            return SimulatedClients.SHARED.get(cluster.random.nextInt(SimulatedClients.SHARED.size()));
        }

        private void repeat(Consumer<Runnable> step) {
            if (cluster.faulty) {
                step.accept(() -> repeat(step));
            }
        }

        private void splitInTurn(List<String> keys) {
            splits = !keys.isEmpty();
            if (splits) {
                cluster.after(cluster.random.nextDouble(MILLIS / 2.0), () -> {
                    cluster.split(bytes(keys.getFirst()), () -> splitInTurn(keys.subList(1, keys.size())));
                    for (int i = 0; i < WRITERS; i++) {
                        clients.put(() -> {});
                    }
                });
            }
        }

        /** No lock, row, memory or space may be left. */
        private static void checkAtRest(SimulatedGroup group, List<String> violations) {
            for (SimulatedReplica replica : group.replicas) {
                replica.store.catchUp();
                SequencerStats stats = replica.sequencer.stats();
                List<Number> left = List.of(
                        replica.store.count(PreparedRow.KIND),
                        replica.store.count(DecisionRow.KIND),
                        replica.store.prepared.count(),
                        replica.reservedBytes,
                        stats.commandsInFlight(),
                        stats.bytesInFlight());
                if (left.stream().anyMatch(count -> count.longValue() != 0)) {
                    violations.add("shard " + group.id + " is not at rest: " + left);
                }
            }
        }
    }

    @Test
    void allCommandsAreStrictlySerializable() {
        long[] writes = {0, 0};
        long[] readsWithoutLocks = {0};
        Seeds.forEach(getClass(), "allCommandsAreStrictlySerializable", Seeds.count(200), seed -> {
            Simulation simulation = new Simulation(seed, null);
            assertThat(simulation.run()).isEmpty();
            readsWithoutLocks[0] += simulation.clients.readsWithoutLocks;
            for (Transaction each : simulation.clients.history) {
                writes[each.outcome() == Kind.DONE ? 0 : 1] += each.appends().size() > 1 ? 1 : 0;
            }
        });

        assertThat(writes[0]).as("writes of several keys that succeed").isGreaterThan(3 * writes[1]);
        assertThat(readsWithoutLocks[0]).isPositive();
    }

    @Test
    void aCollectionInPiecesArrivesWhole() {
        long[] counts = {0, 0, 0};
        Seeds.forEach(getClass(), "aCollectionInPiecesArrivesWhole", Seeds.count(100), seed -> {
            SimulatedPieces simulation = new SimulatedPieces(seed);
            List<String> violations = simulation.run();
            simulation.groups().forEach(group -> Simulation.checkAtRest(group, violations));
            assertThat(violations).isEmpty();
            counts[0] += simulation.succeeded();
            counts[1] += simulation.failed;
            counts[2] += simulation.pieces;
        });

        assertThat(counts[0]).as("steps that succeed").isGreaterThan(counts[1]);
        assertThat(counts[2]).as("pieces").isGreaterThan(counts[0]);
    }

    @Test
    void mergesKeepAllKeysAndRequests() {
        int[] counts = {0, 0};
        Seeds.forEach(getClass(), "mergesKeepAllKeysAndRequests", Seeds.count(100), seed -> {
            Simulation simulation = new Simulation(seed, null);
            SimulatedMerges merges = simulation.merge(null);
            assertThat(simulation.run()).isEmpty();
            counts[0] += merges.merged;
            counts[1] += merges.cancelled;
        });

        assertThat(counts[0] + counts[1]).as("merges that have ended").isPositive();
    }

    @Tag("proof")
    @ParameterizedTest
    @EnumSource
    void aPlantedBugInMergesIsFound(MergeBug bug) {
        assertThat(LongStream.rangeClosed(1, SEEDS_FOR_A_BUG).anyMatch(seed -> {
                    Simulation simulation = new Simulation(seed, null);
                    var _ = simulation.merge(bug);
                    return simulation.run().stream().anyMatch(found -> found.contains(bug.violation));
                }))
                .isTrue();
    }

    @Test
    void aSeedRepeatsItsHistory() {
        Simulation first = new Simulation(Seeds.first(), null);
        Simulation second = new Simulation(Seeds.first(), null);

        assertThat(first.run()).isEqualTo(second.run());
        assertThat(first.clients.history).isEqualTo(second.clients.history);
    }

    @Tag("proof")
    @ParameterizedTest
    @EnumSource
    void aPlantedBugIsFound(Bug bug) {
        assertThat(LongStream.rangeClosed(1, SEEDS_FOR_A_BUG).anyMatch(seed -> {
                    List<String> violations = new Simulation(seed, bug).run();
                    violations.stream()
                            .limit(1)
                            .forEach(found -> System.out.printf("%s, seed %d: %.150s%n", bug, seed, found));
                    return !violations.isEmpty();
                }))
                .isTrue();
    }
}
