package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Changes;
import dev.varve.storage.CompactedException;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.versions.RevisionGaps;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A store gives no revision of a lost write to another one, and tells a reader that has seen such a write. */
@Timeout(120)
class LostWritesTest {

    private static final StoreOptions OPTIONS = Scenario.OPTIONS.withLogRetentionBytes(64 << 20);
    private static final byte[] KEY = "price".getBytes(UTF_8);

    private SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private Store open() {
        return open(OPTIONS);
    }

    private Store open(StoreOptions options) {
        machine.clock().advance(Duration.ofSeconds(1));
        return Store.openPlain(CheckedStore.DIRECTORY, options, machine.environment());
    }

    /** Opens the store, writes some times, closes it, and returns the revisions. */
    private List<Long> session(int writes) {
        try (Store store = open()) {
            return IntStream.range(0, writes).mapToObj(_ -> store.put(KEY, KEY)).toList();
        }
    }

    private SimulatedFileSystem copy() {
        return new SimulatedFileSystem(machine.files().disk().copy());
    }

    private static List<Long> changes(Store store, long after) {
        List<Long> revisions = new ArrayList<>();
        try (Changes changes = store.changes(after)) {
            while (changes.next()) {
                revisions.add(changes.position());
            }
        }
        return revisions;
    }

    private static void assertLost(Store store, List<Long> revisions) {
        assertThat(revisions)
                .isNotEmpty()
                .allSatisfy(lost -> assertThatThrownBy(() -> store.changes(lost))
                        .isInstanceOfSatisfying(
                                CompactedException.class,
                                e -> store.changes(e.oldest()).close())
                        .hasMessageContaining("lost"));
    }

    @Test
    void aCopyThatIsPutBackRepeatsNoRevisionAndRefusesThoseOfTheLostTime() {
        for (int before : List.of(0, 3)) {
            machine = SimulatedEnvironment.create(before);
            List<Long> kept = session(before);
            SimulatedFileSystem copy = copy();
            List<Long> lost = new ArrayList<>(session(3));
            lost.addAll(session(3));

            machine = machine.with(copy);
            try (Store store = open()) {
                assertLost(store, lost);
                long next = store.put(KEY, KEY);
                assertThat(next).isGreaterThan(lost.getLast());
                assertLost(store, lost);
                assertThat(changes(store, kept.isEmpty() ? 0 : kept.getLast())).containsExactly(next);
                store.flush();
            }
            try (Store store = open()) {
                assertThat(store.stats().replayedRecords()).isZero();
                assertLost(store, lost);
            }
        }
    }

    @Test
    void aNewerCopyRefusesTheRevisionsOfAnOlderOneThatRanMeanwhile() {
        session(1);
        SimulatedFileSystem older = copy();
        try (Store store = open()) {
            machine.clock().advance(Duration.ofHours(1));
            store.put(KEY, KEY);
        }
        SimulatedFileSystem newer = copy();
        machine = machine.with(older);
        List<Long> lost = session(3);

        machine = machine.with(newer);
        try (Store store = open()) {
            assertThat(store.put(KEY, KEY)).isGreaterThan(lost.getLast());
            assertLost(store, lost);
        }
    }

    @Test
    void aClockThatIsWrongAtEachStartDoesNotBringRevisionsBack() {
        for (String wrong : List.of("1970-01-02T00:00:00Z", "2200-01-01T00:00:00Z")) {
            machine = SimulatedEnvironment.create(1);
            session(1);
            List<SimulatedFileSystem> copies = List.of(copy(), copy());
            machine = new SimulatedEnvironment(copies.getFirst(), new SimulatedClock(Instant.parse(wrong)), 2);
            List<Long> lost = session(20);

            machine = new SimulatedEnvironment(copies.getLast(), new SimulatedClock(Instant.parse(wrong)), 3);
            assertThat(session(20)).doesNotContainAnyElementsOf(lost).allMatch(revision -> revision < 1L << 40);
            try (Store store = open()) {
                assertLost(store, lost);
            }
        }
    }

    @Test
    void aPowerCutAtEachCallLosesNoWriteInSilence() {
        List<Long> kept = session(2);
        SimulatedEnvironment before = machine;
        int losses = 0;
        boolean crashed = true;
        for (int nth = 1; crashed; nth++) {
            machine = before.with(new SimulatedFileSystem(before.files().disk().copy()));
            SimulatedFileSystem files = machine.files();
            List<Long> seen = new ArrayList<>(kept);
            files.faults().crashAt(FaultPlan.kinds(CallKind.CHANGES), nth, 0.5);
            try (Store store = open()) {
                for (int i = 0; i < 4; i++) {
                    seen.add(store.put(KEY, KEY, i == 2 ? Durability.MAJORITY : Durability.ACCEPTED));
                }
            } catch (StoreException | SimulatedCrash _) {
                // The power is cut.
            }
            crashed = files.faults().crashed();

            machine = machine.with(files.afterPowerCut(new Random(nth), CrashMode.FORGET_UNSYNCED));
            try (Store store = open()) {
                long last = store.revision();
                long next = store.put(KEY, KEY);
                assertThat(next).isGreaterThan(seen.getLast());
                for (long revision : seen) {
                    if (revision > last) {
                        losses++;
                        assertLost(store, List.of(revision));
                    } else {
                        assertThat(changes(store, revision)).endsWith(next);
                    }
                }
            }
        }
        assertThat(losses).isPositive();
    }

    @Test
    void aReaderResumesAcrossRestartsAndAnOpeningWithoutAWriteSkipsNothing() {
        List<Long> all = new ArrayList<>(session(2));
        assertThat(all).containsExactly(1L, 2L);
        all.addAll(session(2));
        session(0);
        try (Store store = open()) {
            assertThat(store.revision()).isEqualTo(all.getLast());
            List<CompletableFuture<Long>> atOnce = IntStream.range(0, 50)
                    .mapToObj(_ -> store.writeAsync(new WriteBatch().put(KEY, KEY), Durability.MAJORITY))
                    .toList();
            atOnce.forEach(write -> all.add(write.join()));
            assertThat(all.getLast()).isEqualTo(atOnce.getFirst().join() + 49);
            for (int i = 0; i < all.size(); i++) {
                assertThat(changes(store, all.get(i))).isEqualTo(all.subList(i + 1, all.size()));
            }
            assertThat(store.state().gaps().count(1, all.getLast())).isEqualTo(all.size());
        }
    }

    @Test
    void aCheckpointKeepsTheGapsAndRefusesTheLaterRevisionsOfItsSource() {
        Path target = Path.of("/checkpoint");
        session(1);
        long later;
        try (Store store = open()) {
            store.put(KEY, KEY);
            store.checkpoint(target);
            later = store.put(KEY, KEY);
        }
        machine.clock().advance(Duration.ofSeconds(1));
        try (Store copy = Store.openPlain(target, OPTIONS, machine.environment())) {
            copy.put(KEY, KEY);
            assertLost(copy, List.of(later));
            assertThat(copy.state().gaps().around(2)).isNotNull();
        }
    }

    @Test
    void belowItsLevelAStoreCountsOn() {
        StoreOptions old = OPTIONS.withMaxLevel(ClusterLevel.BASE);
        for (long revision = 1; revision <= 2; revision++) {
            try (Store store = open(old)) {
                assertThat(store.put(KEY, KEY)).isEqualTo(revision);
                assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.BASE);
            }
        }
        assertThat(session(1).getFirst()).isGreaterThan(1_000_000);
    }

    @Test
    void beyondTheLimitTheOldestGapsBecomeOne() {
        long first;
        try (Store store = open()) {
            first = store.put(KEY, KEY);
            RevisionGaps gaps = store.state().gaps();
            for (int i = 0; i < RevisionGaps.GAPS_MAX + 2; i++) {
                RevisionGap gap = new RevisionGap(store.revision(), store.revision() + 9, RevisionGap.RESTART);
                FrameEncoder frames = new FrameEncoder(0).add(FrameKind.PUT, true, Frames.USER, KEY, KEY);
                CompletableFuture<Long> done = new CompletableFuture<>();
                store.writer()
                        .prepare(
                                new WriteBatch(),
                                frames,
                                gaps.record(gap, null, frames, false),
                                Durability.ACCEPTED,
                                (revision, _) -> done.complete(revision))
                        .submit();
                assertThat(done.join()).isEqualTo(gap.end() + 1);
            }
        }
        try (Store store = open()) {
            assertThat(store.state().gaps().around(first + 1))
                    .isEqualTo(new RevisionGap(first, first + 29, RevisionGap.RESTART));
            assertLost(store, List.of(first + 10, first + 20, store.revision() - 2));
            assertThat(changes(store, first + 30)).hasSize(RevisionGaps.GAPS_MAX - 1);
        }
    }

    @Test
    void theRowOfAGapKeepsItsBytes() {
        RevisionGap gap = new RevisionGap(0x0102, 0x0304, RevisionGap.recovery(0x7000, 5, 6));
        FrameEncoder frames = new FrameEncoder(0);
        gap.addTo(frames, true);

        assertThat(HexFormat.of().formatHex(frames.payload().array(), Frames.HEADER_BYTES, frames.sizeBytes()))
                .isEqualTo("27" + "0000000000000304" + "0000000000000102" + "0000000500007006");
    }
}
