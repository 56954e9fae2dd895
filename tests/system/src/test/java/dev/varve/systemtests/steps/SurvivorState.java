package dev.varve.systemtests.steps;

import dev.varve.storage.Store;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.VoteFile;
import dev.varve.systemtests.steps.GroupLog.Cut;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What the only surviving node has of a {@link Recording}. Its groups have different leaders, so each lags by itself.
 *
 * @param replicas by the ids of their groups
 */
record SurvivorState(Recording recording, String node, SortedMap<Integer, Replica> replicas) {

    static final int MERGED = 3;

    /** A move has brought the last state of a young shard, although the node lacks the write that has made it. */
    private static final Replica MOVED_IN = new Replica(new Cut("", 0, 0), new Cut("", 0, 0), true);

    /** @param exists false if the node has yet to fetch the replica, or has deleted it */
    record Replica(Cut durable, Cut applied, boolean exists) {

        @Override
        public String toString() {
            return equals(MOVED_IN) ? "moved in" : exists ? durable.name() + " / " + applied.name() : "none";
        }
    }

    /** Returns all states that can occur. They may not fit into the heap together. */
    static Stream<SurvivorState> all(Recording recording, String node) {
        Stream<SurvivorState> states = Stream.of(new SurvivorState(recording, node, new TreeMap<>()));
        for (int group : recording.logs().keySet()) { // A parent has a lower id than its child.
            List<Replica> choices = choices(recording, node, group);
            boolean isOld = recording.has(node, group);
            Map<Integer, Long> splits = splitsOf(recording, group);
            states = states.flatMap(state -> isOld || state.hasApplied(splits)
                    ? choices.stream().map(replica -> state.with(group, replica))
                    : recording.isLong() && group >= MERGED
                            ? Stream.of(state, state.with(group, MOVED_IN))
                            : Stream.of(state));
        }
        return states.filter(SurvivorState::canOccur);
    }

    /** Returns the index of the split that creates a group, by its parent. */
    private static Map<Integer, Long> splitsOf(Recording recording, int child) {
        Map<Integer, Long> splits = new HashMap<>();
        recording.logs().forEach((parent, log) -> {
            if (Objects.equals(log.childUpTo(Long.MAX_VALUE), child)) {
                splits.put(parent, recording.logs().get(child).before());
            }
        });
        return splits;
    }

    private boolean hasApplied(Map<Integer, Long> indexes) {
        return replicas.entrySet().stream()
                .anyMatch(
                        each -> each.getValue().applied.index() >= indexes.getOrDefault(each.getKey(), Long.MAX_VALUE));
    }

    private static List<Replica> choices(Recording recording, String node, int group) {
        List<Cut> cuts = recording.logs().get(group).cuts();
        if (group == 0 && recording.procedure().lost.contains(node)) { // It is a member when its first job begins.
            cuts = cuts.stream().dropWhile(cut -> !cut.name().startsWith("job")).toList();
        }
        List<Replica> choices = new ArrayList<>();
        for (int durable = 0; durable < cuts.size(); durable++) {
            for (Cut applied : cuts.subList(0, durable + 1)) {
                // A long recording would have millions of states.
                boolean isAtAnEnd = applied.equals(cuts.getFirst()) || applied.equals(cuts.get(durable));
                if (!applied.name().equals("writes") && (isAtAnEnd || !recording.isLong())) {
                    choices.add(new Replica(cuts.get(durable), applied, true));
                }
            }
        }
        if (recording.fetches(node, group) || recording.deletes(node, group)) {
            choices.add(new Replica(cuts.getLast(), cuts.getLast(), false));
        }
        return choices;
    }

    private SurvivorState with(int group, Replica replica) {
        SortedMap<Integer, Replica> more = new TreeMap<>(replicas);
        more.put(group, replica);
        return new SurvivorState(recording, node, more);
    }

    /**
     * The partners of a merge go only when their replicas have applied it, and the merged shard has all of its own. In
     * a long recording the node may have been down meanwhile, and have caught up only with the root.
     */
    private boolean canOccur() {
        Cut root = replicas.get(0).durable;
        boolean deletes = recording.procedure() == Procedure.MERGE
                && !recording.isLong()
                && ((root.name().startsWith("rows") && !root.name().equals("rows 1"))
                        || replicas.values().stream().anyMatch(replica -> !replica.exists));
        return !deletes
                || ((!replicas.containsKey(1) || replicas.containsKey(MERGED))
                        && (!replicas.containsKey(2)
                                || replicas.get(2).applied.name().startsWith("finish")));
    }

    /** Returns whether some replica has the range of a key. */
    boolean hasRangeOf(String key) {
        Replica first = replicas.get(key.compareTo("m") < 0 ? 1 : 2);
        return recording.procedure() == Procedure.ENABLING
                || (first != null && first.exists)
                || (recording.procedure() == Procedure.MERGE && hasSplit(1))
                || isMovedIn(key);
    }

    private boolean isMovedIn(String key) {
        String split = recording.laterSplit();
        return split != null && MOVED_IN.equals(replicas.get(key.compareTo(split) < 0 ? MERGED : MERGED + 1));
    }

    /** Returns whether the log of a group has a split, or the decision of a merge. */
    boolean hasSplit(int group) {
        return replicas.containsKey(group)
                && recording
                                .logs()
                                .get(group)
                                .childUpTo(replicas.get(group).durable.last())
                        != null;
    }

    /** Returns the keys that a recovery must keep. */
    Set<String> keys() {
        Set<String> keys = new TreeSet<>(Recording.OLD_KEYS);
        replicas.forEach(
                (group, replica) -> keys.addAll(recording.logs().get(group).keysUpTo(replica.durable.last())));
        if (recording.procedure() == Procedure.MERGE && hasSplit(1)) {
            keys.addAll(recording.logs().get(2).keysUpTo(Long.MAX_VALUE));
        } else if ((recording.procedure() == Procedure.SPANNING_WRITE || recording.isLong())
                && endsAt(1, "decide 1")
                && endsAt(2, "prepare 1")) {
            keys.addAll(Clients.PAIR);
        }
        recording.logs().values().stream()
                .flatMap(log -> log.keysUpTo(Long.MAX_VALUE).stream())
                .filter(this::isMovedIn)
                .forEach(keys::add);
        keys.removeIf(key -> !hasRangeOf(key));
        return keys;
    }

    private boolean endsAt(int group, String cut) {
        return replicas.containsKey(group) && replicas.get(group).durable.name().equals(cut);
    }

    /** Writes the stores of this state to a new disk, by the calls that a replica uses. */
    SimulatedFileSystem disk() throws IOException {
        SimulatedFileSystem disk = recording.disk(node);
        Environment machine = new Environment(disk, Ticker.system(), InstantSource.system(), new Random());
        ShardDirectories shards =
                new ShardDirectories(machine, recording.layout().directory().resolve(node));
        for (Map.Entry<Integer, Replica> each : replicas.entrySet()) {
            int group = each.getKey();
            if (each.getValue().equals(MOVED_IN)) {
                moveIn(shards.path(group), disk);
                continue;
            }
            try (Store store =
                    Store.member(group == 0 ? shards.data() : shards.path(group), Machine.SIZES, machine, () -> {
                        throw new IOException("the node has no store of group " + group);
                    })) {
                write(store, recording.logs().get(group), each.getValue(), shards);
            }
            if (!each.getValue().exists) {
                shards.delete(group);
            }
        }
        return disk;
    }

    /** Copies the files of a shard, and the mark of its link, from the end of the recording. */
    private void moveIn(Path store, SimulatedFileSystem disk) throws IOException {
        SimulatedFileSystem last = recording.after().get(node).killed();
        List<Path> files = new ArrayList<>(List.of(Path.of(store + ".linked")));
        last.list(store).forEach(name -> files.add(store.resolve(name)));
        disk.createDirectories(store);
        for (Path file : files) {
            disk.disk().replace(file, last.disk().bytes(file));
        }
    }

    private static void write(Store store, GroupLog recorded, Replica replica, ShardDirectories shards)
            throws IOException {
        StateMachine state = store.state();
        Log log = state.log();
        long last = Math.max(replica.durable.last(), state.appliedIndex());
        if (last < log.lastIndex()) {
            log.truncateSuffix(last);
        } else if (last > log.lastIndex()) {
            var _ = log.append(List.copyOf(recorded.entries()
                    .subMap(log.lastIndex(), false, last, true)
                    .values()));
        }
        try (VoteFile vote = VoteFile.open(
                state.environment().files(),
                store.directory(),
                state.manifestState().voteStoreId())) {
            if (vote.term() < log.state().lastTerm()) {
                vote.save(log.state().lastTerm(), null);
            }
        }
        for (long index = state.appliedIndex() + 1; ; index++) {
            if (state.pendingSplit() != null) {
                var _ = state.linkChild(shards);
            }
            if (index > replica.applied.index()) {
                break;
            }
            state.apply(log.entry(index), log.position(index));
            state.publish();
        }
        state.flush();
    }

    /** Names each group with the end of its log, and with what it has applied. */
    @Override
    public String toString() {
        return Recording.name(recording.procedure(), recording.laterSplit()) + " | " + node + " | "
                + replicas.entrySet().stream()
                        .map(each -> each.getKey() + ": " + each.getValue())
                        .collect(Collectors.joining(", "));
    }
}
