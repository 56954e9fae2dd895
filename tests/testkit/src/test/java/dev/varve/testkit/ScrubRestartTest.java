package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.ScrubStatus;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A scrub that takes long, and is interrupted. */
@Timeout(120)
class ScrubRestartTest {

    private static final int SEGMENTS = 6;
    private static final Path POSITION = CheckedStore.DIRECTORY.resolve(FileName.SCRUB);
    private static final StoreOptions OPTIONS = StoreOptions.defaults().withLogRetentionBytes(1);

    private final AtomicLong nanos = new AtomicLong();

    /** The segments that the last scrub has read. */
    private final Set<Path> read = new ConcurrentSkipListSet<>();

    private final SimulatedDisk written = new SimulatedDisk();

    /** The segments with values, in the order of their ids. */
    private final List<Path> segments = new ArrayList<>();

    @BeforeEach
    void write() throws IOException {
        SimulatedFileSystem files = new SimulatedFileSystem(written);
        try (Store store = open(files, _ -> {})) {
            for (int i = 0; i < SEGMENTS; i++) {
                store.put(Integer.toString(i).getBytes(UTF_8), new byte[2000], Durability.ACCEPTED);
                var segment = store.state().log().activeSegment();
                segments.add(CheckedStore.DIRECTORY.resolve(segment.name().toString()));
                store.state().log().seal(Set.of(segment.id()));
            }
            store.flush();
        }
    }

    private static boolean isOnPosition(IoCall call) {
        return String.valueOf(call.path().getFileName()).startsWith(FileName.SCRUB);
    }

    /** Each segment takes the scrub eleven seconds. */
    private Store open(SimulatedFileSystem files, Consumer<IoCall> ofScrub) {
        read.clear();
        files.watch(call -> {
            if (call.thread().equals("varve-scrub")) {
                if (call.kind() == CallKind.READ && segments.contains(call.path()) && read.add(call.path())) {
                    nanos.addAndGet(TimeUnit.SECONDS.toNanos(11));
                }
                ofScrub.accept(call);
            }
        });
        return Store.open(
                CheckedStore.DIRECTORY,
                OPTIONS,
                new Environment(files, nanos::get, InstantSource.system(), new Random(1)));
    }

    /** Scrubs, and returns the disks that power cuts before the chosen calls would have left. */
    private List<SimulatedDisk> interrupted(Predicate<IoCall> before) {
        SimulatedFileSystem files = new SimulatedFileSystem(written.copy());
        List<SimulatedDisk> disks = new ArrayList<>();
        try (Store store = open(files, call -> {
            if (before.test(call)) {
                for (CrashMode mode : CrashMode.values()) {
                    disks.add(files.disk().afterPowerCut(new Random(disks.size()), mode));
                }
            }
        })) {
            var _ = store.scrub();
        }
        assertThat(files.disk().paths()).as("after its end").doesNotContain(POSITION);
        return disks;
    }

    private SimulatedDisk interruptedAt(int segment) {
        return interrupted(call -> call.path().equals(segments.get(segment))).getFirst();
    }

    /** Opens a store, and waits for the scrub that continues by itself, if there is one. */
    private ScrubStatus resume(SimulatedDisk disk) {
        boolean unfinished =
                disk.paths().stream().anyMatch(path -> path.toString().contains(FileName.SCRUB));
        try (Store store = open(new SimulatedFileSystem(disk), _ -> {})) {
            store.state().scrubber().await(unfinished ? 1 : 0);
            assertThat(disk.paths()).noneMatch(path -> path.toString().contains(FileName.SCRUB));
            return store.scrubStatus();
        }
    }

    @Test
    void aScrubContinuesWithTheFileAtWhichItStoppedAndTheNextOneReadsEverything() {
        SimulatedDisk disk = interruptedAt(4);
        try (Store store = open(new SimulatedFileSystem(disk), _ -> {})) {
            store.state().scrubber().await(1);
            assertThat(read).containsExactlyElementsOf(segments.subList(4, SEGMENTS));
            assertThat(store.scrub().damages()).isEmpty();
            assertThat(read).containsExactlyElementsOf(segments);
        }
        assertThat(resume(disk).running()).isFalse();
        assertThat(read).isEmpty();
    }

    @Test
    void aScrubThatHasJustBegunContinuesToo() {
        resume(interruptedAt(0));

        assertThat(read).containsExactlyElementsOf(segments);
    }

    @Test
    void damageThatWasFoundBeforeTheRestartIsFoundAgain() throws IOException {
        written.flipBit(segments.get(1), 8 * 1000);
        assertThat(resume(interruptedAt(4)).damages())
                .extracting(ScrubStatus.Damage::file)
                .containsExactly(String.valueOf(segments.get(1).getFileName()));
        assertThat(read).containsExactly(segments.get(1), segments.get(4), segments.get(5));
    }

    @Test
    void frequentRestartsNeitherForgetDamageNorStopTheScrub() throws IOException {
        written.flipBit(segments.get(1), 8 * 1000);
        SimulatedDisk disk = interruptedAt(3);
        for (Path stop : List.of(segments.get(1), segments.get(4), segments.get(5))) {
            SimulatedFileSystem files = new SimulatedFileSystem(disk);
            CompletableFuture<SimulatedDisk> stopped = new CompletableFuture<>();
            try (Store store = open(files, call -> {
                if (call.path().equals(stop)) {
                    stopped.complete(files.disk().copy());
                }
            })) {
                store.state().scrubber().await(1);
            }
            disk = stopped.resultNow();
        }
        assertThat(resume(disk).damages()).hasSize(1);
        assertThat(read).containsExactly(segments.get(1), segments.get(5));
    }

    @Test
    void aDamagedPositionMakesTheScrubStartAgain() throws IOException {
        SimulatedDisk disk = interruptedAt(4);
        disk.flipBit(POSITION, 8 * 8 + 4);
        assertThat(resume(disk).damages()).isEmpty();
        assertThat(read).containsExactlyElementsOf(segments);
    }

    @Test
    void aPowerCutAtAnyCallOfASaveSkipsNoFile() {
        // The position after the third segment is being saved.
        List<SimulatedDisk> disks =
                interrupted(call -> read.size() == 3 && (isOnPosition(call) || call.kind() == CallKind.SYNC_DIRECTORY));
        assertThat(disks).hasSizeGreaterThan(5);
        for (SimulatedDisk disk : disks) {
            assertThat(resume(disk).damages()).isEmpty();
            assertThat(List.copyOf(read)).isIn(segments.subList(2, SEGMENTS), segments.subList(3, SEGMENTS));
        }
    }

    @Test
    void aFailureOfAnyCallOnThePositionHarmsNeitherTheScrubNorTheStore() {
        SimulatedDisk disk = interruptedAt(4);
        for (int call = 1; call <= 20; call++) {
            SimulatedFileSystem files = new SimulatedFileSystem(disk.copy());
            files.faults().failFrom(ScrubRestartTest::isOnPosition, call, FaultPlan::inputOutputError);
            try (Store store = open(files, _ -> {})) {
                store.state().scrubber().await(1);
                assertThat(read).containsAll(segments.subList(4, SEGMENTS));
                assertThat(store.scrubStatus().found()).isZero();
                assertThat(store.put(new byte[] {1}, new byte[1])).isGreaterThan(SEGMENTS);
            }
            assertThat(files.openFiles()).isEmpty();
        }
    }

    @Test
    void spaceIsFreedWhileTheScrubIsInASegment() throws IOException {
        SimulatedFileSystem files = new SimulatedFileSystem(written);
        CompletableFuture<Boolean> reached = new CompletableFuture<>();
        CompletableFuture<Boolean> freed = new CompletableFuture<>();
        Ticker pausing = () -> {
            if (Thread.currentThread().getName().equals("varve-scrub") && !read.isEmpty() && reached.complete(true)) {
                var _ = freed.join();
            }
            return nanos.get();
        };
        try (Store store = Store.open(
                CheckedStore.DIRECTORY,
                OPTIONS,
                new Environment(files, pausing, InstantSource.system(), new Random(1)))) {
            store.put(new byte[] {1}, new byte[3 << 20], Durability.ACCEPTED); // The scrub pauses after each MiB.
            var large = store.state().log().activeSegment();
            Path path = CheckedStore.DIRECTORY.resolve(large.name().toString());
            store.state().log().seal(Set.of(large.id()));
            files.watch(call -> {
                if (call.thread().equals("varve-scrub") && call.path().equals(path)) {
                    read.add(path);
                }
            });
            long pass = store.state().scrubber().begin();
            try {
                var _ = reached.join();
                store.deleteRange(KeyRange.all());
                store.flush();
                store.state().awaitMerged();
                assertThat(files.disk().paths()).doesNotContain(segments.getFirst());
            } finally {
                freed.complete(true);
            }
            store.state().scrubber().await(pass);
            assertThat(store.scrubStatus().found()).isZero();
        }
    }
}
