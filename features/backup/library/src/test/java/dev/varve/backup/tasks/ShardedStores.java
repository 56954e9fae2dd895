package dev.varve.backup.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.format.Times;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.HoldEndedException;
import dev.varve.backup.source.LogAnswer;
import dev.varve.backup.source.LogGoneException;
import dev.varve.backup.source.StoreSource;
import dev.varve.backup.source.UnavailableException;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.PinRow;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.storage.Cursor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogState;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.testkit.SimulatedClock;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A cluster with shards, without a network: one real store for each group, whose log this class writes as a leader
 * would. It has a model of all writes by their commit revisions. Its {@link Member}s are sources of backups. Not
 * thread-safe.
 */
public final class ShardedStores implements AutoCloseable {

    public static final long INCARNATION = 0x5eed_0000_0000_0077L;

    private static final Path DATA = Path.of("/data");

    /** The stores flush only for a hold or a split. */
    private static final StoreOptions OPTIONS = Server.OPTIONS.withMemtableBytes(1 << 20);

    final long incarnation;

    private final SimulatedClock clock;

    /** How far cluster time is behind the wall clock. */
    private long lagMicros;

    private final NavigableMap<Integer, Group> groups = new TreeMap<>();

    /** The changes of each commit revision. An empty value stands for a delete. */
    private final NavigableMap<Long, Map<String, String>> writes = new TreeMap<>();

    /** When each commit revision was acknowledged. */
    private final NavigableMap<Instant, Long> acknowledged = new TreeMap<>();

    /** What the checkpoints of holds contain, by their shard and last entry. */
    private final Map<List<Object>, Map<String, String>> checkpoints = new HashMap<>();

    private final List<Member> members = new ArrayList<>();
    private int attempts;

    /** The last id that a merge has reserved. */
    private int lastMerged;

    private int hidden;

    /** The holds that are not released. */
    int openHolds;

    /** How many of its last entries each log gives. */
    long retainedEntries = Long.MAX_VALUE;

    /** The group whose log no node sends; -1 if there is none. */
    int stalled = -1;

    /** Logs one entry of a job. */
    @FunctionalInterface
    interface JobEntry {
        void log() throws IOException;
    }

    private final class Group {
        final SimulatedEnvironment disk;
        final Store store;
        final Set<Spanning> prepared = new HashSet<>();
        Descriptor descriptor;
        int leader;
        long term = 1;

        /** How often the replica has moved. Each replica has its own files. */
        int moves;

        boolean logIsGone;

        /** The merge in which the shard has a part, until the root has listed its result. */
        @Nullable
        Merging merging;

        /** The revision of the prepared row of a frozen source; otherwise 0. */
        long frozenAt;

        boolean isGone;

        /** The node that has the entries which the leader lacks; -1 if there is none. */
        int follower = -1;

        /** The last of these entries. */
        long goneIndex;

        Group(SimulatedEnvironment disk, Descriptor descriptor, int leader) {
            int id = descriptor.id();
            Path directory = id == 0 ? DATA : new ShardDirectories(disk.environment(), DATA).path(id);
            this.disk = disk;
            this.store =
                    Store.member(directory, OPTIONS, disk.environment(), () -> new Founding("a", incarnation, false));
            this.descriptor = descriptor;
            this.leader = leader;
        }

        /** Logs and applies an entry, and returns the revision after it. */
        long append(RecordType type, FrameEncoder frames, long floor) throws IOException {
            clock.advance(Duration.ofMillis(1));
            StateMachine state = store.state();
            long now = Times.micros(clock.instant()) - lagMicros;
            long limit = prepared.stream()
                    .mapToLong(each -> each.prepares.getOrDefault(this, Long.MAX_VALUE))
                    .min()
                    .orElse(frozenAt == 0 ? RevisionFrame.SETTLES_ALL : frozenAt);
            RevisionFrame stamp = new RevisionFrame(
                    Math.max(now, floor + 1),
                    limit == Long.MAX_VALUE && !prepared.isEmpty() ? RevisionFrame.SETTLES_NOTHING : limit);
            FrameEncoder stamped =
                    !descriptor.isSharded() ? frames : frames.frames() == 0 ? stamp.encode() : frames.behind(stamp);
            LogEntry entry = new LogEntry(
                    type, state.log().lastIndex() + 1, term, now, state.visibleRevision() + 1, stamped.payload());
            state.apply(entry, state.log().append(List.of(entry))[0]);
            state.publish();
            return state.visibleRevision();
        }

        long write(FrameEncoder frames, long floor) throws IOException {
            return append(RecordType.WRITES, frames, floor);
        }

        FrameEncoder slice(Map<String, String> changes) {
            FrameEncoder frames = new FrameEncoder(0);
            changes.forEach((key, value) -> {
                if (descriptor.has(bytes(key))) {
                    add(
                            frames,
                            value.isEmpty() ? FrameKind.DELETE : FrameKind.PUT,
                            Frames.USER,
                            bytes(key),
                            bytes(value));
                }
            });
            return frames;
        }
    }

    /** Begins without shards. */
    public ShardedStores(SimulatedClock clock, long seed) throws IOException {
        this(clock, seed, INCARNATION);
    }

    ShardedStores(SimulatedClock clock, long seed, long incarnation) throws IOException {
        this.incarnation = incarnation;
        this.clock = clock;
        Group root =
                new Group(new SimulatedEnvironment(new SimulatedFileSystem(), clock, seed), Descriptor.UNSHARDED, 0);
        groups.put(0, root);
        root.append(
                RecordType.CONFIGURATION,
                RaftConfiguration.alone(root.store.nodeId()).toFrame(),
                0);
        root.write(ClusterLevel.row(ClusterLevel.SHARDS), 0);
        for (int number = 0; number < 3; number++) {
            members.add(new Member(number));
        }
    }

    /** Pauses all machines after the last backup: only their wall clocks count the time. */
    public void pauseMachines(Duration duration) {
        clock.setForward(duration);
        lagMicros += duration.toNanos() / 1_000;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static FrameEncoder add(FrameEncoder frames, byte kind, int keyspace, byte[] key, byte[] value) {
        return frames.add(kind, frames.frames() == 0, keyspace, key, value);
    }

    private Group group(int shard) {
        return Objects.requireNonNull(groups.get(shard));
    }

    private Group groupOf(String key) {
        return groups.descendingMap().values().stream() // A frozen source still names its keys.
                .filter(group -> group.descriptor.has(bytes(key)))
                .findFirst()
                .orElseThrow();
    }

    /** Returns the machine that has the store of a group, within {@code /data}. */
    public SimulatedEnvironment machine(int shard) {
        return group(shard).disk;
    }

    /** Logs a write that the store does not apply. The group takes no other writes afterwards. */
    public void logOnly(int shard, FrameEncoder frames) throws IOException {
        Log log = group(shard).store.state().log();
        LogState end = log.state();
        log.append(List.of(new LogEntry(
                RecordType.WRITES,
                end.lastIndex() + 1,
                group(shard).term,
                end.timeMicros(),
                end.nextRevision(),
                frames.payload())));
    }

    /** Three nodes. Each shard has a replica only on the node that leads it. */
    public List<Member> members() {
        return members;
    }

    /** The ids of the root and the shards that are not gone. */
    public List<Integer> groups() {
        return groups.keySet().stream().filter(id -> !group(id).isGone).toList();
    }

    /** The shards that have keys, in the order of these. */
    List<Integer> present() {
        return groups.tailMap(1).values().stream()
                .map(group -> group.descriptor)
                .filter(shard -> !shard.isRetired())
                .sorted(Comparator.comparing(shard -> Descriptor.start(shard.range()), Arrays::compareUnsigned))
                .map(Descriptor::id)
                .toList();
    }

    private int nextId() {
        return Math.max(groups.lastKey(), lastMerged) + 1;
    }

    /** Enables shards, and trims. */
    public void enable() throws IOException {
        split(group(0), null);
    }

    /** Splits at a key, and trims. Returns false if that shard begins there, or has an unfinished write. */
    public boolean split(String key) throws IOException {
        Group parent = groupOf(key);
        boolean possible = parent.descriptor.isSharded()
                && parent.prepared.isEmpty()
                && parent.merging == null
                && !Arrays.equals(Descriptor.start(parent.descriptor.range()), bytes(key));
        if (possible) {
            split(parent, bytes(key));
        }
        return possible;
    }

    private void split(Group parent, byte @Nullable [] key) throws IOException {
        for (JobEntry entry : splitting(parent.descriptor.id(), key)) {
            entry.log();
        }
    }

    /** Returns the write of a split, and its two trims. */
    List<JobEntry> splitting(int shard, byte @Nullable [] key) {
        Group parent = group(shard);
        int id = nextId();
        Descriptor after = parent.descriptor.split(key, id, List.of(parent.store.nodeId()));
        Descriptor first = after.first(after.children().getLast());
        return List.of(
                () -> {
                    parent.write(new SplitMark(id, null).addTo(first.addTo(after.addTo(new FrameEncoder(0)))), 0);
                    parent.descriptor = after;
                    var _ = link(parent, first);
                },
                () -> trim(parent),
                () -> trim(group(id)));
    }

    Descriptor descriptor(int shard) {
        return group(shard).descriptor;
    }

    int shardOf(String key) {
        return groupOf(key).descriptor.id();
    }

    /** Writes rows that the model of the writes does not get, and returns their revision. */
    public long writeRows(int shard, FrameEncoder rows) throws IOException {
        return group(shard).write(rows, 0);
    }

    /** Returns a copy of the disk of a node, whose stores are open. */
    SimulatedFileSystem copyOfDisk() {
        return new SimulatedFileSystem(group(0).disk.files().disk().copy());
    }

    /** Logs the members of a group. */
    void configure(int shard) throws IOException {
        Group group = group(shard);
        StateMachine state = group.store.state();
        LogState end = state.log().state();
        LogEntry entry = new LogEntry(
                RecordType.CONFIGURATION,
                end.lastIndex() + 1,
                group.term,
                end.timeMicros(),
                end.nextRevision(),
                RaftConfiguration.alone(group.store.nodeId()).toFrame().payload());
        state.apply(entry, state.log().append(List.of(entry))[0]);
        state.publish();
    }

    private Group link(Group parent, Descriptor first) throws IOException {
        parent.store.state().linkChild(new ShardDirectories(parent.disk.environment(), DATA));
        Group child = new Group(parent.disk, first, parent.leader);
        child.term = parent.term;
        groups.put(first.id(), child);
        return child;
    }

    /** Pins a boundary in the root. */
    public void pin(String key) throws IOException {
        group(0).write(
                        add(new FrameEncoder(0), FrameKind.PUT, Frames.SYSTEM, PinRow.key(bytes(key)), new byte[] {1}),
                        0);
    }

    /** Takes all steps of a merge, and returns its revision. */
    public long merge(int target, int source) throws IOException {
        return Objects.requireNonNull(beginMerge(target, source)).finish();
    }

    /** Returns a merge of two neighbours whose steps are still to be taken; null if one has a part in another. */
    public @Nullable Merging beginMerge(int target, int source) {
        boolean free = group(target).merging == null && group(source).merging == null;
        return free ? new Merging(group(target), group(source)) : null;
    }

    /** Deletes the replicas of a shard. Returns false if it is not retired, or its merge is not listed. */
    public boolean delete(int shard) {
        Group group = group(shard);
        group.isGone = group.descriptor.isRetired() && group.merging == null;
        return group.isGone;
    }

    /** A merge, with the rows that the real one writes. */
    public final class Merging {

        /** The last step that was taken. */
        public enum Step {
            NONE,
            OPEN,
            COPY,
            PREPARE,
            DECIDE,
            FINISH,
            LIST
        }

        private final Group target;
        private final Group source;
        private final Merge merge;
        private final Intake intake;
        private final byte[] row =
                ByteBuffer.allocate(5).put(PreparedRow.KIND).putInt(++attempts).array();
        private Step last = Step.NONE;
        private long revision;

        private Merging(Group target, Group source) {
            this.target = target;
            this.source = source;
            lastMerged = nextId();
            this.merge = target.descriptor.mergeWith(source.descriptor, lastMerged);
            MergePlan plan = new MergePlan(attempts, lastMerged, target.descriptor.version(), source.descriptor, 0);
            this.intake = new Intake(plan, true, Intake.Position.START, 0, 0);
            target.merging = this;
            source.merging = this;
        }

        /** True while clients cannot write a key. */
        private boolean locks(String key) {
            return last == Step.PREPARE && merge.range().contains(bytes(key));
        }

        /** Takes the steps up to one. */
        public Merging upTo(Step step) throws IOException {
            while (last.compareTo(step) < 0) {
                var _ = step();
            }
            return this;
        }

        /** Takes the remaining steps, and returns the revision of the merge. */
        public long finish() throws IOException {
            return upTo(Step.LIST).revision;
        }

        /** Takes the next step, unless it must wait for a write across shards. Returns true if a step is left. */
        public boolean step() throws IOException {
            if (last != Step.LIST && (last != Step.COPY || (target.prepared.isEmpty() && source.prepared.isEmpty()))) {
                List<Step> steps = List.of(Step.values());
                for (JobEntry entry : entries(steps.get(steps.indexOf(last) + 1))) {
                    entry.log();
                }
            }
            return last != Step.LIST;
        }

        /** Returns the entries of a step. It counts as taken from the first one on. */
        List<JobEntry> entries(Step step) {
            List<JobEntry> entries = switch (step) {
                case NONE -> List.of();
                case OPEN ->
                    List.of(level(group(0)), level(target), level(source), () -> target.write(withoutCopy(), 0));
                case COPY -> List.of(this::copy);
                case PREPARE -> List.of(this::prepare, this::copy);
                case DECIDE -> List.of(this::decide, () -> group(merge.merged()).write(new FrameEncoder(0), 0));
                case FINISH -> List.of(this::finishSource);
                case LIST -> List.of(this::list);
            };
            return entries.stream()
                    .<JobEntry>map(entry -> () -> {
                        entry.log();
                        last = step;
                    })
                    .toList();
        }

        MergePlan plan() {
            return intake.plan();
        }

        private static JobEntry level(Group group) {
            return () -> group.write(ClusterLevel.row(ClusterLevel.VERSION_0_5), 0);
        }

        private void list() throws IOException {
            trim(group(merge.merged()));
            Stream.of(target, source, group(merge.merged())).forEach(group -> group.merging = null);
        }

        private FrameEncoder withoutCopy() {
            byte[] end = merge.sourceRange().end();
            return add(
                    intake.addTo(new FrameEncoder(0)),
                    FrameKind.RANGE_DELETE,
                    Frames.USER,
                    Descriptor.start(merge.sourceRange()),
                    end == null ? new byte[0] : end);
        }

        private void copy() throws IOException {
            FrameEncoder page = withoutCopy();
            try (Cursor keys = source.store.range(merge.sourceRange())) {
                while (keys.next()) {
                    page.put(false, Frames.USER, keys.key(), keys.value(), 0, 0, keys.revision());
                }
            }
            target.write(page, 0);
        }

        private void prepare() throws IOException {
            source.frozenAt = source.store.revision();
            source.frozenAt = source.write(add(new FrameEncoder(0), FrameKind.PUT, Frames.SYSTEM, row, new byte[1]), 0);
        }

        private void decide() throws IOException {
            Descriptor retired = target.descriptor.retiredAsTarget(merge, List.of(target.store.nodeId()));
            FrameEncoder frames = Intake.addDelete(merge.first().addTo(retired.addTo(new FrameEncoder(0))));
            revision = target.write(new SplitMark(merge.merged(), null).addTo(frames), source.frozenAt);
            target.descriptor = retired;
            Group merged = link(target, merge.first());
            merged.merging = this;
        }

        private void finishSource() throws IOException {
            source.descriptor = source.descriptor.retiredAsSource(merge.at(revision));
            source.frozenAt = 0;
            FrameEncoder frames = CommitRevision.add(source.descriptor.addTo(new FrameEncoder(0)), revision);
            source.write(add(frames, FrameKind.DELETE, Frames.SYSTEM, row, new byte[0]), revision);
        }
    }

    private static void trim(Group group) throws IOException {
        FrameEncoder frames = new FrameEncoder(0);
        KeyRange range = group.descriptor.range();
        if (Descriptor.start(range).length > 0) {
            add(frames, FrameKind.RANGE_DELETE, Frames.USER, new byte[0], Descriptor.start(range));
        }
        if (range.end() != null) {
            add(frames, FrameKind.RANGE_DELETE, Frames.USER, range.end(), new byte[0]);
        }
        byte kind = group.descriptor.id() == 0 ? 1 : DecisionRow.KIND;
        byte[] end = kind == 1 ? new byte[] {2} : DecisionRow.bound(group.descriptor.id());
        group.write(add(frames, FrameKind.RANGE_DELETE, Frames.SYSTEM, new byte[] {kind}, end), 0);
    }

    /** Moves a shard, or the leadership of the root, to a node. */
    public void move(int shard, int member) {
        Group group = group(shard);
        group.moves += shard == 0 || group.leader == member ? 0 : 1;
        group.leader = member;
    }

    /** Moves a shard to the next node. */
    void move(int shard) {
        move(shard, (group(shard).leader + 1) % members.size());
    }

    /** Lets the next request for new entries of a group fail. */
    public void loseLog(int shard) {
        group(shard).logIsGone = true;
    }

    /** Like {@link #loseLog}, but the follower on a node still has these entries, unless that is -1. */
    void leaveLogTo(int shard, int member) {
        group(shard).logIsGone = true;
        group(shard).follower = member;
        group(shard).goneIndex = group(shard).store.state().log().lastIndex();
    }

    /** Returns a replica of a group that gets no further entry. No write across shards may be unfinished. */
    public Survivor cutOff(int shard) throws IOException {
        return new Survivor(group(shard));
    }

    /** A replica that lags, until its group loses all others. */
    public final class Survivor {

        private final Descriptor descriptor;
        private final long revision;
        private final SimulatedFileSystem files;

        private Survivor(Group group) throws IOException {
            group.store.state().flush();
            group.store.state().awaitMerged();
            this.descriptor = group.descriptor;
            this.revision = group.store.state().visibleRevision();
            this.files = new SimulatedFileSystem(group.disk.files().disk().copy());
        }

        /** Begins a new epoch. The later writes and splits of the group are lost, also in the model. */
        public void recover() throws IOException {
            Group old = group(descriptor.id());
            old.store.close();
            for (Descriptor.Child child : old.descriptor.children()) {
                if (descriptor.children().stream().noneMatch(known -> known.id() == child.id())) {
                    group(child.id()).store.close();
                    groups.remove(child.id());
                }
            }
            writes.tailMap(revision, false)
                    .values()
                    .forEach(changes -> changes.keySet().removeIf(key -> descriptor.has(bytes(key))));
            Group group = new Group(new SimulatedEnvironment(files, clock, revision), descriptor, old.leader);
            group.term = Epochs.firstTerm(Epochs.of(old.term) + 1);
            groups.put(descriptor.id(), group);
            configure(descriptor.id());
        }
    }

    void keepLog(int shard) {
        group(shard).logIsGone = false;
    }

    /** Writes to any shards, and returns the commit revision. An empty value stands for a delete. */
    public long write(Map<String, String> changes) throws IOException {
        Spanning write = Objects.requireNonNull(begin(changes), "an unfinished write has one of the keys");
        while (write.step()) {
            // All steps at once.
        }
        return write.revision;
    }

    /** Puts a key with a deadline. The model of the writes does not get it. */
    public void putExpiring(String key, long deadlineMicros) throws IOException {
        FrameEncoder frames = new FrameEncoder(0);
        frames.put(true, Frames.USER, bytes(key), bytes(key), deadlineMicros, 0);
        byte[] row = DeadlineRow.of(deadlineMicros, bytes(key));
        groupOf(key).write(add(frames, FrameKind.PUT, Frames.SYSTEM, row, new byte[0]), 0);
    }

    /** Returns a write whose steps are still to be taken; null if another one has a key of it. */
    public @Nullable Spanning begin(Map<String, String> changes) {
        boolean locked = groups.values().stream()
                .flatMap(group -> group.prepared.stream())
                .anyMatch(other -> !Collections.disjoint(other.changes.keySet(), changes.keySet()));
        locked |= groups.values().stream()
                .flatMap(group -> Stream.ofNullable(group.merging))
                .anyMatch(merging -> changes.keySet().stream().anyMatch(merging::locks));
        return locked ? null : new Spanning(new TreeMap<>(changes));
    }

    /** A write in two phases. Until its last step, it keeps its shards from settling later revisions. */
    public final class Spanning {
        private final Map<String, String> changes;
        private final Group home;
        private final Deque<Group> unfinished = new ArrayDeque<>();
        private final Map<Group, Long> prepares = new HashMap<>();
        private final byte[] row =
                ByteBuffer.allocate(5).put(PreparedRow.KIND).putInt(++attempts).array();
        private long revision;

        private Spanning(NavigableMap<String, String> changes) {
            this.changes = changes;
            this.home = groupOf(changes.firstKey());
            changes.keySet().stream()
                    .map(ShardedStores.this::groupOf)
                    .distinct()
                    .filter(group -> !group.equals(home))
                    .forEach(unfinished::add);
            prepares.put(home, RevisionFrame.SETTLES_ALL - 1);
            home.prepared.add(this);
            unfinished.forEach(group -> group.prepared.add(this));
        }

        /** Takes the steps up to the commit. */
        public void decide() throws IOException {
            while (revision == 0) {
                var _ = step();
            }
        }

        /** Prepares all participants, decides, or finishes one participant. Returns true if a step is left. */
        public boolean step() throws IOException {
            if (revision == 0 && prepares.size() <= unfinished.size()) {
                for (Group group : unfinished) {
                    prepares.put(
                            group,
                            group.write(add(new FrameEncoder(0), FrameKind.PUT, Frames.SYSTEM, row, new byte[1]), 0));
                }
            } else if (revision == 0) {
                home.prepared.remove(this);
                revision = home.write(
                        home.slice(changes),
                        unfinished.stream().mapToLong(prepares::get).max().orElse(0));
                writes.computeIfAbsent(revision, _ -> new TreeMap<>()).putAll(changes);
                acknowledged.put(clock.instant(), revision);
            } else {
                Group group = unfinished.removeFirst();
                group.prepared.remove(this);
                group.write(
                        CommitRevision.add(
                                add(group.slice(changes), FrameKind.DELETE, Frames.SYSTEM, row, new byte[0]), revision),
                        revision);
            }
            return revision == 0 || !unfinished.isEmpty();
        }
    }

    /** The changes of each commit revision. An empty value stands for a delete. */
    public NavigableMap<Long, Map<String, String>> writes() {
        return writes;
    }

    /** Returns the last revision that was acknowledged before a time; 0 if there is none. */
    public long revisionBefore(Instant time) {
        Map.Entry<Instant, Long> last = acknowledged.lowerEntry(time);
        return last == null ? 0 : last.getValue();
    }

    /** Returns all keys and values as of a revision. */
    public Map<String, String> expected(long revision) {
        Map<String, String> all = new TreeMap<>();
        writes.headMap(revision, true).values().forEach(all::putAll);
        all.values().removeIf(String::isEmpty);
        return all;
    }

    /** Returns the keys and values in the checkpoint of a hold. */
    Map<String, String> checkpoint(int shard, EntryMark last) {
        return Objects.requireNonNull(checkpoints.get(List.of(shard, last)));
    }

    /** True if a key belonged to a group when only some groups existed. */
    boolean owns(int shard, String key, Set<Integer> existing) {
        return shard
                == groups.tailMap(1).values().stream()
                        .map(group -> group.descriptor)
                        .filter(each -> existing.contains(each.id()))
                        .filter(each -> Arrays.compareUnsigned(Descriptor.start(each.lastRange()), bytes(key)) <= 0)
                        .max(Comparator.comparing(each -> Descriptor.start(each.lastRange()), Arrays::compareUnsigned))
                        .map(Descriptor::id)
                        .orElse(0);
    }

    /** Lets the root leave a shard out of its list; 0 for none. */
    void hide(int shard) {
        hidden = shard;
    }

    /** The shards in the root's catalogue. It has the partners of a merge until its last step. */
    private List<Integer> listed() {
        return groups.tailMap(1).values().stream()
                .filter(group -> group.merging == null
                        ? !group.descriptor.isRetired()
                        : group.merging.merge.merged() != group.descriptor.id())
                .map(group -> group.descriptor.id())
                .filter(id -> id != hidden)
                .toList();
    }

    @Override
    public void close() {
        groups.values().forEach(group -> group.store.close());
    }

    /** A node of the cluster. */
    public final class Member implements BackupSource {
        private final int number;
        boolean down;

        /** The requests that have come while it was down. */
        int unanswered;

        volatile @Nullable BackupStatus status;

        /** Runs before each request for a hold. */
        IntConsumer beforeHold = shard -> {};

        private Member(int number) {
            this.number = number;
        }

        @Override
        public String address() {
            return "http://" + (char) ('a' + number);
        }

        private Group reach(int shard, boolean asLeader) throws UnavailableException {
            if (down) {
                unanswered++;
                throw new UnavailableException(UnavailableException.Reason.SILENT, address() + " is down.", null);
            }
            Group group = groups.get(shard);
            if (group == null
                    || (asLeader && shard == stalled)
                    || ((asLeader || shard != 0) && group.leader != number)) {
                throw new UnavailableException(
                        UnavailableException.Reason.NO_REPLICA, address() + " does not lead.", null);
            }
            return group;
        }

        @Override
        public List<BackupSource> members() throws IOException {
            var _ = reach(0, false);
            return List.copyOf(members);
        }

        @Override
        public Hold hold() throws IOException {
            return hold(0);
        }

        /** Copies the files at once, so that no background thread decides what a command sees. */
        @Override
        public Hold hold(int shard) throws IOException {
            var _ = reach(shard, false);
            beforeHold.accept(shard);
            Group group = group(shard);
            if (group.isGone) {
                throw new HoldEndedException("The shard is gone.");
            }
            Map<String, String> keys = new TreeMap<>();
            try (Cursor cursor = group.store.range(KeyRange.all())) {
                while (cursor.next()) {
                    keys.put(new String(cursor.key(), UTF_8), new String(cursor.value(), UTF_8));
                }
            }
            group.store.state().flush();
            group.store.state().awaitMerged();
            try (Hold hold = new StoreSource(group.store).hold()) {
                checkpoints.put(List.of(shard, EntryMark.of(hold.state().madeCheckpoint())), keys);
                Map<BackupFile, byte[]> contents = new LinkedHashMap<>();
                for (BackupFile file : hold.files()) {
                    contents.put(
                            new BackupFile(file.name(), file.sizeBytes(), file.modifiedMicros() + group.moves),
                            hold.read(file, 0).readAllBytes());
                }
                openHolds++;
                List<Integer> known = shard == 0
                        ? listed()
                        : group.descriptor.children().stream()
                                .map(Descriptor.Child::id)
                                .toList();
                return new Copy(
                        this,
                        shard,
                        group.moves,
                        hold.state(),
                        Times.micros(clock.instant()),
                        known,
                        shard == 0 ? null : group.descriptor,
                        contents);
            }
        }

        @Override
        public LogAnswer log(long afterIndex) throws IOException {
            return log(0, afterIndex, false);
        }

        @Override
        public LogAnswer log(int shard, long afterIndex, boolean raise) throws IOException {
            Group group = reach(shard, true);
            long now = Times.micros(clock.instant());
            if (group.isGone) {
                throw new LogGoneException("The shard is gone.");
            }
            if (raise && group.descriptor.isSharded() && !group.descriptor.isRetired() && group.frozenAt == 0) {
                group.write(new FrameEncoder(0), 0);
            }
            Log log = group.store.state().log();
            if (group.logIsGone && afterIndex < (group.follower < 0 ? log.lastIndex() : group.goneIndex)) {
                group.logIsGone = group.follower >= 0;
                throw new LogGoneException("The entries are gone.");
            }
            if (log.lastIndex() - afterIndex > retainedEntries) {
                throw new LogGoneException("The entries are gone.");
            }
            return answer(log, afterIndex, now, now - lagMicros);
        }

        /** The cluster time of a follower is an hour off. */
        @Override
        public LogAnswer staleLog(int shard, long afterIndex) throws IOException {
            var _ = reach(0, false);
            Group group = groups.get(shard);
            if (group == null || group.isGone || group.follower != number) {
                throw new UnavailableException(
                        UnavailableException.Reason.NO_REPLICA, address() + " has no replica.", null);
            }
            group.logIsGone = false;
            group.follower = -1;
            long now = Times.micros(clock.instant());
            return answer(group.store.state().log(), afterIndex, now, now + 3_600_000_000L);
        }

        private LogAnswer answer(Log log, long afterIndex, long wallMicros, long clusterMicros) throws IOException {
            List<LogEntry> entries = new ArrayList<>();
            for (long index = afterIndex + 1; index <= log.lastIndex(); index++) {
                entries.add(Objects.requireNonNull(log.entry(index)));
            }
            EntryMark previous = afterIndex < log.firstIndex()
                    ? new EntryMark(afterIndex, 0, 0)
                    : EntryMark.of(Objects.requireNonNull(log.entry(Math.min(afterIndex, log.lastIndex()))));
            return new LogAnswer(incarnation, previous, entries, true, wallMicros, clusterMicros);
        }

        @Override
        public void report(BackupStatus next) throws IOException {
            var _ = reach(0, false);
            status = next;
        }

        private void release() {
            openHolds--;
        }
    }

    private record Copy(
            Member member,
            int shard,
            int moves,
            ManifestState state,
            long wallMicros,
            List<Integer> shards,
            @Nullable Descriptor descriptor,
            Map<BackupFile, byte[]> contents)
            implements Hold {

        @Override
        public List<BackupFile> files() {
            return List.copyOf(contents.keySet());
        }

        @Override
        public long clusterMicros() {
            return wallMicros;
        }

        @Override
        public InputStream read(BackupFile file, long offset) throws IOException {
            try {
                Group group = member.reach(shard, false);
                if (group.moves != moves || group.isGone) {
                    throw new HoldEndedException("The replica has moved, and has come back.");
                }
            } catch (UnavailableException e) {
                throw member.down ? e : new HoldEndedException("The replica has moved.");
            }
            byte[] bytes = Objects.requireNonNull(contents.get(file));
            return new ByteArrayInputStream(bytes, (int) offset, bytes.length);
        }

        @Override
        public void close() {
            member.release();
        }
    }
}
