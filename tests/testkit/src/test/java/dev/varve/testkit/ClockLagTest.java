package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.ClockLag;
import dev.varve.storage.files.ClockFile;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A start lets cluster time jump only by the time in which the store was closed. */
@Timeout(120)
class ClockLagTest {

    private static final Path DATA = CheckedStore.DIRECTORY;
    private static final Path FILE = DATA.resolve(FileName.CLOCK);
    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final StoreOptions SMALL = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withCacheBytes(64 << 10);

    private static final Predicate<IoCall> ON_THE_FILE =
            call -> String.valueOf(call.path().getFileName()).startsWith(FileName.CLOCK);

    private SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedClock clock = machine.clock();

    @BeforeEach
    void createAStoreWhoseTimeJumps() {
        try (Store store = open()) {
            CompletableFuture<@Nullable StoreException> done = new CompletableFuture<>();
            store.writer()
                    .prepare(
                            new WriteBatch(),
                            ClusterLevel.row(ClusterLevel.USERS),
                            Durability.MAJORITY,
                            (_, failure) -> done.complete(failure))
                    .submit();
            assertThat(done.join()).isNull();
        }
    }

    private Store open() {
        return Store.open(DATA, SMALL, machine.environment());
    }

    private static long micros(Store store) {
        return store.state().log().clock().micros();
    }

    /** Rounds to minutes, since the simulated clock advances whenever a thread reads it. */
    private static Duration minutes(long micros) {
        return ofMinutes(Math.round(Duration.of(micros, ChronoUnit.MICROS).toSeconds() / 60.0));
    }

    private Duration savedLag() throws IOException {
        return minutes(ClockFile.read(machine.files(), DATA));
    }

    /** Sets the wall clock forward while the store is open, writes, and returns the time of that write. */
    private long runWithStep(Duration step) {
        try (Store store = open()) {
            clock.setForward(step);
            store.put(KEY, KEY);
            return micros(store);
        }
    }

    private Duration jumpSince(long micros) {
        try (Store store = open()) {
            return minutes(micros(store) - micros);
        }
    }

    /** Cluster time never jumps beyond the wall clock, so a clock that was set back hides some time. */
    @ParameterizedTest
    @CsvSource({"8, 0, 0", "8, 3, 3", "2, 1, 1", "0, 3, 3", "-2, 0, 0", "-2, 1, 0", "-2, 3, 1"})
    void aStartJumpsByTheHoursSinceTheStop(int step, int off, int jump) {
        long stopped = runWithStep(ofHours(step));
        clock.advance(ofHours(off));
        assertThat(jumpSince(stopped)).isEqualTo(ofHours(jump));
    }

    @Test
    void stepsAddUpOverRestartsAndAStepBackUndoesThem() throws IOException {
        runWithStep(ofHours(8));
        runWithStep(Duration.ZERO);
        long stopped = runWithStep(ofHours(2));
        assertThat(savedLag()).isEqualTo(ofHours(10));
        assertThat(jumpSince(stopped)).isZero();

        stopped = runWithStep(ofHours(-10));
        clock.advance(ofHours(1));
        assertThat(jumpSince(stopped)).isEqualTo(ofHours(1));
        assertThat(savedLag()).isZero();
    }

    @Test
    void aCopyHasTheLagAlsoAfterAnUnfinishedCopy() throws IOException {
        Path copy = Path.of("/copy");
        machine.files().createDirectories(Path.of("/copy.tmp"));
        ClockFile.write(machine.files(), Path.of("/copy.tmp"), 5_000_000);
        long copied;
        try (Store store = open()) {
            clock.setForward(ofHours(8));
            store.put(KEY, KEY);
            copied = micros(store);
            store.checkpoint(copy);
        }
        clock.advance(ofHours(1));
        try (Store store = Store.open(copy, SMALL, machine.environment())) {
            assertThat(minutes(micros(store) - copied)).isEqualTo(ofHours(1));
        }
    }

    @Test
    void aClockThatIsCorrectedBetweenTwoRunsExpiresNothingEarly() {
        long stopped = runWithStep(ofHours(-2));
        clock.setForward(ofHours(2));
        assertThat(jumpSince(stopped)).isZero();
    }

    @Test
    void aClockThatIsYearsAheadIsNoLag() throws IOException {
        runWithStep(ofHours(8));
        long stopped = runWithStep(ofDays(5 * 365));
        assertThat(savedLag()).isEqualTo(ofHours(8));

        clock.setForward(ofDays(-5 * 365 + 1));
        assertThat(jumpSince(stopped)).isEqualTo(ofDays(1));
    }

    @Test
    void theLagOutlastsAPowerCutAndIsWrittenOnce() throws IOException {
        AtomicInteger renames = new AtomicInteger();
        CompletableFuture<SimulatedFileSystem> cut = new CompletableFuture<>();
        long stopped;
        try (Store store = open()) {
            machine.files().watch(call -> {
                if (call.kind() == CallKind.RENAME && ON_THE_FILE.test(call)) {
                    renames.incrementAndGet();
                }
            });
            clock.setForward(ofHours(8));
            store.put(KEY, KEY);
            stopped = micros(store);
            Eventually.until("the lag is durable", () -> {
                SimulatedFileSystem left = afterPowerCut(CrashMode.FORGET_UNSYNCED);
                return left.exists(FILE) && cut.complete(left);
            });
            clock.setForward(ofMillis(900));
        }
        assertThat(renames).hasValue(1);
        machine = machine.with(cut.join());
        assertThat(jumpSince(stopped)).isZero();
    }

    private SimulatedFileSystem afterPowerCut(CrashMode mode) {
        return new SimulatedFileSystem(machine.files().disk().afterPowerCut(new Random(1), mode));
    }

    @Test
    void clocksThatAgreeCauseNoCallOnTheFile() {
        AtomicInteger calls = new AtomicInteger();
        machine.files().watch(call -> calls.addAndGet(ON_THE_FILE.test(call) ? 1 : 0));
        clock.advance(ofDays(1));
        try (Store store = open()) {
            clock.advance(ofDays(1));
            clock.sleep(ofDays(1));
            clock.setForward(ofMillis(900));
            store.put(KEY, KEY);
        }
        runWithStep(ofHours(-2));
        assertThat(calls).hasValue(0);
    }

    @ParameterizedTest
    @CsvSource({"900, 0", "-90, 0", "-300, -300", "3600000, 3600000"})
    void theOffsetOfDeadlinesIgnoresSmallDifferencesAndSurvivesARestart(long stepMillis, long offsetMillis) {
        try (Store store = open()) {
            store.put(KEY, KEY);
            clock.setForward(ofMillis(stepMillis));
            assertThat(Math.round(offsetMicros(store) / 1000.0)).isEqualTo(offsetMillis);
        }
        try (Store store = open()) {
            assertThat(Math.round(offsetMicros(store) / 1000.0)).isEqualTo(offsetMillis);
        }
    }

    @Test
    void aSlowStartLeavesClusterTimeNoLag() {
        machine = SimulatedEnvironment.create(2);
        Thread starter = Thread.currentThread();
        Predicate<IoCall> takesTime = _ -> {
            if (Thread.currentThread().equals(starter)) {
                machine.clock().advance(ofMillis(10));
            }
            return false;
        };
        machine.files().faults().failOnce(takesTime, 1, FaultPlan::inputOutputError);
        for (String start : List.of("new", "existing")) {
            try (Store store = open()) {
                store.writer().raiseLevel();
                store.put(KEY, KEY);
                assertThat(store.state().environment().wallMicros() - micros(store))
                        .as(start)
                        .isBetween(-1000L, 1000L);
            }
        }
    }

    private static long offsetMicros(Store store) {
        return store.state()
                .clockLag()
                .offsetMicros(micros(store), store.state().environment().wallMicros());
    }

    @Test
    void aSlowAnswerOfTheLeaderIsIgnored() {
        try (Store store = open()) {
            ClockLag lag = store.state().clockLag();
            long then = micros(store);
            long asked = clock.elapsedNanos();
            clock.advance(ofHours(1));

            lag.observe(then, asked);
            assertThat(minutes(lag.targetMicros() - then)).isEqualTo(ofHours(1));

            lag.observe(then, clock.elapsedNanos());
            assertThat(minutes(lag.targetMicros() - then)).isZero();
        }
    }

    @Test
    void aFailedWriteIsRepeatedAndFailsNoRequest() throws IOException {
        AtomicInteger attempts = new AtomicInteger();
        long stopped;
        try (Store store = open()) {
            machine.files().faults().failOnce(ON_THE_FILE.and(call -> call.kind() == CallKind.SYNC), 1, () -> {
                attempts.incrementAndGet();
                return FaultPlan.inputOutputError();
            });
            clock.setForward(ofHours(8));
            Eventually.until("the first attempt has failed", () -> attempts.get() > 0);
            store.put(KEY, KEY);

            Eventually.until("the file is written", () -> {
                clock.advance(ofSeconds(1));
                return machine.files().exists(FILE);
            });
            store.put(KEY, KEY);
            stopped = micros(store);
        }
        assertThat(savedLag()).isEqualTo(ofHours(8));
        assertThat(jumpSince(stopped)).isZero();
    }

    @Test
    void aFullDiskDoesNotFailTheClose() throws IOException {
        machine.files().faults().failFrom(ON_THE_FILE, 1, FaultPlan::diskFull);
        runWithStep(ofHours(8));
        machine.files().faults().heal();
        try (Store store = open()) {
            assertThat(store.get(KEY)).isEqualTo(KEY);
        }
    }

    @Test
    void aFailureOfEachCallLeavesTheOldOrTheNewLagAlsoAfterAPowerCut() throws IOException {
        for (long old : List.of(0L, 5_000_000L)) {
            boolean failed = true;
            for (int nth = 1; failed; nth++) {
                SimulatedFileSystem files = new SimulatedFileSystem();
                files.createDirectories(DATA);
                ClockFile.write(files, DATA, old);
                files.faults().failFrom(FaultPlan.kinds(EnumSet.allOf(CallKind.class)), nth, FaultPlan::diskFull);
                try {
                    ClockFile.write(files, DATA, 7_000_000);
                    failed = false;
                    assertThat(nth).isGreaterThan(4);
                } catch (IOException e) {
                    assertThat(files.openFiles()).isEmpty();
                }
                for (CrashMode mode : CrashMode.values()) {
                    SimulatedFileSystem left =
                            new SimulatedFileSystem(files.disk().afterPowerCut(new Random(nth), mode));
                    assertThat(ClockFile.read(left, DATA)).isIn(failed ? old : 7_000_000L, 7_000_000L);
                    ClockFile.write(left, DATA, 9_000_000);
                    assertThat(ClockFile.read(left, DATA)).isEqualTo(9_000_000);
                    assertThat(left.list(DATA)).containsExactly(FileName.CLOCK);
                }
            }
        }
    }

    @Test
    void theBytesAreThoseOfTheFormatAndEachOneIsChecked() throws IOException {
        ClockFile.write(machine.files(), DATA, 0x0102030405L);
        try (StoreFile file = machine.files().open(FILE)) {
            ByteBuffer bytes = ByteBuffer.allocate((int) file.size());
            file.read(bytes, 0);
            assertThat(HexFormat.of().formatHex(bytes.array()))
                    .isEqualTo("56434c4b" + "01000000" + "0504030201000000" + "10173a1c");
            for (int at = 0; at < bytes.capacity(); at++) {
                file.write(ByteBuffer.wrap(new byte[] {(byte) (bytes.get(at) ^ 1)}), at);
                assertThatThrownBy(this::savedLag).isInstanceOf(CorruptionException.class);
                file.write(bytes.slice(at, 1), at);
            }
            for (int size = bytes.capacity() - 1; size >= 0; size--) {
                file.truncate(size);
                assertThatThrownBy(this::savedLag).isInstanceOf(CorruptionException.class);
            }
        }
    }

    @Test
    void aDamagedFileExpiresNothingAndIsRewritten() throws IOException {
        long stopped = runWithStep(ofHours(8));
        try (StoreFile file = machine.files().open(FILE)) {
            file.write(ByteBuffer.wrap(new byte[] {1, 2, 3}), 9);
        }
        assertThat(jumpSince(stopped)).isZero();
        assertThat(savedLag()).isEqualTo(ofHours(8));
    }

    @Test
    void theFileOfAnEarlierStoreDoesNotKeepANewOneFromBeingCreated() throws IOException {
        Path other = Path.of("/other");
        machine.files().createDirectories(other);
        ClockFile.write(machine.files(), other, 5_000_000);
        machine.files()
                .create(other.resolve(FileName.CLOCK + FileName.TEMPORARY_SUFFIX))
                .close();
        try (Store store = Store.open(other, SMALL, machine.environment())) {
            assertThat(store.put(KEY, KEY)).isPositive();
        }
    }
}
