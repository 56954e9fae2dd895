package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreListener;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.files.ShippedState;
import dev.varve.storage.files.ShippedState.ShippedFile;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Holds of the store of a single node. */
@Timeout(120)
class HeldFilesTest {

    private static final Path DATA = CheckedStore.DIRECTORY;
    private static final Path HELD = DATA.resolve("held");

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedFileSystem files = machine.files();

    private Store open() {
        return Store.open(DATA, Scenario.OPTIONS.withLogRetentionBytes(0), machine.environment());
    }

    private static void overwrite(Store store, int keys) {
        for (int i = 0; i < keys; i++) {
            store.put(("key" + i).getBytes(UTF_8), new byte[3_000], Durability.ACCEPTED);
        }
    }

    /** Reads and verifies all files of a hold. */
    private Map<FileName, byte[]> bytesOf(HeldFiles hold, String name) throws IOException {
        Map<FileName, byte[]> bytes = new HashMap<>();
        for (ShippedFile file : hold.contents().files()) {
            byte[] all = hold.read(file.name(), 0, Integer.MAX_VALUE);
            assertThat(all).as("%s", file).hasSize((int) file.sizeBytes());
            ShippedState.verify(files, HELD.resolve(name), hold.contents().state(), file.name());
            bytes.put(file.name(), all);
        }
        return bytes;
    }

    private static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call() && !Thread.currentThread().isInterrupted()) {
            LockSupport.parkNanos(1_000_000);
        }
    }

    private boolean droppedKinds(HeldFiles hold) throws IOException {
        List<String> names = files.list(DATA);
        return hold.contents().files().stream()
                .filter(file -> !names.contains(file.name().toString()))
                .map(file -> file.name().kind())
                .toList()
                .containsAll(Set.of(FileKind.LOG, FileKind.TABLE));
    }

    @Test
    void twoHoldsSurviveMergesAndCollection() throws Exception {
        try (Store store = open()) {
            overwrite(store, 200);
            HeldFiles first = store.state().hold("first", true);
            overwrite(store, 100);
            HeldFiles second = store.state().hold("second", true);
            assertThat(first.contents().state().madeCheckpoint().revision()).isEqualTo(200);
            assertThat(second.contents().state().madeCheckpoint().revision()).isEqualTo(300);
            Map<FileName, byte[]> ofFirst = bytesOf(first, "first");
            Map<FileName, byte[]> ofSecond = bytesOf(second, "second");

            for (int i = 0; i < 100 && !(droppedKinds(first) && droppedKinds(second)); i++) {
                overwrite(store, 200);
                store.compact();
            }

            assertThat(droppedKinds(first) && droppedKinds(second)).isTrue();
            assertThat(bytesOf(first, "first")).containsExactlyInAnyOrderEntriesOf(ofFirst);
            first.close();
            assertThat(files.list(HELD)).containsExactly("second");
            assertThat(bytesOf(second, "second")).containsExactlyInAnyOrderEntriesOf(ofSecond);
        }
        assertThat(files.list(HELD)).isEmpty();
        CheckedStore.checkOpenFiles(machine);
    }

    @Test
    void aDiskThatFillsTakesTheFilesThatWereSentBeforeItEndsTheHold() throws Exception {
        try (Store store = open()) {
            overwrite(store, 2_000);
            HeldFiles hold = store.state().hold("backup", true);
            List<ShippedFile> held = hold.contents().files();
            for (ShippedFile file : held) {
                var _ = hold.read(file.name(), 0, Integer.MAX_VALUE);
            }
            store.deleteRange(KeyRange.all());
            for (int i = 0; i < 3; i++) {
                overwrite(store, 1);
                store.compact();
            }

            // The disk lacks 1 MiB, and the hold keeps about 5 MiB of deleted files.
            long used = SimulatedFileSystem.UNBOUNDED - files.usableBytes(DATA);
            for (long capacity = used + (256 << 20); ; capacity -= 1 << 20) {
                files.setCapacityBytes(capacity);
                if (store.state().logRoom() < 128 << 20
                        || files.list(HELD.resolve("backup")).size() < held.size()) {
                    break;
                }
            }
            await(() -> hold.hasEnded() || files.list(HELD.resolve("backup")).size() == 1);

            assertThat(hold.read(held.getLast().name(), 0, 10)).hasSize(10);
            assertThatThrownBy(() -> hold.read(held.getFirst().name(), 0, 10))
                    .isInstanceOf(HeldFiles.EndedException.class)
                    .hasMessageContaining("was already sent");
        }
    }

    private static WriteBatch largerThanAMemtable() {
        WriteBatch batch = new WriteBatch();
        for (int i = 0; i < 600; i++) {
            batch.put(("key" + i).getBytes(UTF_8), new byte[i % 50 == 0 ? 200 : 90]);
        }
        return batch;
    }

    @Test
    void anEntryThatFillsAMemtableDuringTheFlushOfAHoldIsHeldWholeOrNotAtAll() throws Exception {
        try (Store store = open()) {
            overwrite(store, 1);
            AtomicBoolean written = new AtomicBoolean();
            store.addListener(new StoreListener() {
                @Override
                public void flushed(long nanos, long entries, long bytes) {
                    if (!written.getAndSet(true)) {
                        store.write(largerThanAMemtable(), Durability.ACCEPTED);
                    }
                }
            });

            ManifestState held = store.state().hold("backup", true).contents().state();

            assertThat(held.tables())
                    .map(TableInfo::maxRevision)
                    .allMatch(last -> last <= held.madeCheckpoint().revision());
            await(() -> store.revision() == 2);
        }
    }

    @Test
    void aFreshHoldNeverHasHalfAnEntryOrAnIncompleteSegment() throws Exception {
        AtomicBoolean done = new AtomicBoolean();
        try (Store store = open();
                ExecutorService threads = Executors.newCachedThreadPool()) {
            List<Future<?>> writers = new ArrayList<>();
            for (int writer = 0; writer < 3; writer++) {
                Durability durability = writer == 0 ? Durability.MAJORITY : Durability.ACCEPTED;
                writers.add(threads.submit(() -> {
                    for (int round = 0; round < 400 && !done.get(); round++) {
                        store.write(largerThanAMemtable(), durability);
                    }
                }));
            }
            try {
                for (int i = 0; i < 20; i++) {
                    long before = store.revision();
                    try (HeldFiles hold = store.state().hold("backup", true)) {
                        ManifestState state = hold.contents().state();
                        long revision = state.madeCheckpoint().revision();
                        assertThat(revision).isGreaterThanOrEqualTo(before);
                        assertThat(state.tables()).map(TableInfo::maxRevision).allMatch(last -> last <= revision);
                        bytesOf(hold, "backup");
                    }
                }
            } finally {
                done.set(true);
            }
            for (Future<?> writer : writers) {
                writer.get();
            }
        }
    }

    @Test
    void aWriteThatASealHasWrittenHasAnUnknownOutcomeIfTheFsyncFails() throws Exception {
        try (Store store = open()) {
            overwrite(store, 3);
            CompletableFuture<CompletableFuture<Long>> pending = new CompletableFuture<>();
            // The callback runs within a commit, so the second write stays pending until the seal takes it.
            CompletableFuture<Throwable> sealed = new CompletableFuture<>();
            store.submit(new WriteBatch().delete(new byte[1]), Durability.MAJORITY, (revision, failure) -> {
                pending.complete(store.writeAsync(new WriteBatch().delete(new byte[2]), Durability.MAJORITY));
                FileName active = store.state().log().activeSegment().name();
                files.faults()
                        .failOnce(
                                FaultPlan.kinds(Set.of(CallKind.SYNC), active.toString()),
                                1,
                                FaultPlan::inputOutputError);
                try {
                    store.state().log().seal(Set.of(active.id()));
                    sealed.complete(null);
                } catch (IOException e) {
                    sealed.complete(e);
                }
            });

            assertThat(sealed.get()).isNotNull();
            assertThatThrownBy(() -> pending.get().join())
                    .cause()
                    .isInstanceOfSatisfying(
                            StoreException.class,
                            e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.OUTCOME_UNKNOWN));
        }
    }

    @Test
    void aFileKeepsItsModificationTimeFromHoldToHoldAlsoWithoutHardLinks() throws Exception {
        try (Store store = open()) {
            overwrite(store, 10);
            HeldFiles linked = store.state().hold("linked", true);
            machine.clock().advance(Duration.ofSeconds(2));
            files.setLinksAllowed(false);
            HeldFiles copied = store.state().hold("copied", true);

            FileName segment = linked.contents().files().getFirst().name();
            assertThat(copied.modifiedMicros(segment))
                    .isPositive()
                    .isEqualTo(linked.modifiedMicros(segment))
                    .isLessThan(files.modifiedMicros(HELD.resolve("copied/" + segment)));
            assertThat(bytesOf(copied, "copied").get(segment))
                    .isEqualTo(bytesOf(linked, "linked").get(segment));
            assertThatThrownBy(() -> linked.read(new FileName(FileKind.VOTE, 0), 0, 1))
                    .isInstanceOf(NoSuchFileException.class);
        }
    }

    @Test
    void theHoldOfABackupEndsAfterFiveMinutesWithoutUse() throws Exception {
        try (Store store = open()) {
            overwrite(store, 10);
            HeldFiles unused = store.state().hold("unused", true);
            HeldFiles used = store.state().hold("used", true);
            HeldFiles transfer = store.state().hold("transfer", false);
            machine.clock().advance(Duration.ofMinutes(4));
            bytesOf(used, "used");
            machine.clock().advance(Duration.ofMinutes(1));

            await(() -> !files.exists(HELD.resolve("unused")));

            assertThatThrownBy(unused::use).hasMessageContaining("five minutes");
            assertThat(used.hasEnded()).isFalse();
            assertThat(transfer.hasEnded()).isFalse();
        }
    }

    @Test
    void aDiskThatFillsUpEndsTheHoldOfABackupAndRefusesAnother() throws Exception {
        try (Store store = open()) {
            overwrite(store, 10);
            HeldFiles hold = store.state().hold("backup", true);
            files.setCapacityBytes(100 << 20);

            await(hold::hasEnded);

            assertThatThrownBy(() -> bytesOf(hold, "backup"))
                    .isInstanceOf(HeldFiles.EndedException.class)
                    .hasMessageContaining("less than 128 MiB");
            assertThatThrownBy(() -> store.state().hold("backup", true)).isInstanceOf(IoErrors.DiskFullException.class);
            store.state().hold("transfer", false).close();
        }
    }

    @Test
    void aHoldThatFailsAtAnyCallLeavesNoLinksAndAWorkingStore() throws Exception {
        try (Store store = open()) {
            overwrite(store, 100);
            store.state().hold("backup", true).close();
            Thread caller = Thread.currentThread();
            Set<CallKind> tolerated = Set.of(CallKind.USABLE_BYTES, CallKind.READ); // A table may be damaged.
            int failed = 0;
            for (int nth = 0; nth == failed; nth++) {
                files.faults()
                        .failOnce(
                                call -> Thread.currentThread().equals(caller) && !tolerated.contains(call.kind()),
                                nth + 1,
                                FaultPlan::inputOutputError);
                HeldFiles hold = null;
                try {
                    hold = store.state().hold("backup", true);
                } catch (IOException e) {
                    failed++;
                }
                files.faults().heal();
                if (hold != null) {
                    hold.close();
                }
                assertThat(files.list(HELD)).isEmpty();
            }
            assertThat(failed).isGreaterThan(10);
            overwrite(store, 1);
        }
        CheckedStore.checkOpenFiles(machine);
    }
}
