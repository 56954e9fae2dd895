package dev.varve.backup.source;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.EntryMark;
import dev.varve.storage.Store;
import dev.varve.storage.engine.DurableEntries;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.log.ArchiveRetention;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/** A store that is open in this process. Closing the source leaves the store open. Thread-safe. */
public final class StoreSource implements BackupSource {

    /** Gives each hold of this process its own directory. */
    private static final AtomicLong HOLDS = new AtomicLong();

    private final Store store;
    private final StateMachine state;

    public StoreSource(Store store) {
        this.store = store;
        this.state = store.state();
    }

    @Override
    public String address() {
        return store.directory().toString();
    }

    @Override
    public Hold hold() throws IOException {
        HeldFiles held;
        try {
            held = state.hold("backup-" + HOLDS.incrementAndGet(), true);
        } catch (IOException e) {
            throw new BackupException(
                    "The store in " + address() + " cannot be backed up: " + IoErrors.describe(e) + ".", e);
        }
        return new LocalHold(
                held, state.environment().wallMicros(), state.log().clock().micros(), () -> {});
    }

    /** The store must keep its log: see {@link dev.varve.storage.StoreOptions#logRetentionBytes}. */
    @Override
    public LogAnswer log(long afterIndex) throws IOException {
        long wallMicros = state.environment().wallMicros();
        long clusterMicros = state.log().clock().micros();
        DurableEntries log = state.durableEntries();
        ArchiveRetention.Mark previous = log.mark(Math.min(afterIndex, log.lastIndex()));
        if (previous == null) {
            throw gone(afterIndex);
        }
        List<LogEntry> entries = new ArrayList<>();
        long index = previous.index();
        for (long bytes = 0; index < log.lastIndex() && bytes < DurableEntries.ANSWER_BYTES; ) {
            LogEntry entry = log.entry(++index);
            if (entry == null) {
                throw gone(index);
            }
            entries.add(entry);
            bytes += RecordHeader.BYTES + entry.payload().limit();
        }
        return new LogAnswer(
                store.incarnation(),
                new EntryMark(previous.index(), previous.term(), previous.timeMicros()),
                entries,
                index == log.lastIndex(),
                wallMicros,
                clusterMicros);
    }

    private LogGoneException gone(long index) {
        return new LogGoneException("The log of " + address() + " no longer has entry " + index + ".");
    }
}
