package dev.varve.testkit;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.DurableEntries;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogPosition;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The entries that a node gives to an archive. */
class DurableEntriesTest {

    private static final Path DATA = CheckedStore.DIRECTORY;
    private static final StoreOptions OPTIONS = Scenario.OPTIONS.withLogRetentionBytes(64 << 20);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    @Test
    void aPowerCutTakesNoEntryBack() throws IOException {
        Store store = Store.open(DATA, OPTIONS, machine.environment());
        OperationGenerator generator = new OperationGenerator(Seeds.random(1), 50, 9_000);
        for (int i = 0; i < 200; i++) {
            store.write(generator.batch(), Durability.ACCEPTED);
        }
        DurableEntries entries = store.state().durableEntries();
        assertThat(entries.lastIndex()).isEqualTo(201);
        SimulatedFileSystem after = new SimulatedFileSystem(
                machine.files().disk().afterPowerCut(Seeds.random(1), CrashMode.FORGET_UNSYNCED));

        try (store;
                Store reopened = Store.open(DATA, OPTIONS, machine.with(after).environment())) {
            long first = reopened.state().log().firstIndex();
            assertThat(reopened.state().log().lastIndex()).isEqualTo(entries.lastIndex());
            for (long index = first; index <= entries.lastIndex(); index++) {
                assertThat(entries.entry(index))
                        .isNotNull()
                        .isEqualTo(reopened.state().log().entry(index));
            }
        }
    }

    @Test
    void anEntryThatAMemberHasNotAppliedIsLeftOut() throws IOException {
        try (MemberStore member = MemberStore.open(machine.environment(), DATA)) {
            member.write(new WriteBatch().delete(new byte[1]), 1);
            LogEntry applied = requireNonNull(member.state().log().entry(1));
            member.state().log().append(List.of(new LogEntry(RecordType.WRITES, 2, 1, 2, 2, applied.payload())));

            assertThat(member.state().durableEntries().lastIndex()).isEqualTo(1);
        }
    }

    @Test
    void aTruncatedEntryIsMissingAndADamagedOneIsRefused() throws IOException {
        try (Store store = Store.open(DATA, OPTIONS, machine.environment())) {
            store.put(new byte[1], new byte[10]);
            store.put(new byte[2], new byte[10]);
            Log log = store.state().log();
            log.truncatePrefix(3);
            machine.files()
                    .disk()
                    .flipBit(
                            DATA.resolve(log.activeSegment().name().toString()),
                            8L * (LogPosition.offset(log.position(3)) + 75));

            DurableEntries entries = store.state().durableEntries();
            assertThat(entries.entry(2)).isNull();
            assertThat(entries.sizeBytes(2)).isEqualTo(-1);
            assertThatThrownBy(() -> entries.entry(3)).isInstanceOf(CorruptionException.class);
        }
    }
}
