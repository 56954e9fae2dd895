package dev.varve.storage.engine;

import dev.varve.storage.log.EntryScanner;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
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

    private final Log log;
    private final VersionSet versions;
    private final EntryScanner scanner;
    private final long timeMicros;
    private final long lastIndex;

    /** Fsyncs the log if writes with the durability {@code accepted} are not on the device yet. */
    DurableEntries(Log log, VersionSet versions, Applier applier) throws IOException {
        this.log = log;
        this.versions = versions;
        this.scanner = log.scanner();
        this.timeMicros = log.clock().micros(); // Read first: what was applied by then is among the entries.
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

    /** Returns the cluster time at which this reader was created, in microseconds since 1970. */
    public long timeMicros() {
        return timeMicros;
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
        return reading(index, () -> scanner.entry(scanner.move(index, lastIndex)));
    }

    private <T> @Nullable T reading(long index, Applier.Action<T> step) throws IOException {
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
