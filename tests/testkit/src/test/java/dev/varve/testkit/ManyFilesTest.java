package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.io.FileCache;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** A store with many more tables and segments than it may keep open. */
class ManyFilesTest {

    private static final int KEYS = 200;
    private static final int OPEN_MAX = 8;

    /** Lock, manifest and vote; the last and the spare segment; and what each thread is just opening or writing. */
    private static final int OTHER_FILES = 16;

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withCacheBytes(0)
            .withLogRetentionBytes(1)
            .withInlineValueBytes(0);

    private static final SimulatedFileSystem WRITTEN = new SimulatedFileSystem();

    private final SimulatedEnvironment machine =
            SimulatedEnvironment.on(new SimulatedFileSystem(WRITTEN.disk().copy()), 2);

    /** Each key gets a table and a segment of its own. */
    @BeforeAll
    static void write() throws IOException {
        try (Store store = open(SimulatedEnvironment.on(WRITTEN, 1))) {
            for (int i = 0; i < KEYS; i++) {
                store.put(key(i), value(i), Durability.ACCEPTED);
                store.state()
                        .log()
                        .seal(Set.of(store.state().log().activeSegment().id()));
                store.flush();
            }
        }
    }

    private static Store open(SimulatedEnvironment machine) {
        return Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment().with(new FileCache(OPEN_MAX)));
    }

    private static byte[] key(int i) {
        return "key %03d".formatted(i).getBytes(UTF_8);
    }

    private static byte[] value(int i) {
        return ("value " + i).repeat(200).getBytes(UTF_8);
    }

    private List<Path> paths(String suffix) {
        return machine.files().disk().paths().stream()
                .filter(path -> path.toString().endsWith(suffix))
                .sorted()
                .toList();
    }

    @Test
    void readsWritesMergesAndAScrubStayWithinTheLimit() {
        assertThat(paths(".log")).hasSizeGreaterThanOrEqualTo(KEYS);
        assertThat(paths(".table")).hasSizeGreaterThan(4 * OPEN_MAX);
        AtomicInteger most = new AtomicInteger();
        machine.files()
                .watch(_ -> most.accumulateAndGet(machine.files().openFiles().size(), Math::max));
        try (Store store = open(machine)) {
            assertThat(CheckedStore.contents(store, Order.DESCENDING)).hasSize(KEYS);
            assertThat(store.scrub().damages()).isEmpty();
            for (int i = 0; i < KEYS; i++) {
                if (i % 4 != 0) {
                    store.put(key(i), value(-i), Durability.ACCEPTED);
                }
            }
            store.flush();
            QuietStore.await(store);
            for (int i = 0; i < KEYS; i++) {
                assertThat(store.get(key(i))).isEqualTo(value(i % 4 == 0 ? i : -i));
            }
        }
        assertThat(most).hasValueBetween(OPEN_MAX, OPEN_MAX + OTHER_FILES);
        CheckedStore.checkLeftOvers(machine);
    }

    @Test
    void anOldSegmentIsReadOnlyAtItsFirstUse() throws IOException {
        Path oldest = segmentOf(0);
        AtomicInteger reads = new AtomicInteger();
        Set<CallKind> kinds = Set.of(CallKind.READ, CallKind.READ_RESIDENT);
        machine.files()
                .watch(call -> reads.addAndGet(
                        kinds.contains(call.kind()) && call.path().equals(oldest) ? 1 : 0));
        try (Store store = open(machine)) {
            assertThat(reads).hasValue(0);
            assertThat(store.get(key(0))).isEqualTo(value(0));
            assertThat(reads).hasPositiveValue();
        }
    }

    private Path segmentOf(int i) throws IOException {
        for (Path path : paths(".log")) {
            if (new String(machine.files().disk().bytes(path), UTF_8).contains(new String(key(i), UTF_8))) {
                return path;
            }
        }
        throw new AssertionError("no segment has key " + i);
    }

    @Test
    void anOldSegmentThatIsMissingOrHasAWrongHeaderIsDamage() throws IOException {
        Path missing = segmentOf(0);
        Path wrong = segmentOf(1);
        machine.files().disk().flipBit(wrong, 100);
        machine.files().delete(missing);
        try (Store store = open(machine)) {
            assertThatThrownBy(() -> store.get(key(0))).hasMessageContaining("the file is missing");
            assertThatThrownBy(() -> store.get(key(1))).hasMessageContaining(String.valueOf(wrong.getFileName()));
            assertThat(store.get(key(2))).isEqualTo(value(2));
            assertThat(store.scrubStatus().damages()).hasSize(2);
        }
    }

    @Test
    void aFileThatCannotBeReopenedIsNoDamage() {
        try (Store store = open(machine)) {
            for (String suffix : List.of(".log", ".table")) {
                assertThat(store.scrub().damages()).isEmpty();
                assertThat(CheckedStore.contents(store, Order.ASCENDING)).hasSize(KEYS);
                Predicate<IoCall> opens =
                        call -> (call.kind() == CallKind.OPEN || call.kind() == CallKind.OPEN_FOR_READ)
                                && call.path().toString().endsWith(suffix);
                machine.files().faults().failFrom(opens, 1, () -> new IOException("Too many open files"));
                assertThatThrownBy(() -> CheckedStore.contents(store, Order.ASCENDING))
                        .isInstanceOf(StoreException.class)
                        .hasMessageContaining("Too many open files");
                assertThat(store.scrub().found()).isZero();
                machine.files().faults().heal();
            }
            assertThat(store.get(key(0))).isEqualTo(value(0));
        }
    }

    @Test
    void aReaderReopensFilesThatTheStoreHasDropped() throws IOException {
        try (Store store = open(machine)) {
            try (StateMachine.Moment before = store.state().moment()) {
                store.deleteRange(KeyRange.all());
                store.flush();
                store.state().awaitMerged();
                assertThat(store.state().manifestState().tables()).hasSizeLessThan(2);
                assertThat(store.state().manifestState().segments()).hasSizeLessThan(5);
                for (int i = 0; i < KEYS; i++) {
                    IndexEntry entry = before.read(Frames.USER, key(i), false, _ -> true);
                    assertThat(Objects.requireNonNull(entry).value()).isEqualTo(value(i));
                }
            }
            QuietStore.await(store);
            assertThat(paths(".log")).hasSizeLessThan(5);
        }
    }
}
