package dev.varve.backup.restore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.tasks.ShardedStores;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Trim;
import dev.varve.storage.KeyRange;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.SplitMark;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Shard 1 has the key "a", and shard 2 the keys "n" and "z". */
class SavedReplicaTest {

    private static final Path WORK = Path.of("/work");

    private final ShardedStores cluster =
            new ShardedStores(SimulatedEnvironment.create(1).clock(), 2);

    SavedReplicaTest() throws IOException {
        cluster.write(Map.of("a", "0", "n", "0"));
        cluster.enable();
        cluster.split("m");
        cluster.write(Map.of("a", "1", "n", "1", "z", "1"));
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    /** Saves a copy of an open store, and reads it on a disk where only the scratch directory may be changed. */
    private List<String> keys(int shard, String prefix) throws IOException {
        SimulatedEnvironment node = cluster.machine(shard);
        Path copy = requireNonNull(new ShardDirectories(node.environment(), Path.of("/data")).save(shard, null, true))
                .path();
        return read(node.with(new SimulatedFileSystem(node.files().disk().copy())), copy, prefix);
    }

    private static List<String> read(SimulatedEnvironment node, Path copy, String prefix) throws IOException {
        node.files().createDirectories(WORK);
        node.files()
                .faults()
                .crashAt(
                        FaultPlan.kinds(CallKind.CHANGES)
                                .and(call -> !call.path().startsWith(WORK)),
                        1,
                        0);
        List<String> found = new ArrayList<>();
        try (RestoredKeys keys = RestoredKeys.ofCopy(
                copy, node.environment(), WORK, DeadlinePolicy.KEEP, prefix.getBytes(UTF_8), ProgressListener.NONE)) {
            var _ = keys.count();
            do {
                for (RestoredKey key = keys.next(); key != null; key = keys.next()) {
                    found.add(new String(key.key(), UTF_8) + "=" + new String(key.value(), UTF_8));
                }
            } while (keys.nextShard());
        }
        assertThat(node.files().openFiles()).isEmpty();
        return found;
    }

    private void logPut(String key) throws IOException {
        cluster.logOnly(
                2, new FrameEncoder(0).add(FrameKind.PUT, true, Frames.USER, key.getBytes(UTF_8), new byte[] {'2'}));
    }

    @Test
    void theUnappliedLogIsReadAcrossASplitAndItsTrim() throws IOException {
        Descriptor parent = new Descriptor(2, 1, KeyRange.atLeast(new byte[] {'m'}), 1, List.of())
                .split(new byte[] {'t'}, 3, List.of());
        logPut("y");
        cluster.logOnly(2, new SplitMark(3, null).addTo(parent.addTo(new FrameEncoder(0))));
        cluster.logOnly(2, Trim.addTo(new FrameEncoder(0), parent));
        logPut("o");

        assertThat(keys(2, "")).containsExactly("n=1", "o=2", "y=2", "z=1");
        assertThat(keys(2, "y")).containsExactly("y=2");
        assertThat(keys(2, "a")).isEmpty();
    }

    @Test
    void aRetiredSourceHasItsKeysAndARetiredTargetThoseOfBoth() throws IOException {
        cluster.merge(1, 2);
        assertThat(keys(1, "")).containsExactly("a=1", "n=1", "z=1");
        assertThat(keys(2, "")).containsExactly("n=1", "z=1");
    }

    @Test
    void aDirectoryWithoutAStoreIsRefused() throws IOException {
        SimulatedEnvironment node = SimulatedEnvironment.create(3);
        Path copy = Path.of("/2.saved-1-1");
        node.files().createDirectories(copy);
        assertThatThrownBy(() -> read(node, copy, "")).hasMessageContaining("cannot be read: it has no manifest");
    }
}
