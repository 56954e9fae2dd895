package dev.varve.storage.engine;

import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.log.ArchiveRetention.Mark;
import dev.varve.storage.log.EntryScanner;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.manifest.ReplayStart;
import dev.varve.storage.versions.Applier;
import dev.varve.storage.versions.Version;
import dev.varve.storage.versions.VersionSet;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Reads the entries that an archive may keep: those that were applied and fsynced when this reader was created. Neither
 * a change of leader nor a power cut takes them back. Not thread-safe.
 */
public final class DurableEntries {

    /** An answer to an archive ends with the entry that brings its records to this size. */
    public static final int ANSWER_BYTES = 8 << 20;

    private final Log log;
    private final VersionSet versions;
    private final EntryScanner scanner;
    private final ReplayStart checkpoint;
    private final long lastIndex;

    /** Fsyncs the log if writes with the durability {@code accepted} are not on the device yet. */
    DurableEntries(Log log, VersionSet versions, Applier applier, ReplayStart checkpoint) throws IOException {
        this.log = log;
        this.versions = versions;
        this.scanner = log.scanner();
        this.checkpoint = checkpoint;
        long applied = applier.applied().index();
        if (log.durableIndex() < applied && log.failure() == null) {
            log.force();
        }
        this.lastIndex = Math.min(applied, log.durableIndex());
    }

    /** Returns the index of the last entry. */
    public long lastIndex() {
        return lastIndex;
    }

    /** Returns the mark of an entry, or of index 0; null if it is no longer known. */
    public @Nullable Mark mark(long index) throws IOException {
        if (index == 0) {
            return new Mark(0, 0, 0);
        }
        if (index == checkpoint.appliedIndex()) {
            return markOf(checkpoint);
        }
        RecordHeader header = reading(index, () -> scanner.move(index, lastIndex));
        return header == null ? log.archives().mark(index) : new Mark(index, header.term(), header.timeMicros());
    }

    static Mark markOf(ReplayStart checkpoint) {
        return new Mark(checkpoint.appliedIndex(), checkpoint.appliedTerm(), checkpoint.timeMicros());
    }

    /** Returns the size of an entry's record, without reading its payload; -1 if the log no longer has the entry. */
    public int sizeBytes(long index) throws IOException {
        Integer bytes = reading(index, () -> scanner.move(index, lastIndex).length());
        return bytes == null ? -1 : bytes;
    }

    /**
     * Returns a verified entry with plain checksums; null if the log no longer has it. Consecutive entries share their
     * accesses to the file.
     */
    public @Nullable LogEntry entry(long index) throws IOException {
        return entry(index, Integer.MAX_VALUE);
    }

    /** Like {@link #entry(long)}, but also returns null if the entry's record is larger than a limit. */
    public @Nullable LogEntry entry(long index, int maxBytes) throws IOException {
        return reading(index, () -> {
            RecordHeader header = scanner.move(index, lastIndex);
            return header.length() > maxBytes ? null : scanner.entry(header);
        });
    }

    @FunctionalInterface
    private interface Step<T> {
        @Nullable
        T run() throws IOException;
    }

    private <T> @Nullable T reading(long index, Step<T> step) throws IOException {
        if (index > lastIndex) {
            throw new IllegalArgumentException("entry " + index + " follows the last durable entry, " + lastIndex);
        }
        Version held = versions.acquire(); // Keeps the segments.
        try {
            return index < log.firstIndex() ? null : step.run();
        } catch (IllegalArgumentException e) {
            if (index < log.firstIndex()) {
                return null;
            }
            throw new IOException("entry " + index + " of the log cannot be read", e);
        } finally {
            versions.release(held);
        }
    }
}
