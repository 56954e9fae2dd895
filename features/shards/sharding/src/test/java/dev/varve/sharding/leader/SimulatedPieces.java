package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RowSweeper;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.SequencerInternals;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sharding.protocol.ShardRequest;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/**
 * Moves one large collection between shards, while pieces are lost, late and repeated, locks end, leaders change,
 * shards split and sweepers run. Each step checks all rows, and counts the version of the collection up.
 */
final class SimulatedPieces {

    private static final int MILLIS = 6000;
    private static final int ROWS = 90;
    private static final List<String> KEYS = List.of("a", "c", "e", "g", "j");
    private static final long DAMAGED = -1;

    private final SimulatedShards cluster;
    private final Set<Long> versions = new HashSet<>();
    private int open;
    private int unknown;

    /** The number of steps that have failed. */
    int failed;

    /** The number of pieces that were sent. */
    int pieces;

    /**
     * Renames the collection, or builds it under the other name. The result is its former version.
     *
     * @param home a key that only chooses the home
     */
    private record Step(String home, String target, boolean renames) implements Operation {

        @Override
        public List<byte[]> keys() {
            List<byte[]> keys = new ArrayList<>(List.of(bytes(home)));
            KEYS.forEach(key -> keys.add(bytes(key)));
            return keys;
        }

        @Override
        public Result apply(KeyView view) {
            List<String> present =
                    KEYS.stream().filter(key -> view.find(bytes(key)) != null).toList();
            long version =
                    present.isEmpty() ? 0 : versionOf(Objects.requireNonNull(view.rows(bytes(present.getFirst()))));
            if (present.size() > 1 || version == DAMAGED) {
                return new Result(null, DAMAGED, null);
            }
            Rows rows;
            if (renames && !present.isEmpty() && !present.contains(target)) {
                view.copyKey(bytes(present.getFirst()), bytes(target));
                rows = Objects.requireNonNull(view.rows(bytes(target)));
            } else {
                rows = view.create(bytes(target), KeyType.HASH);
                content(version).forEach((field, value) -> rows.add(bytes(field), bytes(value)));
            }
            present.stream().filter(key -> !key.equals(target)).forEach(key -> view.delete(bytes(key)));
            return new Result(null, advance(rows, version) ? version : DAMAGED, null);
        }

        /** Reads the pieces back, and replaces their rows in later pieces. Returns whether they were as expected. */
        private static boolean advance(Rows rows, long version) {
            Map<String, String> next = content(version + 1);
            rows.put(bytes("version"), bytes("" + (version + 1)));
            boolean isSound = true;
            for (int i = 0; i < ROWS; i++) {
                String value = next.get(field(i));
                boolean existed =
                        value == null ? rows.delete(bytes(field(i))) : !rows.put(bytes(field(i)), bytes(value));
                isSound &= existed == has(version, i);
            }
            return isSound;
        }

        private static long versionOf(Rows rows) {
            Map<String, String> found = new TreeMap<>();
            rows.forEach(row -> found.put(new String(row.suffix(), UTF_8), new String(row.value(), UTF_8)) == null);
            long version = Long.parseLong(Objects.requireNonNullElse(found.remove("version"), "-1"));
            return found.equals(content(version)) && rows.count() == found.size() + 1 ? version : DAMAGED;
        }
    }

    private static String field(int row) {
        return "f" + (100 + row);
    }

    private static boolean has(long version, int row) {
        return (row + version) % 5 != 0;
    }

    private static Map<String, String> content(long version) {
        Map<String, String> rows = new TreeMap<>();
        for (int i = 0; i < ROWS; i++) {
            if (has(version, i)) {
                rows.put(field(i), version + "x".repeat(60));
            }
        }
        return rows;
    }

    SimulatedPieces(long seed) {
        cluster = new SimulatedShards(seed, null).splitAt("d", "h");
        cluster.dropped = this::disturb;
    }

    /** Returns the violations. */
    List<String> run() {
        cluster.faulty = true;
        write();
        write();
        sweepNowAndThen();
        open++;
        cluster.after(cluster.random.nextDouble(MILLIS), () -> cluster.split(bytes("f"), () -> open--));
        cluster.runFor(MILLIS);

        cluster.faulty = false;
        cluster.runUntil(() -> open == 0);
        cluster.runFor(12_000);
        int before = versions.size();
        step(() -> {});
        cluster.runUntil(() -> open == 0);
        long last = versions.stream().mapToLong(Long::longValue).max().orElse(0);
        check(versions.size() == before + 1, "a step fails after the faults");
        check(last >= before && last <= before + unknown, "version " + last + " follows " + before + " steps");

        cluster.runFor(3000);
        replicas(cluster).forEach(SimulatedPieces::sweepAll);
        cluster.runFor(1000);
        cluster.groups.values().forEach(group -> check(unowned(group) == 0, "shard " + group.id + " keeps pieces"));
        return cluster.violations;
    }

    Iterable<SimulatedGroup> groups() {
        return cluster.groups.values();
    }

    /** Returns the number of steps that have succeeded. */
    int succeeded() {
        return versions.size();
    }

    private void check(boolean holds, String violation) {
        if (!holds) {
            cluster.violations.add(violation);
        }
    }

    private void write() {
        if (cluster.faulty) {
            step(() -> cluster.after(cluster.random.nextDouble(50), this::write));
        }
    }

    private void step(Runnable then) {
        open++;
        Operation step = new Step(anyKey() + "/home", anyKey(), cluster.random.nextBoolean());
        cluster.submit(cluster.catalogue, new Write().add(step).command(Sender.ANONYMOUS), outcome -> {
            open--;
            if (outcome instanceof Outcome.Committed done) {
                long version = done.results().getFirst().number();
                check(version != DAMAGED, "the collection has wrong rows");
                check(versions.add(version), "two steps have read version " + version);
            } else if (outcome instanceof Outcome.Failed refused) {
                failed++;
                unknown += refused.failure().outcomeUnknown() ? 1 : 0;
            }
            then.run();
        });
    }

    private String anyKey() {
        return KEYS.get(cluster.random.nextInt(KEYS.size()));
    }

    /** Adds faults that aim at pieces. Returns whether a request is lost. */
    private boolean disturb(int shard, ShardRequest request) {
        if (!(request instanceof ShardRequest.Piece piece)) {
            return false;
        }
        pieces++;
        int dice = cluster.faulty ? cluster.random.nextInt(600) : -1;
        switch (dice) {
            case 1, 2 -> cluster.soon(cluster.group(shard)::upset);
            case 3 -> cluster.soon(cluster.group(piece.attempt().home())::upset);
            case 4, 5 -> deliverLate(shard, new ShardRequest.Unlock(piece.attempt(), null));
            default -> {
                if (dice >= 570) {
                    deliverLate(shard, piece);
                }
            }
        }
        return dice == 0;
    }

    private void deliverLate(int shard, ShardRequest request) {
        cluster.after(
                cluster.random.nextDouble(500),
                () -> cluster.group(shard).replicas.forEach(replica -> replica.leader.handle(request, _ -> {})));
    }

    // ---- Sweeping, since the threads of the sweepers do not run here ----

    private void sweepNowAndThen() {
        if (cluster.faulty) {
            replicas(cluster)
                    .forEach(cluster.random.nextInt(5) == 0 ? SimulatedPieces::sweepAll : SimulatedPieces::sweepEnded);
            cluster.after(cluster.random.nextDouble(200), this::sweepNowAndThen);
        }
    }

    static List<SimulatedReplica> replicas(SimulatedShards cluster) {
        return cluster.groups.values().stream()
                .flatMap(group -> group.replicas.stream())
                .toList();
    }

    /** Sweeps the generations of the runs and locks that have ended. */
    static void sweepEnded(SimulatedReplica replica) {
        RowSweeper sweeper = replica.sequencer.sweeper();
        while (!SequencerInternals.ended(sweeper).isEmpty()) {
            SequencerInternals.sweep(sweeper, SequencerInternals.ended(sweeper).remove(), new ArrayDeque<>(), _ -> {});
        }
    }

    /** Sweeps all generations, as a pass does. */
    private static void sweepAll(SimulatedReplica replica) {
        for (byte[] row = replica.store.rows.ceilingKey(new byte[0]); row != null; ) {
            Generation generation = Generation.ofRow(row);
            SequencerInternals.ended(replica.sequencer.sweeper()).add(generation);
            row = replica.store.rows.ceilingKey(generation.end());
        }
        sweepEnded(replica);
    }

    /** Returns the number of rows that no head owns. */
    static long unowned(SimulatedGroup group) {
        SimulatedStore store = Objects.requireNonNull(group.leader).store;
        return store.rows.keySet().stream()
                .map(Generation::ofRow)
                .filter(generation -> {
                    Head head = Head.of(store.values.get(generation.key()));
                    return head == null || head.generation() != generation.number();
                })
                .count();
    }
}
