package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.io.DeletedFiles;
import dev.varve.storage.io.FileSystem.Guard;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The test makes the steps itself, so it knows the order of all calls. */
class DeletedFilesTest {

    private static final int MIB = 1 << 20;
    private static final Path STORE = Path.of("/store");
    private static final Path FILE = STORE.resolve("file");
    private static final Path COPY = Path.of("/copy/file");
    private static final byte[] CONTENTS = new byte[4 * MIB + 1_000];

    static {
        new Random(1).nextBytes(CONTENTS);
    }

    private SimulatedFileSystem files = new SimulatedFileSystem();
    private DeletedFiles deleted = deletedFiles();
    private long roomBytes = 1L << 40;
    private boolean logIsIdle;
    private int wakes;

    private DeletedFiles deletedFiles() {
        return new DeletedFiles(files, () -> roomBytes, () -> logIsIdle, () -> wakes++);
    }

    @BeforeEach
    void newMachine() throws IOException {
        files = new SimulatedFileSystem();
        files.setCountsReferences(true);
        files.createDirectories(STORE);
        files.createDirectories(COPY.getParent());
        files.disk().replace(FILE, CONTENTS);
        deleted = deletedFiles();
    }

    private void createAndDelete(long sizeBytes) throws IOException {
        Path path = STORE.resolve("other");
        try (StoreFile file = files.create(path)) {
            file.preallocate(sizeBytes);
        }
        deleted.delete(path, STORE, Guard.NONE);
    }

    private void stepToEnd() {
        while (deleted.step() != DeletedFiles.NOTHING_LEFT) {
            assertThat(deleted.backlogBytes()).isEqualTo(files.namelessBytes());
        }
    }

    private void assertAllIsFree() {
        assertThat(files.openFiles()).isEmpty();
        assertThat(deleted.backlogBytes()).isZero();
    }

    private long truncations() {
        return files.calls(Set.of(CallKind.TRUNCATE));
    }

    private static boolean isWhole(StoreFile file) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate((int) file.size());
        file.read(bytes, 0);
        return Arrays.equals(bytes.array(), CONTENTS);
    }

    @Test
    void theNameGoesAtOnceAndTheSpaceInAlignedSteps() throws IOException {
        deleted.delete(FILE, STORE, Guard.NONE);
        assertThat(files.list(STORE)).isEmpty();
        assertThat(wakes).isOne();

        List<Long> sizes = new ArrayList<>();
        do {
            sizes.add(files.namelessBytes());
        } while (deleted.step() != DeletedFiles.NOTHING_LEFT);

        assertThat(sizes).containsExactly(4L * MIB + 1_000, 4L * MIB, 2L * MIB, 0L);
        assertThat(files.takeFreedBytesMax()).isEqualTo(2 * MIB);
        assertAllIsFree();
    }

    @Test
    void aSmallFileIsFreedAtOnce() throws IOException {
        createAndDelete(MIB);
        assertAllIsFree();
        assertThat(wakes).isZero();
    }

    @Test
    void aSystemThatCountsNoReferencesGetsOnlyTheDelete() throws IOException {
        files.setCountsReferences(false);
        List<CallKind> calls = new ArrayList<>();
        files.watch(call -> calls.add(call.kind()));

        deleted.delete(FILE, STORE, Guard.NONE);
        stepToEnd();

        assertThat(calls).containsExactly(CallKind.DELETE);
    }

    @Test
    void aMissingFileIsReportedAsByAPlainDelete() {
        assertThatThrownBy(() -> deleted.delete(STORE.resolve("missing"), STORE, Guard.NONE))
                .isInstanceOf(NoSuchFileException.class);
    }

    @Test
    void aFileWithAnotherNameKeepsEveryByteUntilThatNameGoes() throws IOException {
        assertThat(files.link(FILE, COPY)).isTrue();
        deleted.delete(FILE, STORE, Guard.NONE);
        assertAllIsFree();
        assertThat(Arrays.equals(files.disk().bytes(COPY), CONTENTS)).isTrue();

        deleted.delete(COPY, COPY.getParent(), Guard.NONE);
        stepToEnd();
        assertThat(files.takeFreedBytesMax()).isEqualTo(2 * MIB);
    }

    /** The other user comes before each call in turn, up to the one that deletes the name. */
    @ParameterizedTest
    @EnumSource(names = {"LINK", "OPEN_FOR_READ"})
    void aLinkOrReaderThatComesDuringTheDeleteKeepsEveryByte(CallKind other) throws IOException {
        for (CallKind before : List.of(CallKind.OPEN, CallKind.SIZE, CallKind.DELETE)) {
            newMachine();
            List<StoreFile> readers = new ArrayList<>();
            files.watch(call -> {
                if (call.kind() == before) {
                    files.watch(_ -> {});
                    try {
                        if (other == CallKind.LINK) {
                            assertThat(files.link(FILE, COPY)).isTrue();
                        } else {
                            readers.add(files.openForRead(FILE));
                        }
                    } catch (IOException e) {
                        throw new AssertionError(e);
                    }
                }
            });

            deleted.delete(FILE, STORE, Guard.NONE);
            stepToEnd();

            try (StoreFile kept = other == CallKind.LINK ? files.openForRead(COPY) : readers.getFirst()) {
                assertThat(isWhole(kept)).as("before %s", before).isTrue();
            }
            assertAllIsFree();
        }
    }

    @Test
    void eachStepChecksTheReferencesAgain() throws IOException {
        deleted.delete(FILE, STORE, Guard.NONE);
        deleted.step();
        files.setCountsReferences(false); // From now on the file does not confirm that it is the last reference.

        stepToEnd();

        assertThat(truncations()).isOne();
        assertAllIsFree();
    }

    @Test
    void aFullDiskGetsAllSpaceBackWhenTheDeleteReturns() throws IOException {
        deleted.delete(FILE, STORE, Guard.NONE);
        roomBytes = (1L << 30) - 1;
        createAndDelete(8 * MIB);
        assertAllIsFree();
    }

    @Test
    void aDiskThatFillsUpGetsAllSpaceBackAtTheNextStep() throws IOException {
        deleted.delete(FILE, STORE, Guard.NONE);
        createAndDelete(8 * MIB);
        roomBytes = 0;
        assertThat(deleted.step()).isEqualTo(DeletedFiles.NOTHING_LEFT);
        assertAllIsFree();
    }

    @Test
    void anIdleLogLetsEverythingBeFreedAtOnce() throws IOException {
        deleted.delete(FILE, STORE, Guard.NONE);
        logIsIdle = true;
        assertThat(deleted.step()).isEqualTo(DeletedFiles.NOTHING_LEFT);
        assertAllIsFree();
        createAndDelete(8 * MIB);
        assertAllIsFree();
    }

    @Test
    void aDeleteBesideAnIdleLogLeavesEarlierFilesToTheSteps() throws IOException {
        deleted.delete(FILE, STORE, Guard.NONE);
        logIsIdle = true;
        createAndDelete(8 * MIB);
        assertThat(files.namelessBytes()).isEqualTo(CONTENTS.length);
    }

    @Test
    void closingFreesEverythingAndLaterFilesAtOnce() throws IOException {
        deleted.delete(FILE, STORE, Guard.NONE);
        deleted.close();
        assertAllIsFree();
        createAndDelete(8 * MIB);
        assertAllIsFree();
    }

    @Test
    void closingDuringAStepFreesTheFileOnce() throws IOException {
        deleted.delete(FILE, STORE, Guard.NONE);
        files.watch(call -> {
            if (call.kind() == CallKind.TRUNCATE) {
                deleted.close();
            }
        });
        stepToEnd();
        assertAllIsFree();
    }

    @Test
    void theBacklogHasALimitOfFiles() throws IOException {
        for (int i = 0; i < DeletedFiles.FILES_MAX + 10; i++) {
            createAndDelete(2 * MIB);
        }
        assertThat(files.openFiles()).hasSize(DeletedFiles.FILES_MAX);
        stepToEnd();
        assertAllIsFree();
    }

    @Test
    void theBacklogTakesAtMostAnEighthOfTheFreeSpace() throws IOException {
        roomBytes = 1L << 30;
        for (int i = 0; i < 4; i++) {
            createAndDelete(64 * MIB);
        }
        assertThat(files.namelessBytes()).isEqualTo(128 * MIB);
    }

    @Test
    void thePausesShrinkAsTheBacklogGrows() throws IOException {
        createAndDelete(64 * MIB);
        assertThat(deleted.step()).isEqualTo(TimeUnit.MILLISECONDS.toNanos(20));
        createAndDelete(450 * MIB);
        assertThat(deleted.backlogBytes()).isEqualTo(512 * MIB);
        assertThat(deleted.step()).isEqualTo(TimeUnit.MILLISECONDS.toNanos(5));
    }

    private List<CallKind> callsWithoutFaults() throws IOException {
        List<CallKind> calls = new ArrayList<>();
        files.watch(call -> calls.add(call.kind()));
        deleted.delete(FILE, STORE, Guard.NONE);
        stepToEnd();
        assertThat(calls).contains(CallKind.REFERENCES, CallKind.SYNC_DIRECTORY, CallKind.TRUNCATE, CallKind.CLOSE);
        return calls;
    }

    @Test
    void aFailureOfAnyCallLeaksNothingAndOnlyAFailedDeleteIsReported() throws IOException {
        List<CallKind> calls = callsWithoutFaults();
        for (int nth = 1; nth <= calls.size(); nth++) {
            newMachine();
            CallKind failing = calls.get(nth - 1);
            files.faults().failOnce(_ -> true, nth, FaultPlan::inputOutputError);
            if (failing == CallKind.DELETE) {
                assertThatThrownBy(() -> deleted.delete(FILE, STORE, Guard.NONE))
                        .hasMessage("Input/output error");
                assertThat(Arrays.equals(files.disk().bytes(FILE), CONTENTS)).isTrue();
            } else {
                deleted.delete(FILE, STORE, Guard.NONE);
                assertThat(files.disk().paths()).isEmpty();
            }
            stepToEnd();

            assertAllIsFree();
            assertThat(truncations())
                    .as("truncations up to call %d, %s", nth, failing)
                    .isEqualTo(calls.subList(0, nth).stream()
                            .filter(kind -> kind == CallKind.TRUNCATE)
                            .count());
        }
    }

    @Test
    void aFailureOfAnyCallLeavesALinkedFileWhole() throws IOException {
        int calls = callsWithoutFaults().size();
        for (int nth = 1; nth <= calls; nth++) {
            newMachine();
            assertThat(files.link(FILE, COPY)).isTrue();
            files.faults().failOnce(call -> call.kind() != CallKind.DELETE, nth, FaultPlan::inputOutputError);
            deleted.delete(FILE, STORE, Guard.NONE);
            stepToEnd();
            assertThat(truncations()).isZero();
        }
    }

    @Test
    void afterAPowerCutAtAnyCallTheFileIsGoneOrWhole() throws IOException {
        int calls = callsWithoutFaults().size();
        for (int nth = 1; nth <= calls; nth++) {
            newMachine();
            files.faults().crashAt(_ -> true, nth, 0);
            assertThatThrownBy(() -> {
                        deleted.delete(FILE, STORE, Guard.NONE);
                        stepToEnd();
                    })
                    .isInstanceOf(SimulatedCrash.class);

            for (CrashMode mode : CrashMode.values()) {
                SimulatedDisk after = files.disk().afterPowerCut(new Random(nth), mode);
                assertThat(after.paths().isEmpty() || Arrays.equals(after.bytes(FILE), CONTENTS))
                        .as("call %d, %s", nth, mode)
                        .isTrue();
            }
        }
    }
}
