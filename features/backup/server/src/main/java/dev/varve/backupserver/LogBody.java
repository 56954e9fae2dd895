package dev.varve.backupserver;

import dev.varve.protocol.BackupLog;
import dev.varve.service.ServiceException;
import dev.varve.sharding.jobs.ArchiverLevels.Archiver;
import dev.varve.storage.engine.DurableEntries;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.memory.Allocator;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * About 8 MiB of entries. If an entry cannot be read, the answer ends before it. The next request begins there, and
 * gets the error. The same holds for an entry that the archiver is too old for, and would take for damage.
 */
final class LogBody implements BackupBody {

    /** A larger entry needs memory of its own. Its record gets plain checksums in place, and is not copied. */
    private static final int SMALL_BYTES_MAX = 64 << 10;

    private final DurableEntries entries;
    private final BackupLog.Writer writer;
    private final long firstIndex;
    private final long revision;
    private final @Nullable Archiver archiver;

    /** The next entry. */
    private long index;

    private long sentBytes;
    private long memoryBytes;
    private boolean awaitsMemory;
    private boolean ended;

    LogBody(DurableEntries entries, BackupLog.Head head, long revision, @Nullable Archiver archiver) {
        this.archiver = archiver;
        this.entries = entries;
        this.writer = new BackupLog.Writer(head);
        this.firstIndex = head.index() + 1;
        this.index = firstIndex;
        this.revision = revision;
    }

    @Override
    public boolean fill(ByteBuffer out) {
        // The head waits for the first entry, so that a failure of that entry still becomes an error answer.
        while ((index == firstIndex && !ended) || writer.drain(out)) {
            if (ended) {
                return true;
            }
            try {
                addNext();
            } catch (IOException e) {
                if (index == firstIndex) {
                    throw BackupFailures.of("cannot read entry " + index + " of the log", e);
                }
                end();
            }
            if (awaitsMemory) {
                return false;
            }
        }
        return false;
    }

    private void addNext() throws IOException {
        boolean granted = awaitsMemory;
        awaitsMemory = false;
        if (index > entries.lastIndex() || sentBytes >= DurableEntries.ANSWER_BYTES) {
            end();
            return;
        }
        LogEntry entry = entries.entry(index, granted ? Integer.MAX_VALUE : SMALL_BYTES_MAX);
        int bytes = entry == null
                ? entries.sizeBytes(index)
                : RecordHeader.BYTES + entry.payload().limit();
        memoryBytes = bytes > SMALL_BYTES_MAX ? Allocator.sizeOf(bytes) : 0;
        if (entry == null && memoryBytes > 0) {
            awaitsMemory = true;
        } else if (entry != null && archiver != null && isTooNew(entry, archiver.level())) {
            if (index == firstIndex) {
                throw new ServiceException(
                        ServiceException.Kind.OLD_ARCHIVER,
                        archiver.tooOldFor(archiver.level() + 1) + ", and cannot read the next entry of the log");
            }
            end();
        } else if (entry != null) {
            writer.add(new BackupLog.Entry(
                    entry.type().code(), entry.term(), entry.timeMicros(), entry.firstRevision(), entry.payload()));
            sentBytes += bytes;
            index++;
        } else if (index == firstIndex) {
            throw ArchiveLog.compacted(index);
        } else {
            end();
        }
    }

    /** Every version can archive the row that raises the level. */
    private static boolean isTooNew(LogEntry entry, int level) throws IOException {
        if (level >= ClusterLevel.HIGHEST) {
            return false;
        }
        FrameCursor frame = FrameCursor.trusted(entry.payload());
        while (frame.next()) {
            if (ClusterLevel.neededBy(frame) > level && ClusterLevel.setBy(frame) == 0) {
                return true;
            }
        }
        return false;
    }

    private void end() {
        writer.end(index > entries.lastIndex());
        ended = true;
        memoryBytes = 0;
    }

    @Override
    public long revision() {
        return revision;
    }

    @Override
    public long memoryBytes() {
        return memoryBytes;
    }

    @Override
    public boolean awaitsMemory() {
        return awaitsMemory;
    }
}
