package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.WriteBatch;
import dev.varve.storage.files.SavedCopy;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.manifest.Manifest;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The store has tables, a sealed segment, and entries after its checkpoint. */
class SavedCopyTest {

    private static final Path DATA = Path.of("/data");
    private static final Path SHARDS = DATA.resolve("shards");
    private static final SavedCopy.End END = new SavedCopy.End(1, 32);

    private final Random random = new Random(Seeds.first());
    private SimulatedFileSystem disk = new SimulatedFileSystem();
    private final List<String> contents;

    SavedCopyTest() throws IOException {
        try (MemberStore store = open(DATA)) {
            write(store, "flushed", 30);
            store.state().flush();
            write(store, "logged", 2);
            contents = store.contents();
        }
    }

    private Environment environment() {
        return new Environment(disk, Ticker.system(), InstantSource.system(), random);
    }

    private MemberStore open(Path directory) throws IOException {
        MemberStore store = MemberStore.open(environment(), directory);
        store.replay();
        return store;
    }

    private void write(MemberStore store, String prefix, int count) throws IOException {
        for (int i = 0; i < count; i++) {
            byte[] value = new byte[10_000];
            random.nextBytes(value);
            store.write(new WriteBatch().put((prefix + i).getBytes(UTF_8), value), 1);
        }
    }

    @Test
    void aPowerCutWhileAReplicaIsSetAsideLeavesItUnderOneOfItsNames() throws IOException {
        ShardDirectories created = new ShardDirectories(environment(), DATA);
        var _ = created.create(1, "a", 7);
        List<String> files = disk.list(created.path(1));
        SimulatedFileSystem before = disk;
        boolean isDone = false;
        for (int nth = 1; !isDone; nth++) {
            disk = before.killed();
            disk.setCapacityBytes(1);
            var _ = disk.faults().crashAt(FaultPlan.kinds(CallKind.CHANGES), nth, 0.5);
            try {
                assertThat(new ShardDirectories(environment(), DATA).setAside(1, END))
                        .hasFileName("1.saved-1-32");
                isDone = true;
            } catch (SimulatedCrash e) {
                assertThat(nth).isLessThan(20);
            }
            CrashMode[] modes = CrashMode.values();
            disk = disk.afterPowerCut(random, isDone ? CrashMode.FORGET_UNSYNCED : modes[random.nextInt(modes.length)]);
            boolean isReplica = new ShardDirectories(environment(), DATA).list().contains(1);
            List<Path> copies = SavedCopy.list(disk, DATA);
            assertThat(copies).hasSize(isReplica && !isDone ? 0 : 1);
            assertThat(disk.list(isReplica ? created.path(1) : copies.getFirst()))
                    .containsAll(FileName.parseAll(files).stream()
                            .map(FileName::toString)
                            .toList());
        }
    }

    private SavedCopy save(SavedCopy.@Nullable End end, boolean writes) throws IOException {
        return requireNonNull(new ShardDirectories(environment(), DATA).save(0, end, writes));
    }

    private List<String> read(Path copy) throws IOException {
        try (MemberStore store = open(copy)) {
            return store.contents();
        }
    }

    private Map<String, ByteBuffer> bytes(Path copy) throws IOException {
        Map<String, ByteBuffer> files = new TreeMap<>();
        for (String name : disk.list(copy)) {
            files.put(name, ByteBuffer.wrap(disk.disk().bytes(copy.resolve(name))));
        }
        return files;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void laterWritesAndRepeatedOrdersLeaveTheCopyUnchanged(boolean hasLinks) throws IOException {
        disk.setLinksAllowed(hasLinks);
        List<String> linked = new ArrayList<>();
        disk.watch(call -> {
            if (call.kind() == CallKind.LINK) {
                linked.add(call.path().toString().replaceAll(".*\\.", ""));
            }
        });
        Path copy = save(END, true).path();
        assertThat(linked).contains("log", "table").doesNotContain("manifest", "vote");
        Map<String, ByteBuffer> before = bytes(copy);
        try (MemberStore store = open(DATA)) {
            write(store, "flushed", 60);
            store.state().flush();
            store.state().awaitMerged();
            assertThat(save(END, true).path()).isEqualTo(copy);
            assertThat(read(save(new SavedCopy.End(1, 92), true).path())).isEqualTo(store.contents());
        }
        assertThat(new ShardDirectories(environment(), DATA).list()).isEmpty();
        assertThat(bytes(copy)).isEqualTo(before);
        assertThat(read(copy)).isEqualTo(contents);
    }

    @Test
    void aStoreThatChangesDuringTheCopyIsCopiedAgain() throws IOException {
        try (MemberStore store = open(DATA)) {
            boolean[] hasChanged = {false};
            InvocationHandler changing = (_, method, arguments) -> {
                if (method.getName().equals("link") && !hasChanged[0]) {
                    hasChanged[0] = true;
                    write(store, "meanwhile", 60);
                }
                try {
                    return method.invoke(disk, arguments);
                } catch (InvocationTargetException e) {
                    throw requireNonNull(e.getCause());
                }
            };
            FileSystem files = (FileSystem)
                    Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {FileSystem.class}, changing);
            Environment machine = new Environment(files, Ticker.system(), InstantSource.system(), random);
            SavedCopy copy = requireNonNull(new ShardDirectories(machine, DATA).save(0, END, true));
            assertThat(read(copy.path())).hasSize(92).isEqualTo(store.contents());
        }
    }

    @Test
    void aStoreWithADamagedManifestKeepsAllItsFiles() throws IOException {
        Map<String, ByteBuffer> files = bytes(DATA);
        String manifest =
                Manifest.find(FileName.parseAll(disk.list(DATA))).orElseThrow().toString();
        disk.disk().replace(DATA.resolve(manifest), new byte[100]);
        files.put(manifest, ByteBuffer.allocate(100));
        Path copy = save(null, true).path();
        assertThat(bytes(copy)).isEqualTo(files);
        assertThat(save(null, true).path()).isEqualTo(copy);
    }

    @Test
    void aCheckWritesNothingAndNoCopyTakesTheLastSpace() throws IOException {
        assertThat(save(END, false).sizeBytes()).isPositive();
        disk.setCapacityBytes(8 << 20);
        assertThatThrownBy(() -> save(END, false)).matches(IoErrors::isDiskFull);
        assertThatThrownBy(() -> save(END, true)).matches(IoErrors::isDiskFull);
        assertThat(disk.exists(SHARDS)).isFalse();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aPowerCutOrAFullDiskAtAnyCallLeavesAWholeCopyOrNone(boolean cutsPower) throws IOException {
        SimulatedFileSystem before = disk;
        CrashMode[] modes = CrashMode.values();
        boolean isSaved = false;
        for (int nth = 1 + Seeds.offset(Seeds.stride()); !isSaved; nth += Seeds.stride()) {
            disk = before.killed();
            var calls = FaultPlan.kinds(CallKind.CHANGES);
            var _ = cutsPower
                    ? disk.faults().crashAt(calls, nth, 0.5)
                    : disk.faults().failOnce(calls, nth, FaultPlan::diskFull);
            try {
                isSaved = save(END, true).sizeBytes() > 0;
            } catch (IOException | SimulatedCrash e) {
                assertThat(nth).as("%s", e).isLessThan(200);
            }
            disk = disk.afterPowerCut(random, modes[random.nextInt(modes.length)]);
            assertThat(new ShardDirectories(environment(), DATA).list()).isEmpty();
            assertThat(disk.isDirectory(SHARDS.resolve("0.saved-1-32.tmp"))).isFalse();
            assertThat(SavedCopy.list(disk, DATA)).hasSizeBetween(isSaved ? 1 : 0, 1);
            assertThat(read(save(END, true).path())).as("call %d", nth).isEqualTo(contents);
        }
    }
}
