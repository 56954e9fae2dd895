package dev.varve.sharding.leader;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sequencer.ClientSlot;
import dev.varve.sequencer.RequestRecord;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.leader.SimulatedGroup.LogEntry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Stored;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * One store without shards. It takes each committed change from the shard that owns the key, and no page of a merge.
 * Every shard must have exactly its part of this store, with the same revisions and deadlines.
 */
final class MergeModel {

    /** A merged shard as it began. */
    private record Birth(long revision, long generation, long expiryMicros, NavigableMap<byte[], Stored> notes) {}

    private final SimulatedShards cluster;
    private final NavigableMap<byte[], Stored> values = new TreeMap<>(Arrays::compareUnsigned);
    private final NavigableMap<byte[], Stored> rows = new TreeMap<>(Arrays::compareUnsigned);
    private final NavigableMap<byte[], Stored> deadlines = new TreeMap<>(Arrays::compareUnsigned);

    /** The committed state of each group. */
    private final Map<Integer, SimulatedStore> stores = new HashMap<>();

    private final Map<Integer, Birth> births = new HashMap<>();

    /** The revision to which each range was raised. A reader relies on later writes having higher ones. */
    private final Map<KeyRange, Long> raised = new HashMap<>();

    /** Begins with a cluster that has no keys yet. */
    MergeModel(SimulatedShards cluster) {
        this.cluster = cluster;
        cluster.groups.values().forEach(this::store);
        cluster.onCommit = this::committed;
    }

    private SimulatedStore store(SimulatedGroup group) {
        SimulatedStore store = stores.computeIfAbsent(group.id, _ -> new SimulatedStore(group));
        store.catchUp();
        return store;
    }

    /** Returns the committed descriptor of a shard. */
    Descriptor descriptor(int shard) {
        return store(cluster.group(shard)).descriptor();
    }

    /** Returns the revision of a merge, or 0 if it is not committed. */
    long revisionOf(int merged) {
        Birth birth = births.get(merged);
        return birth == null ? 0 : birth.revision;
    }

    private void committed(SimulatedGroup group, LogEntry entry) {
        Descriptor shard = store(group).descriptor();
        if (!entry.frames().hasRemaining()) {
            raised.put(shard.range(), entry.revision());
        }
        boolean[] isPage = {false};
        Slice.forEach(entry.frames(), frame -> {
            isPage[0] |= Intake.isPut(frame);
            Merge merge = shard.mergedInto();
            if (merge != null && frame.kind() == FrameKind.SPLIT) {
                checkDecision(merge, entry.revision());
            } else if (merge != null && frame.kind() == FrameKind.COMMIT_REVISION) {
                checkFinish(merge, store(group));
            } else if (!isPage[0]) {
                apply(frame, entry.revision(), shard);
            }
        });
    }

    private void apply(FrameCursor frame, long revision, Descriptor shard) {
        byte[] key = frame.key();
        int keyspace = frame.keyspace();
        if (frame.kind() == FrameKind.RANGE_DELETE && keyspace != Frames.SYSTEM) {
            KeyRange range = new KeyRange(key, frame.valueLength() == 0 ? null : frame.value());
            values.keySet().removeIf(each -> keyspace == Frames.USER && range.contains(each) && shard.has(each));
            rows.keySet()
                    .removeIf(row -> range.contains(keyspace == Frames.USER ? RowKeys.key(row) : row)
                            && shard.has(RowKeys.key(row)));
        } else if (frame.kind() == FrameKind.PUT || frame.kind() == FrameKind.DELETE) {
            if (keyspace == Frames.USER && shard.has(key)) {
                change(values, frame, revision);
                raised.forEach((range, floor) ->
                        check(revision > floor || !range.contains(key), "a write lies below a raise of its key"));
            } else if (keyspace == Frames.ROWS && shard.has(RowKeys.key(key))) {
                change(rows, frame, revision);
            } else if (keyspace == Frames.SYSTEM && DeadlineRow.isRow(key) && shard.has(DeadlineRow.key(key))) {
                change(deadlines, frame, revision);
            }
        }
    }

    private static void change(Map<byte[], Stored> map, FrameCursor frame, long revision) {
        if (frame.kind() == FrameKind.DELETE) {
            map.remove(frame.key());
        } else {
            map.put(
                    frame.key(),
                    new Stored(
                            frame.reportedRevision(revision),
                            frame.deadlineMicros(),
                            frame.hasAttributes(),
                            frame.valueLength(),
                            frame.value()));
        }
    }

    // ---- Checks ----

    private void check(boolean holds, String violation) {
        if (!holds) {
            cluster.violations.add(violation);
        }
    }

    private void checkDecision(Merge merge, long revision) {
        SimulatedGroup merged = cluster.group(merge.merged());
        SimulatedStore store = store(merged);
        long generation = RequestRecord.generation(store.timeMicros());
        births.put(merged.id, new Birth(revision, generation, store.loggedMicros(), new TreeMap<>(store.notes)));
        check(store.count(Intake.KIND) == 0, "a merged shard has an intake");
        check(store.loggedMicros() <= store.clusterMicros(), "the expiry time of a merged shard exceeds its clock");
        checkKeys(merged);
    }

    /** The source has decided nothing since the last page. */
    private void checkFinish(Merge merge, SimulatedStore source) {
        Birth birth = Objects.requireNonNull(births.get(merge.merged()));
        check(merge.revision() == birth.revision, "a source names another revision than that of its merge");
        check(source.loggedMicros() <= birth.expiryMicros, "a merged shard lacks the expiry time of its source");
        KeyRange live = RequestRecord.liveRows(source.timeMicros());
        source.notes
                .subMap(live.start(), live.end())
                .forEach((key, row) -> check(remembers(birth, key, row), "a merged shard lacks a request row"));
    }

    /** The target has its own rows of a slot, which may be newer. */
    private static boolean remembers(Birth merged, byte[] key, Stored row) {
        byte[] value = Objects.requireNonNull(row.value());
        for (long generation : List.of(merged.generation, merged.generation - 1)) {
            Stored copy = merged.notes.get(RequestRecord.movedTo(key, generation));
            if (copy != null
                    && (text(copy).equals(text(row))
                            || RequestRecord.replaces(key, Objects.requireNonNull(copy.value()), value))) {
                return true;
            }
        }
        return ClientSlot.hasRow(key); // A repetition of the slot's newest request checks these.
    }

    private void checkKeys(SimulatedGroup group) {
        SimulatedStore store = store(group);
        Descriptor shard = store.descriptor();
        check(text(values, shard, key -> key).equals(text(store.values, shard, key -> key)), "a shard has other keys");
        check(text(rows, shard, RowKeys::key).equals(text(store.rows, shard, RowKeys::key)), "a shard has other rows");
        check(
                deadlines.keySet().stream()
                        .allMatch(row -> !shard.has(DeadlineRow.key(row)) || store.notes.containsKey(row)),
                "a shard lacks a deadline row");
    }

    private static List<String> text(Map<byte[], Stored> map, Descriptor shard, UnaryOperator<byte[]> owner) {
        return map.entrySet().stream()
                .filter(entry -> shard.has(owner.apply(entry.getKey())))
                .map(entry -> Arrays.toString(entry.getKey()) + text(entry.getValue()))
                .toList();
    }

    private static String text(@Nullable Stored stored) {
        Stored known = Objects.requireNonNull(stored);
        return known.revision() + " " + known.deadlineMicros() + " " + known.isHead() + " "
                + new String(Objects.requireNonNull(known.value()), UTF_8);
    }

    /** Checks all shards when the cluster is at rest. */
    void checkAtRest() {
        for (SimulatedGroup group : cluster.groups.values()) {
            checkKeys(group);
            Descriptor shard = descriptor(group.id);
            Merge merge = shard.mergedFrom();
            check(merge == null || descriptor(merge.source()).isRetired(), "the source of a merge has kept its keys");
            check(
                    group.isGone || store(group).values.keySet().stream().allMatch(shard::has),
                    "a shard keeps foreign keys");
        }
    }
}
