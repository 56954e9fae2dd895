package dev.varve.storage.io;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Bounds the descriptors and mappings of tables and segments, like the table cache of LevelDB. Beyond the limit it
 * closes the files that were not read lately, by the clock algorithm. A {@link CachedFile} reopens itself by its name.
 * Files that are being written stay open, and do not count. Thread-safe.
 */
public final class FileCache {

    /** Each open file may have a mapping, and Linux allows a process 65,530 of these. */
    private static final int FILES_MAX = 16_384;

    /** Assumed where the limit of descriptors is unknown. The JVM gets this many on macOS. */
    private static final int USUAL_DESCRIPTORS = 10_240;

    private static final String LIMIT_NAME = "Max open files";
    private static final int PROCESS_FILES_MAX = filesMax(limits());
    private static final FileCache OF_PROCESS = new FileCache();

    private final int filesMax;

    /** The open files that may be closed. The hand of the clock is at the first one. Guarded by this. */
    private final SequencedSet<CachedFile> open = new LinkedHashSet<>();

    /** Creates a cache for half of the descriptors that the process may have. */
    public FileCache() {
        this(PROCESS_FILES_MAX);
    }

    /** @param filesMax the most open files. Each thread that is just opening a file may add one */
    public FileCache(int filesMax) {
        this.filesMax = filesMax;
    }

    /** Returns the cache that all stores of this process share. */
    static FileCache ofProcess() {
        return OF_PROCESS;
    }

    /** Returns how many files of this process may have a {@linkplain DirectFile second descriptor}. */
    static int directFilesMax() {
        return PROCESS_FILES_MAX == FILES_MAX ? FILES_MAX / 2 : PROCESS_FILES_MAX / 4;
    }

    private static String limits() {
        try {
            return Files.readString(Path.of("/proc/self/limits"));
        } catch (IOException e) {
            return "";
        }
    }

    /** @param limits the contents of {@code /proc/self/limits} */
    static int filesMax(String limits) {
        int at = limits.indexOf(LIMIT_NAME);
        String soft =
                at < 0 ? "" : limits.substring(at + LIMIT_NAME.length()).strip().split(" ", 2)[0];
        try {
            return Math.clamp(Long.parseLong(soft) / 2, 1, FILES_MAX);
        } catch (NumberFormatException e) {
            return USUAL_DESCRIPTORS / 2;
        }
    }

    /** Opens a file by its name. */
    @FunctionalInterface
    public interface Opener {
        StoreFile open() throws IOException;
    }

    /** Returns a file that is opened at its first use. Its name must exist until it is closed. */
    public CachedFile lazy(Opener opener) {
        return new CachedFile(this, opener, null, false);
    }

    /** Takes over an open file that has no unsynced writes. Its name must exist until the result is closed. */
    public CachedFile adopt(StoreFile file, Opener opener) {
        CachedFile cached = adoptPinned(file, opener);
        cached.unpin();
        return cached;
    }

    /** Like {@link #adopt}, for a file that is being written. It stays open until {@link CachedFile#unpin}. */
    public CachedFile adoptPinned(StoreFile file, Opener opener) {
        return new CachedFile(this, opener, file, true);
    }

    /** Adds a file whose lock the caller holds, and closes others if there are too many. */
    void add(CachedFile file) {
        synchronized (this) {
            open.add(file);
        }
        for (CachedFile victim; (victim = takeVictim(file)) != null; ) {
            victim.evictAndUnlock();
        }
    }

    synchronized void remove(CachedFile file) {
        open.remove(file);
    }

    /** Returns a locked file to close; null if none has to be closed, or if other threads are opening all of them. */
    private synchronized @Nullable CachedFile takeVictim(CachedFile kept) {
        int count = open.size();
        for (int step = 0; count > filesMax && step < 2 * count; step++) {
            CachedFile file = open.removeFirst();
            boolean spared = file.clearUsed() && step < count; // Busy readers must not keep all files open.
            if (file != kept && !spared && file.tryLock()) {
                return file;
            }
            open.add(file);
        }
        return null;
    }
}
