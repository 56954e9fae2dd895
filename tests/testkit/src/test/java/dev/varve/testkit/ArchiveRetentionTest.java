package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.DurableEntries;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.log.ArchiveRetention;
import dev.varve.storage.log.Log;
import dev.varve.storage.manifest.ReplayStart;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A single node whose disk is so small that it keeps log only for archivers. */
@Timeout(120)
class ArchiveRetentionTest {

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final Store store;
    private final Log log;

    ArchiveRetentionTest() {
        machine.files().setCapacityBytes(32 << 20);
        store = Store.open(
                CheckedStore.DIRECTORY,
                StoreOptions.defaults().withSegmentBytes(256 << 10).withLogRetentionBytes(1L << 30),
                machine.environment());
        log = store.state().log();
    }

    @AfterEach
    void close() {
        store.close();
    }

    /** Writes and deletes more than a segment, and lets ten seconds pass. */
    private void work() {
        for (int i = 0; i < 10; i++) {
            store.put(new byte[] {(byte) i}, new byte[30_000], Durability.ACCEPTED);
        }
        store.deleteRange(KeyRange.all());
        store.flush();
        look();
        machine.clock().advance(Duration.ofSeconds(10));
        look();
    }

    /** Does what the store does once a second. */
    private void look() {
        ReplayStart last = store.state().lastCheckpoint();
        log.archives().look(log, new ArchiveRetention.Mark(last.appliedIndex(), last.appliedTerm(), last.timeMicros()));
        log.retention().truncate(log, last.appliedIndex());
    }

    /** Reads all entries after an index, and returns the last index. */
    private long archive(String user, long index) throws IOException {
        DurableEntries entries = store.state().durableEntries();
        log.archives()
                .asked(user, Objects.requireNonNull(entries.mark(index), "the mark of " + index), entries.lastIndex());
        for (long next = index + 1; next <= entries.lastIndex(); next++) {
            assertThat(entries.entry(next)).as("entry %d", next).isNotNull();
        }
        return entries.lastIndex();
    }

    @Test
    void archiversThatKeepUpMissNothingWhateverOthersAsk() throws IOException {
        long slow = archive("backup", log.lastIndex());
        work();
        long quick = archive("backup", log.lastIndex());
        for (int round = 1; round <= 20; round++) {
            work();
            quick = archive("backup", quick);
            slow = round % 2 == 0 ? archive("backup", slow) : slow;
            for (int i = 0; i < 10; i++) {
                var _ = archive("other", log.lastIndex());
            }
        }
        assertThat(log.lastIndex() - log.firstIndex()).isLessThan(50);
    }

    @Test
    void anArchiverThatRepeatsItsRequestKeepsOnlyAMinuteOfLog() throws IOException {
        long stuck = log.lastIndex();
        for (int round = 0; round < 5; round++) {
            var _ = archive("backup", stuck);
            work();
        }
        var _ = archive("backup", stuck);
        work();
        assertThat(log.firstIndex()).isGreaterThan(log.lastIndex());
    }

    @Test
    void anArchiverThatHasEverythingKeepsNoEntryAndStillContinues() throws IOException {
        long index = archive("backup", log.lastIndex());
        work();
        index = archive("backup", archive("backup", index));
        look();
        assertThat(log.firstIndex()).isGreaterThan(index);

        work();
        assertThat(archive("backup", index)).isEqualTo(log.lastIndex());
    }

    @Test
    void aRetiredStoreIsNeededWhileABackupUsesItsHold() throws IOException {
        machine.files().setCapacityBytes(1L << 32);
        try (Store retired = Store.open(Path.of("/retired"), StoreOptions.defaults(), machine.environment())) {
            try (HeldFiles held = retired.state().hold("backup-1", true)) {
                assertThat(retired.state().isHeldByBackup()).isTrue();
                machine.clock().advance(Duration.ofMinutes(2));
                assertThat(retired.state().isHeldByBackup())
                        .as("the backup seems killed")
                        .isFalse();
                held.use();
                machine.clock().advance(Duration.ofSeconds(90));
                assertThat(retired.state().isHeldByBackup()).isTrue();
            }
            assertThat(retired.state().isHeldByBackup()).isFalse();
        }
    }
}
