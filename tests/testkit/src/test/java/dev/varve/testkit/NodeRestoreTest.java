package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.files.NodeRestore;
import dev.varve.storage.files.RestoreDirectory;
import dev.varve.storage.files.RestoreMark;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Replicas of shards that are built from a backup and a log, and the first start of their node. */
@Timeout(300)
class NodeRestoreTest {

    private static final Path DATA = CheckedStore.DIRECTORY;
    private static final long INCARNATION = 0x77;
    private static final int SHARD = 2;
    private static final RestoreMark MARK = new RestoreMark(INCARNATION, "a", List.of("a", "b"));
    private static final StateOptions SMALL =
            new StateOptions(64 << 10, 64 << 10, 128 << 10, 150, 100, Codec.LZ4, 64 << 10, Long.MAX_VALUE / 4, 0);

    private static final Map<FileName, byte[]> FILES = new LinkedHashMap<>();
    private static final List<LogEntry> ENTRIES = new ArrayList<>();

    /** The commit revision of each key. */
    private static final Map<String, Long> COMMITS = new TreeMap<>();

    private static ManifestState backup;

    @BeforeAll
    static void makeBackupAndEntries() throws IOException {
        SimulatedEnvironment machine = SimulatedEnvironment.create(1);
        try (Store store = Store.open(DATA, Scenario.OPTIONS, machine.environment())) {
            COMMITS.put("old", store.put("old".getBytes(UTF_8), new byte[300]));
            Path copy = Path.of("/copies/copy");
            store.checkpoint(copy);
            backup = StoreRestoreTest.readCopy(machine, copy, FILES);
        }
        log(100, put(put(new FrameEncoder(0), "a", 100), "b", 101));
        // Finishes before, between and after the writes of this shard.
        log(110, finish(put(finish(new FrameEncoder(0), "f", 104), "c", 111), "g", 102));
        log(120, finish(put(new FrameEncoder(0), "d", 120), "h", 115));
        log(125, new FrameEncoder(0));
        logInParts(130, put(new FrameEncoder(0), "e", 130));
        logInParts(140, finish(new FrameEncoder(0), "i", 103));
    }

    private static FrameEncoder put(FrameEncoder frames, String key, long revision) {
        COMMITS.put(key, revision);
        return frames.add(FrameKind.PUT, true, Frames.USER, key.getBytes(UTF_8), new byte[300]);
    }

    private static FrameEncoder finish(FrameEncoder frames, String key, long commitRevision) {
        return CommitRevision.add(put(frames, key, commitRevision), commitRevision);
    }

    private static void log(long leastRevision, FrameEncoder frames) throws IOException {
        log(frames.behind(new RevisionFrame(leastRevision, RevisionFrame.SETTLES_NOTHING))
                .payload());
    }

    private static void logInParts(long leastRevision, FrameEncoder frames) throws IOException {
        frames.cutInto(200);
        WriteParts parts = requireNonNull(frames.parts());
        for (int number = 0; number < parts.count(); number++) {
            log(parts.part(number));
        }
        log(leastRevision, parts.commit());
    }

    private static void log(ByteBuffer payload) throws IOException {
        ReplayStart start = backup.madeCheckpoint();
        long index = start.appliedIndex() + ENTRIES.size() + 1;
        long revision = ENTRIES.isEmpty() ? start.revision() : ENTRIES.getLast().lastRevision();
        ENTRIES.add(new LogEntry(RecordType.WRITES, index, 7, start.timeMicros() + index, revision + 1, payload));
    }

    /** Restores the root and a shard. Returns the shards that an earlier attempt had finished. */
    private static Set<Integer> restore(SimulatedEnvironment machine, long incarnation, long revision)
            throws IOException {
        try (NodeRestore node = NodeRestore.lock(machine.environment(), DATA)) {
            Set<Integer> finished = node.keep(Set.of(0, SHARD), incarnation);
            for (int group : List.of(0, SHARD)) {
                if (!finished.contains(group)) {
                    restoreGroup(machine, node, group, incarnation, revision);
                }
            }
            node.finish(MARK);
            return finished;
        }
    }

    private static void restoreGroup(
            SimulatedEnvironment machine, NodeRestore node, int group, long incarnation, long revision)
            throws IOException {
        try (RestoreDirectory directory =
                RestoreDirectory.lock(machine.environment(), node.store(group), "x", backup)) {
            for (Map.Entry<FileName, byte[]> file : FILES.entrySet()) {
                if (!directory.has(file.getKey())) {
                    directory.receive(file.getKey(), target -> target.write(ByteBuffer.wrap(file.getValue()), 0));
                }
            }
            try (StoreRestore store = StoreRestore.open(directory, SMALL)) {
                for (LogEntry entry : ENTRIES) {
                    store.replayCommitted(entry, revision);
                }
                store.finishReplica(group, incarnation, MARK.node());
            }
        }
    }

    /** Does what a server does at each start. */
    private static void start(SimulatedEnvironment machine, boolean founds) throws IOException {
        if (NodeRestore.awaitsStart(machine.files(), DATA)) {
            NodeRestore.start(machine.environment(), DATA, mark -> {
                assertThat(mark).isEqualTo(MARK);
                return founds;
            });
        }
        ShardDirectories shards = new ShardDirectories(machine.environment(), DATA);
        for (int shard : shards.restored()) {
            assertThat(shards.list()).isEmpty();
            shards.adopt(shard);
        }
    }

    private static Store open(SimulatedEnvironment machine, Path path) {
        return Store.member(path, Scenario.OPTIONS, machine.environment(), () -> {
            throw new IOException("no store in " + path);
        });
    }

    private static void check(SimulatedEnvironment machine, boolean founds, long revision) throws IOException {
        ShardDirectories shards = new ShardDirectories(machine.environment(), DATA);
        assertThat(shards.list()).containsExactly(SHARD);
        assertThat(shards.restored()).isEmpty();
        try (Store root = open(machine, DATA);
                Store shard = open(machine, shards.path(SHARD))) {
            assertThat(root.incarnation()).isEqualTo(INCARNATION);
            assertThat(root.state().appliedIndex() > 0).isEqualTo(founds);
            assertThat(shard.state().shard()).isEqualTo(SHARD);
            for (Store store : founds ? List.of(root, shard) : List.of(shard)) {
                assertThat(store.incarnation()).isEqualTo(INCARNATION);
                assertThat(store.nodeId()).startsWith("a:");
                assertThat(store.state().isSharded()).isTrue();
                assertThat(store.state().pendingSplit()).isNull();
                assertThat(RaftConfiguration.fromFrame(
                                ByteBuffer.wrap(store.state().lastCheckpoint().configuration())))
                        .isEqualTo(RaftConfiguration.alone(store.nodeId()));
                assertThat(CheckedStore.contents(store, Order.ASCENDING))
                        .as("at revision %d", revision)
                        .map(entry -> new String(entry.key(), UTF_8))
                        .containsExactlyElementsOf(COMMITS.keySet().stream()
                                .filter(key -> requireNonNull(COMMITS.get(key)) <= revision)
                                .toList());
            }
        }
        assertThat(machine.files().list(DATA)).doesNotContain("restoring", "restored");
    }

    @Test
    void aReplicaHasExactlyTheWritesUpToACommitRevisionWhereverTheLogHasThem() throws IOException {
        for (long revision : new long[] {1, 99, 100, 101, 102, 103, 104, 110, 111, 115, 120, 124, 130, 140}) {
            SimulatedEnvironment machine = SimulatedEnvironment.create(revision);
            machine.files().setLinksAllowed(revision % 3 != 0);
            restore(machine, INCARNATION, revision);
            start(machine, true);
            check(machine, true, revision);
        }
    }

    @Test
    void aCrashAtAnyCallOfTheRestoreOrTheFirstStartLosesNothing() throws IOException {
        for (boolean founds : new boolean[] {true, false}) {
            SimulatedEnvironment machine = SimulatedEnvironment.create(2);
            List<SimulatedDisk> images = new ArrayList<>();
            machine.files().watch(call -> {
                if (CallKind.CHANGES.contains(call.kind()) && !isWithinOneStore(call.path())) {
                    images.add(machine.files().disk().copy());
                }
            });
            restore(machine, INCARNATION, 115);
            int restored = images.size();
            start(machine, founds);
            images.add(machine.files().disk().copy());
            CrashMode[] modes = CrashMode.values();
            // The restore is the same for both kinds of start.
            int first = (founds ? 0 : restored) + Seeds.offset(Seeds.stride());
            for (int i = first; i < images.size(); i += Seeds.stride()) {
                SimulatedDisk image = images.get(i);
                for (SimulatedDisk disk :
                        List.of(image.afterPowerCut(Seeds.random(i), modes[i % modes.length]), image)) {
                    SimulatedEnvironment next = SimulatedEnvironment.on(new SimulatedFileSystem(disk), 100 + i);
                    assertThat(i < restored || RestoreDirectory.hasStore(next.files(), DATA))
                            .as("a finished restore is durable")
                            .isTrue();
                    continueAndCheck(next, founds);
                }
            }
        }
    }

    @Test
    void aFailedCallOfTheRestoreOrTheFirstStartLosesNothing() throws IOException {
        SimulatedEnvironment counted = SimulatedEnvironment.create(3);
        restore(counted, INCARNATION, 115);
        start(counted, true);
        int step = 3 * Seeds.stride() + 2;
        for (long nth = 1L + Seeds.offset(step); nth <= counted.files().calls(CallKind.CHANGES); nth += step) {
            SimulatedEnvironment machine = SimulatedEnvironment.create(3);
            machine.files().faults().failOnce(FaultPlan.kinds(CallKind.CHANGES), nth, FaultPlan::inputOutputError);
            try {
                restore(machine, INCARNATION, 115);
                start(machine, true);
            } catch (IOException expected) {
                // The next attempt must succeed.
            }
            machine.files().faults().heal();
            CheckedStore.checkOpenFiles(machine);
            continueAndCheck(machine.with(machine.files()), true);
        }
    }

    /** {@link StoreRestoreTest} has these calls. */
    private static boolean isWithinOneStore(Path path) {
        return path.toString().contains(".restored/restoring/");
    }

    private static void continueAndCheck(SimulatedEnvironment machine, boolean founds) throws IOException {
        if (!RestoreDirectory.hasStore(machine.files(), DATA)) {
            if (machine.files().exists(DATA.resolve("shards"))) {
                assertThatThrownBy(() -> open(machine, DATA))
                        .hasMessageContaining("repeat the command 'varve restore'");
            }
            restore(machine, INCARNATION, 115);
        }
        start(machine, founds);
        check(machine, founds, 115);
    }

    @Test
    void aRepeatedRestoreKeepsItsIdAndOnlyTheFinishedShardsOfTheSameIncarnation() throws IOException {
        for (long earlier : new long[] {INCARNATION, INCARNATION + 1}) {
            SimulatedEnvironment machine = SimulatedEnvironment.create(4);
            String id;
            try (NodeRestore node = NodeRestore.lock(machine.environment(), DATA)) {
                id = node.drawnId();
                for (int group : List.of(0, SHARD, SHARD + 1)) {
                    restoreGroup(machine, node, group, earlier, earlier == INCARNATION ? 115 : 140);
                }
            }
            try (NodeRestore node = NodeRestore.lock(machine.environment(), DATA)) {
                assertThat(node.drawnId()).isEqualTo(id);
            }
            assertThat(restore(machine, INCARNATION, 115)).isEqualTo(earlier == INCARNATION ? Set.of(SHARD) : Set.of());
            start(machine, true);
            check(machine, true, 115);
        }
    }

    @Test
    void aRestoredNodeIsNeitherReplacedNorOpenedAloneNorStartedWithADamagedMark() throws IOException {
        SimulatedEnvironment machine = SimulatedEnvironment.create(5);
        restore(machine, INCARNATION, 115);

        assertThatThrownBy(() -> restore(machine, INCARNATION, 115)).hasMessageContaining("never replaces");
        assertThatThrownBy(() -> Store.open(DATA, Scenario.OPTIONS, machine.environment()))
                .hasMessageContaining("Start the server with --node-id a");
        machine.files().disk().flipBit(DATA.resolve("restored"), 0);
        assertThatThrownBy(() -> start(machine, true)).hasMessageContaining("is damaged");
    }

    @Test
    void theReplicasOfANodeThatHasLostItsRootAreNoUnfinishedRestore() throws IOException {
        SimulatedEnvironment machine = SimulatedEnvironment.create(6);
        machine.files().createDirectories(DATA.resolve("restoring"));
        new ShardDirectories(machine.environment(), DATA).create(SHARD, "a", INCARNATION);

        assertThatThrownBy(() -> restore(machine, INCARNATION, 115)).hasMessageContaining("it has shards");
    }
}
