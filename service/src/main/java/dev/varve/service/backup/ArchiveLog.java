package dev.varve.service.backup;

import dev.varve.protocol.BackupLog;
import dev.varve.service.ServiceException;
import dev.varve.storage.Store;
import dev.varve.storage.engine.DurableEntries;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.ArchiveRetention;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads the log for an archive. A single server keeps little log, so it also keeps the entries from the last requested
 * index on, for an hour and within its {@code --log-retention-bytes}. Thread-safe.
 */
final class ArchiveLog {

    private static final long KEPT_NANOS = TimeUnit.HOURS.toNanos(1);

    private record Position(long index, long nanos) {}

    private final Ticker ticker;
    private final LongSupplier neededIndex = this::neededIndex;
    private volatile @Nullable Position last;

    ArchiveLog(Ticker ticker) {
        this.ticker = ticker;
    }

    /**
     * Begins an answer. May fsync the log.
     *
     * @param from the last entry that the archive has
     * @param wallMicros a time before which all acknowledged writes have been applied to the store
     */
    BackupBody read(Store store, long from, long wallMicros) {
        StateMachine state = store.state();
        long aheadMicros = state.log().clock().micros() - state.environment().wallMicros();
        try {
            DurableEntries entries = state.durableEntries();
            long index = Math.min(from, entries.lastIndex());
            ArchiveRetention.Mark mark = entries.mark(index);
            if (mark == null || (index < entries.lastIndex() && entries.sizeBytes(index + 1) < 0)) {
                if (neededIndex() == Long.MAX_VALUE) { // The archive will continue at a new backup.
                    keepFrom(entries.lastIndex(), state);
                }
                throw compacted(index);
            }
            keepFrom(index, state);
            BackupLog.Head head = new BackupLog.Head(
                    store.incarnation(), wallMicros, wallMicros + aheadMicros, index, mark.term(), mark.timeMicros());
            return new LogBody(entries, head, store.revision());
        } catch (IOException e) {
            throw Failures.of("cannot read the log", e);
        }
    }

    private void keepFrom(long index, StateMachine state) {
        last = new Position(index, ticker.nanos());
        state.log().retention().add(neededIndex);
    }

    private long neededIndex() {
        Position position = last;
        return position != null && ticker.nanos() - position.nanos < KEPT_NANOS
                ? Math.max(1, position.index)
                : Long.MAX_VALUE;
    }

    static ServiceException compacted(long index) {
        return new ServiceException(
                ServiceException.Kind.ARCHIVE_BEHIND, "the log no longer has the entries from index " + index + " on");
    }
}
