package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Changes;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.CompactedException;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Writes that reach the log in several records. */
@Timeout(600)
class LargeWriteTest {

    private static final int RECORD_BYTES = 8 << 10;
    private static final int KEYS = 600;
    private static final Path MEMBER = Path.of("/a");

    /** A large write fills several memtables. */
    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withInlineValueBytes(100)
            .withCacheBytes(64 << 10)
            .withMaxValueBytes(RECORD_BYTES)
            .withMaxBatchBytes(RECORD_BYTES)
            .withLogRetentionBytes(64 << 20);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final ModelStore model = new ModelStore();

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Deletes a range and a tenth of the keys, and sets the others: some in the index, and some by a pointer. */
    private static WriteBatch large(int round) {
        WriteBatch batch = new WriteBatch().deleteRange(KeyRange.prefix(bytes("k1")));
        for (int i = 0; i < KEYS; i++) {
            if (i % 10 == round) {
                batch.delete(bytes("k" + i));
            } else {
                batch.put(bytes("k" + i), bytes(String.valueOf(round).repeat(i % 4 == 0 ? 150 : 90)));
            }
        }
        CollectionChanges.of(batch).writeInParts(0);
        return batch;
    }

    private static WriteBatch small(String key) {
        return new WriteBatch().put(bytes(key), bytes("small"));
    }

    private long write(Store store, WriteBatch batch) {
        model.write(batch);
        return store.write(batch, Durability.LEADER);
    }

    private void check(Store store) {
        assertThat(CheckedStore.texts(CheckedStore.contents(store, Order.ASCENDING)))
                .isEqualTo(MemberStore.contents(model, store.revision()));
    }

    /** Returns the number of changes of each write that follows a revision. */
    private static List<Integer> changes(Store store, long after) {
        List<Integer> sizes = new ArrayList<>();
        try (Changes changes = store.changes(after)) {
            while (changes.next()) {
                sizes.add(changes.changes().size());
                assertThat(changes.position()).isEqualTo(after + sizes.size());
            }
        }
        return sizes;
    }

    // ---- A single store ----

    @Test
    void itHasOneRevisionAndRecordsOfAtMostOneBatch() throws IOException {
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            write(store, small("k1"));
            assertThat(store.state().clusterLevel()).isZero();
            assertThat(store.state().partSteps()).isZero();
            assertThat(write(store, large(1))).isEqualTo(2);
            assertThat(write(store, small("z"))).isEqualTo(3);

            Log log = store.state().log();
            assertThat(log.partForces())
                    .as("when an eighth of a segment is written")
                    .isEqualTo(1);
            assertThat(store.state().partSteps()).as("and two for each part").isEqualTo(1 + 2 * (log.lastIndex() - 4));
            assertThat(log.lastIndex()).isGreaterThan(10);
            for (long index = 1; index <= log.lastIndex(); index++) {
                assertThat(Objects.requireNonNull(log.entry(index)).payload().limit())
                        .isLessThanOrEqualTo(RECORD_BYTES - RecordHeader.BYTES);
            }
            check(store);
            assertThat(changes(store, 0)).containsExactly(1, 1 + KEYS, 1);
            assertThat(changes(store, 1)).containsExactly(1 + KEYS, 1);
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.LARGE_WRITES);
        }
    }

    @Test
    void aReaderCanTakeItRecordByRecord() {
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment());
                Changes changes = store.changes(0)) {
            write(store, large(1));
            int events = 0;
            do {
                assertThat(changes.position()).isZero();
                assertThat(changes.nextRecord(1)).isTrue();
                assertThat(changes.events()).hasSizeLessThan(KEYS / 4);
                events += changes.events().size();
                changes.pause();
            } while (changes.isWithinWrite());

            assertThat(events).isEqualTo(1 + KEYS);
            assertThat(changes.position()).isEqualTo(1);
            assertThat(changes.nextRecord(1)).isFalse();
        }
    }

    @Test
    void writesThatShareItsCommitAreNeitherRefusedNorReordered() throws InterruptedException {
        StoreOptions options = OPTIONS.withMaxPendingBytes(64 << 10).withSegmentBytes(1 << 20);
        try (Store store = Store.open(CheckedStore.DIRECTORY, options, machine.environment())) {
            List<Long> revisions = new CopyOnWriteArrayList<>();
            CountDownLatch done = new CountDownLatch(4);
            // No other group is committed during a callback.
            model.write(small("first"));
            store.submit(small("first"), Durability.LEADER, (_, _) -> {
                for (WriteBatch batch : List.of(small("k2"), large(1), small("k3"), large(2))) {
                    model.write(batch);
                    store.submit(batch, Durability.LEADER, (revision, _) -> {
                        revisions.add(revision);
                        done.countDown();
                    });
                }
            });
            done.await();

            assertThat(revisions).containsExactly(2L, 3L, 4L, 5L);
            check(store);
        }
    }

    @Test
    void aCrashAtAnyCallLeavesAllOfItOrNothing() {
        record Image(String call, SimulatedDisk disk, long durable) {}
        List<Image> images = new CopyOnWriteArrayList<>();
        AtomicLong durable = new AtomicLong();
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            durable.set(write(store, small("k1")));
            machine.files().watch(call -> {
                if (CallKind.CHANGES.contains(call.kind())) {
                    long revision = durable.get();
                    images.add(new Image(call.toString(), machine.files().disk().copy(), revision));
                }
            });
            durable.set(write(store, large(1)));
            for (int round = 2; round <= 4; round++) {
                durable.set(write(store, large(round)));
            }
            store.flush();
            machine.files().watch(call -> {});
        }

        CrashMode[] modes = CrashMode.values();
        assertThat(images).hasSizeGreaterThan(40);
        for (int i = Seeds.offset(Seeds.stride()); i < images.size(); i += Seeds.stride()) {
            Image image = images.get(i);
            SimulatedDisk cut = image.disk().afterPowerCut(Seeds.random(Seeds.first() + i), modes[i % modes.length]);
            CrashAtEveryCallTest.attempt("killed before " + image.call(), () -> recover(image.disk(), image.durable()));
            CrashAtEveryCallTest.attempt("power cut before " + image.call(), () -> recover(cut, image.durable()));
        }
    }

    /** Also writes again: that must not revive void parts, neither at once nor in the next replay. */
    private void recover(SimulatedDisk disk, long durable) {
        SimulatedEnvironment after = SimulatedEnvironment.on(new SimulatedFileSystem(disk), 2);
        WriteBatch next = small("next").put(bytes("other"), new byte[RECORD_BYTES]);
        CollectionChanges.of(next).writeInParts(0);
        long revision;
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, after.environment())) {
            revision = store.revision();
            assertThat(revision).isGreaterThanOrEqualTo(durable);
            assertThat(store.state().isWithinWrite()).isFalse();
            check(store);
            assertThat(store.write(next, Durability.LEADER)).isEqualTo(revision + 1);
            assertThat(changes(store, revision)).containsExactly(2);
        }
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, after.environment())) {
            List<String> found = CheckedStore.texts(CheckedStore.contents(store, Order.ASCENDING));
            assertThat(found.subList(0, found.size() - 2)).isEqualTo(MemberStore.contents(model, revision));
        }
    }

    @Test
    void aFullDiskRefusesItAsAWholeAlsoIfItOnlyDeletes() {
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            write(store, small("k1"));
            long lastIndex = store.state().log().lastIndex();
            WriteBatch deletes = new WriteBatch();
            for (int i = 0; i < 1000; i++) {
                deletes.delete(bytes("k" + i + "x".repeat(1000)));
            }
            CollectionChanges.of(deletes).writeInParts(0);
            machine.files().faults().failFrom(call -> call.kind() == CallKind.CREATE, 1, FaultPlan::diskFull);

            assertThatThrownBy(() -> store.write(deletes, Durability.LEADER))
                    .isInstanceOfSatisfying(
                            StoreException.class, e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.DISK_FULL));

            machine.files().faults().heal();
            assertThat(store.state().log().lastIndex()).isEqualTo(lastIndex);
            assertThat(write(store, new WriteBatch().delete(bytes("k1")))).isEqualTo(2);
            check(store);
        }
    }

    // ---- A member of a group ----

    private static List<ByteBuffer> records(MemberStore member, WriteBatch batch) {
        WriteParts parts =
                Objects.requireNonNull(member.store().writer().encode(batch).parts());
        List<ByteBuffer> records = new ArrayList<>();
        for (int number = 0; number < parts.count(); number++) {
            records.add(parts.part(number));
        }
        records.add(parts.commit().payload());
        return records;
    }

    /** Returns the records of a write with three parts. */
    private static List<ByteBuffer> threeParts(MemberStore member, WriteBatch batch) {
        for (String key : List.of("x", "y", "z")) {
            batch.put(bytes(key), new byte[WriteParts.USUAL_BYTES * 2 / 3]);
        }
        CollectionChanges.of(batch).writeInParts(0);
        List<ByteBuffer> records = records(member, batch);
        assertThat(records).hasSize(4);
        return records;
    }

    private static void append(MemberStore member, RecordType type, long term, ByteBuffer payload) throws IOException {
        StateMachine state = member.state();
        long index = state.log().lastIndex() + 1;
        LogEntry entry = new LogEntry(type, index, term, index, state.visibleRevision() + 1, payload);
        state.apply(entry, state.log().append(List.of(entry))[0]);
        state.publish();
    }

    private static void appendAll(MemberStore member, long term, List<ByteBuffer> records) throws IOException {
        for (ByteBuffer record : records) {
            append(member, RecordType.WRITES, term, record);
        }
    }

    private static void configure(MemberStore member, long term, String voter) throws IOException {
        append(
                member,
                RecordType.CONFIGURATION,
                term,
                RaftConfiguration.alone(voter).toFrame().payload());
    }

    private static void replay(MemberStore member) throws IOException {
        StateMachine state = member.state();
        for (long index = state.appliedIndex() + 1; index <= state.log().lastIndex(); index++) {
            state.apply(
                    Objects.requireNonNull(state.log().entry(index)),
                    state.log().position(index));
            state.publish();
        }
    }

    @Test
    void aNewLeaderAfterAnyPartMakesThePartsVoid() throws IOException {
        try (MemberStore member = MemberStore.open(machine.environment(), MEMBER)) {
            List<ByteBuffer> lost = threeParts(member, small("lost"));
            for (int term = 1; term < lost.size(); term++) {
                appendAll(member, term, lost.subList(0, term));
                assertThat(member.state().isWithinWrite()).isTrue();
                configure(member, term + 1, "a");
                assertThat(member.state().isWithinWrite()).isFalse();
                member.state().flush();
                assertThat(member.state().lastCheckpoint().appliedIndex())
                        .isEqualTo(member.state().log().lastIndex());
                assertThat(member.contents()).isEmpty();
            }
            appendAll(member, 4, List.of(lost.get(0), lost.get(2))); // Raft has refused a part.
            appendAll(member, 4, lost.subList(0, 2)); // The leader has given up, and writes something else.
            WriteBatch batch = small("kept");
            appendAll(member, 4, threeParts(member, batch));

            model.write(batch);
            assertThat(member.store().revision()).isEqualTo(1);
            check(member.store());
            assertThat(changes(member.store(), 0)).containsExactly(4);
        }
    }

    @Test
    void noCheckpointAndNoArchiveEndsWithinAnOpenWrite() throws IOException {
        WriteBatch batch = small("large");
        List<ByteBuffer> records;
        try (MemberStore member = MemberStore.open(machine.environment(), MEMBER)) {
            configure(member, 1, "a");
            records = threeParts(member, batch);
            appendAll(member, 1, records.subList(0, 2));
            configure(member, 1, "b");
            member.state().flush();

            assertThat(member.state().appliedIndex()).isEqualTo(4);
            assertThat(member.state().durableEntries().lastIndex()).isEqualTo(1);
            try (HeldFiles backup = member.state().hold("backup", true)) {
                assertThat(backup.contents().state().madeCheckpoint().appliedIndex())
                        .isEqualTo(1);
            }
            assertThat(member.contents()).isEmpty();
        }
        try (MemberStore member = MemberStore.open(machine.environment(), MEMBER)) {
            replay(member);
            appendAll(member, 1, records.subList(2, 4));
            member.state().flush();

            model.write(batch);
            assertThat(member.store().revision()).isEqualTo(1);
            check(member.store());
            assertThat(changes(member.store(), 0)).containsExactly(4);
            assertThat(member.state().lastCheckpoint().appliedIndex()).isEqualTo(6);
            assertThat(member.state().lastCheckpoint().configurationIndex()).isEqualTo(4);
        }
    }

    @Test
    void aMemberThatHasFlushedHalfOfAWriteGivesNoBackupUntilItHasTheRest() throws IOException {
        WriteBatch batch = new WriteBatch();
        for (int i = 0; i < 6000; i++) {
            batch.put(bytes("k" + i), bytes("v"));
        }
        SimulatedDisk killed;
        try (MemberStore member = MemberStore.open(machine.environment(), MEMBER)) {
            configure(member, 1, "a");
            appendAll(member, 1, threeParts(member, batch));
            killed = machine.files().disk().copy();
        }

        SimulatedEnvironment after = SimulatedEnvironment.on(new SimulatedFileSystem(killed), 2);
        try (MemberStore member = MemberStore.open(after.environment(), MEMBER)) {
            assertThatThrownBy(() -> member.state().hold("backup", true).close())
                    .hasMessageContaining("only a part of a write");

            replay(member);
            try (HeldFiles backup = member.state().hold("backup", true)) {
                assertThat(backup.contents().state().madeCheckpoint().revision())
                        .isEqualTo(1);
            }
        }
    }

    @Test
    void noEntryForTheTimeIsDueBetweenParts() throws IOException {
        try (MemberStore member = MemberStore.open(machine.environment(), MEMBER)) {
            FrameEncoder user = ClusterLevel.row(ClusterLevel.LARGE_WRITES)
                    .add(FrameKind.PUT, false, Frames.SYSTEM, new byte[] {3, 'u'}, bytes("user"));
            append(member, RecordType.WRITES, 1, user.payload());
            List<ByteBuffer> records = threeParts(member, small("large"));
            member.state().log().clock().lead();
            machine.clock().advance(Duration.ofMinutes(2));
            assertThat(ClusterTime.isDue(member.state())).isTrue();

            appendAll(member, 1, records.subList(0, 1));
            machine.clock().advance(Duration.ofMinutes(2));

            assertThat(ClusterTime.isDue(member.state())).isFalse();
        }
    }

    @Test
    void aReaderGetsNoWriteWhoseFirstPartsHaveLeftTheLog() throws IOException {
        try (MemberStore member = MemberStore.open(machine.environment(), MEMBER)) {
            appendAll(member, 1, threeParts(member, small("large")));
            member.write(small("later"), 1);
            member.state().log().truncatePrefix(2);

            assertThatThrownBy(() -> changes(member.store(), 0))
                    .isInstanceOfSatisfying(
                            CompactedException.class,
                            e -> assertThat(e.oldest()).isEqualTo(1));
            assertThat(changes(member.store(), 1)).containsExactly(1);
        }
    }

    @Test
    void aCommitWithoutItsPartsIsDamage() throws IOException {
        try (MemberStore member = MemberStore.open(machine.environment(), MEMBER)) {
            List<ByteBuffer> records = threeParts(member, small("large"));
            appendAll(member, 1, records.subList(0, 2));

            assertThatThrownBy(() -> appendAll(member, 1, records.subList(3, 4)))
                    .isInstanceOf(CorruptionException.class)
                    .hasMessageContaining("commits 3 parts, but follows 2");
            assertThat(member.contents()).isEmpty();
        }
    }
}
