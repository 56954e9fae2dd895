package dev.varve.backupserver;

import dev.varve.protocol.BackupLog;
import dev.varve.service.ServiceException;
import dev.varve.sharding.jobs.ArchiverLevels.Archiver;
import dev.varve.storage.Store;
import dev.varve.storage.engine.DurableEntries;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.log.ArchiveRetention;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Reads the log for an archive, and tells {@link ArchiveRetention} what the archiver needs next. */
final class ArchiveLog {

    private ArchiveLog() {}

    /**
     * Begins an answer. May fsync the log.
     *
     * @param archiver null if the version of the client is unknown
     * @param from the last entry that the archive has
     * @param wallMicros a time before which all acknowledged writes have been applied to the store
     * @param named false if the client expects a store with all keys
     */
    static BackupBody read(
            Store store, String user, @Nullable Archiver archiver, long from, long wallMicros, boolean named) {
        StateMachine state = store.state();
        long aheadMicros = state.log().clock().micros() - state.environment().wallMicros();
        try {
            DurableEntries entries = state.durableEntries();
            if (!named) {
                BackupFailures.requireUnsharded(state);
            }
            long index = Math.min(from, entries.lastIndex());
            ArchiveRetention.Mark mark = entries.mark(index);
            if (mark == null && state.shard() != 0 && index < entries.lastIndex()) {
                mark = new ArchiveRetention.Mark(index, 0, 0); // The entry of a split is only in the parent's log.
            }
            if (mark == null || (index < entries.lastIndex() && entries.sizeBytes(index + 1) < 0)) {
                ArchiveRetention.Mark end = entries.mark(entries.lastIndex());
                if (end != null) {
                    state.log().archives().refused(user, end);
                }
                throw compacted(index);
            }
            state.log().archives().asked(user, mark, entries.lastIndex());
            BackupLog.Head head = new BackupLog.Head(
                    store.incarnation(), wallMicros, wallMicros + aheadMicros, index, mark.term(), mark.timeMicros());
            return new LogBody(entries, head, store.revision(), archiver);
        } catch (IOException e) {
            throw BackupFailures.of("cannot read the log", e);
        }
    }

    static ServiceException compacted(long index) {
        return new ServiceException(
                ServiceException.Kind.ARCHIVE_BEHIND, "the log no longer has the entries from index " + index + " on");
    }
}
