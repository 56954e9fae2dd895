package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Changes;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Logs whose entries begin with a revision frame. */
@Timeout(60)
class RevisionGapsTest {

    private static final long GAP = 1L << 50;
    private static final long ALL = RevisionFrame.SETTLES_ALL;
    private static final Path MEMBER = Path.of("/machines/member");

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private Store open() {
        return Store.open(CheckedStore.DIRECTORY, Scenario.OPTIONS, machine.environment());
    }

    private static FrameEncoder put(FrameEncoder frames, boolean first, String key) {
        return frames.add(FrameKind.PUT, first, Frames.USER, key.getBytes(UTF_8), new byte[200]);
    }

    private static FrameEncoder put(String key) {
        return put(new FrameEncoder(0), true, key);
    }

    private static long write(Store store, long least, long settled, FrameEncoder frames) {
        CompletableFuture<Long> done = new CompletableFuture<>();
        store.writer()
                .prepare(
                        new WriteBatch(),
                        frames,
                        new RevisionFrame(least, settled),
                        Durability.MAJORITY,
                        (revision, failure) -> done.complete(failure == null ? revision : -1))
                .submit();
        return done.join();
    }

    /** Returns revision, commit revision and settled revision of each write, less the gap. */
    private static List<String> read(Store store, long after) {
        List<String> writes = new ArrayList<>();
        try (Changes changes = store.changes(after)) {
            while (changes.next()) {
                writes.add((changes.position() - GAP) + " " + (changes.commitRevision() - GAP) + " "
                        + Math.max(-1, changes.settledRevision() - GAP));
                changes.pause();
            }
            assertThat(changes.position()).isEqualTo(store.revision());
            assertThat(changes.settledRevision()).isEqualTo(store.state().settledRevision());
        }
        return writes;
    }

    @Test
    void writesCountOnFromTheLeastRevisionAndAReaderMayBeginInAGap() {
        try (Store store = open()) {
            store.put(new byte[1], new byte[1], Durability.ACCEPTED);
            assertThat(store.state().settledRevision()).isEqualTo(1);
            assertThat(write(store, GAP, ALL, put("a"))).isEqualTo(GAP);
            assertThat(write(store, 5, GAP, put("prepare"))).isEqualTo(GAP + 1);
            assertThat(write(store, GAP + 10, GAP + 1, put("b"))).isEqualTo(GAP + 10);
            assertThat(write(store, GAP + 20, ALL, CommitRevision.add(put("finish"), GAP + 7)))
                    .isEqualTo(GAP + 20);
            assertThat(write(store, GAP + 31, ALL, new FrameEncoder(0))).isEqualTo(GAP + 30);
            assertThat(write(store, 5, RevisionFrame.SETTLES_NOTHING, new FrameEncoder(0)))
                    .as("a raise takes at least one revision")
                    .isEqualTo(GAP + 31);
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.SHARDS);
        }
        try (Store store = open()) {
            assertThat(store.revision()).isEqualTo(GAP + 31);
            assertThat(store.state().settledRevision()).isEqualTo(GAP + 30);
            assertThat(read(store, 1)).containsExactly("0 0 0", "1 1 0", "10 10 1", "20 7 20");
            assertThat(read(store, GAP / 2)).isEqualTo(read(store, 1));
            assertThat(read(store, GAP + 5)).containsExactly("10 10 1", "20 7 20");
            assertThat(read(store, GAP + 25)).isEmpty();
            assertThat(read(store, GAP + 31)).isEmpty();
            store.flush();
        }
        try (Store store = open()) {
            assertThat(store.stats().replayedRecords()).isZero();
            assertThat(store.state().settledRevision()).isEqualTo(GAP + 30);
        }
    }

    @Test
    void aReaderStopsAtARaiseAndCountsWritesAndNotRevisions() {
        try (Store store = open();
                Changes changes = store.changes(0, key -> key[0] == 'b')) {
            write(store, GAP, ALL, put("a"));
            long raised = write(store, 2 * GAP, ALL, new FrameEncoder(0));
            write(store, 3 * GAP, ALL, put("a"));
            write(store, 4 * GAP, ALL, put("b"));

            assertThat(changes.nextRecord(100, raised)).isFalse();
            assertThat(changes.position()).isEqualTo(raised);
            assertThat(changes.nextRecord(2)).isTrue();
            assertThat(changes.position()).isEqualTo(4 * GAP);
        }
    }

    @Test
    void aLargeFinishHasItsRevisionsFromItsFirstRecord() {
        FrameEncoder frames = CommitRevision.add(put(put(put("a"), false, "b"), false, "c"), GAP - 3);
        frames.cutInto(400);
        try (Store store = open()) {
            assertThat(write(store, GAP, ALL, frames)).isEqualTo(GAP);
        }
        try (Store store = open();
                Changes changes = store.changes(0)) {
            assertThat(CheckedStore.contents(store, Order.ASCENDING))
                    .extracting(StoredEntry::revision)
                    .containsExactly(GAP, GAP, GAP);
            int records = 0;
            while (changes.nextRecord(1)) {
                records++;
                assertThat(changes.commitRevision()).isEqualTo(GAP - 3);
                assertThat(changes.position()).isEqualTo(changes.isWithinWrite() ? GAP - 1 : GAP);
                assertThat(changes.settledRevision()).isEqualTo(changes.isWithinWrite() ? 0 : GAP);
            }
            assertThat(records).isGreaterThan(2);
        }
    }

    @Test
    void anEntryIsSettledOnlyWhenItsLastWriteIsRead() throws IOException {
        try (MemberStore member = MemberStore.open(machine.environment(), MEMBER)) {
            FrameEncoder entry = put(put(new RevisionFrame(GAP, ALL).encode(), true, "a"), true, "finish");
            member.write(RecordType.WRITES, CommitRevision.add(entry, GAP - 1).payload(), 1);

            assertThat(read(member.store(), 0)).containsExactly("0 0 -1", "1 -1 1");
        }
    }

    @Test
    void theNextRevisionAfterATruncationIsThatBehindTheKeptEntry() throws IOException {
        try (MemberStore member = MemberStore.open(machine.environment(), MEMBER)) {
            for (long least : new long[] {GAP, 2 * GAP}) {
                member.write(
                        RecordType.WRITES,
                        put("a").behind(new RevisionFrame(least, ALL)).payload(),
                        1);
            }
        }
        try (MemberStore member = MemberStore.open(machine.environment(), MEMBER)) {
            assertThat(member.state().log().state().nextRevision()).isEqualTo(2 * GAP + 1);
            member.state().log().truncateSuffix(1);
            assertThat(member.state().log().state().nextRevision()).isEqualTo(GAP + 1);
        }
    }

    @Test
    void aReaderStopsAtTheRowsThatItFollows() {
        try (Store store = open();
                Changes changes = store.changes(0, key -> false)) {
            changes.followRows(key -> key[0] == 99);
            for (int key = 98; key <= 100; key++) {
                byte[] row = {(byte) key};
                write(store, GAP * key, ALL, put("a").add(FrameKind.PUT, false, Frames.SYSTEM, row, row));
            }

            assertThat(changes.next()).isTrue();
            assertThat(changes.position()).isEqualTo(99 * GAP);
            assertThat(changes.rows()).extracting(Changes.Row::value).containsExactly(new byte[] {99});
            assertThat(changes.nextRecord(10)).isFalse();
            assertThat(changes.rows()).isEmpty();
        }
    }

    @Test
    void flushesAndMergesKeepTheRevisionsOnBothSidesOfGaps() throws IOException {
        RandomGenerator random = Seeds.random(Seeds.first());
        OperationGenerator generator = new OperationGenerator(random, 150, 2_000);
        ModelStore model = new ModelStore();
        List<Long> revisions = new ArrayList<>(List.of(0L));
        try (Store store = open()) {
            for (int i = 0; i < 300; i++) {
                WriteBatch batch = generator.batch();
                model.write(batch);
                long least = i < 100 ? 0 : GAP + i * 1_000_000L;
                revisions.add(write(store, least, ALL, store.writer().encode(batch)));
            }
            store.flush();
            store.state().awaitMerged();
        }
        try (Store store = open()) {
            List<StoredEntry> expected = model.at(model.revision()).range(KeyRange.all(), Order.ASCENDING);
            assertThat(CheckedStore.contents(store, Order.ASCENDING))
                    .extracting(StoredEntry::revision)
                    .isEqualTo(expected.stream()
                            .map(entry -> revisions.get((int) entry.revision()))
                            .toList());
        }
    }
}
