package dev.varve.storage.versions;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The known damage, whether a read, a merge or the scrub found it. Each place is logged once. A file is forgotten when
 * it has been repaired or no longer belongs to the store. Later reports about such a file, from reads that started
 * before, are ignored. Thread-safe.
 */
public final class Damages {

    private static final Logger logger = LoggerFactory.getLogger(Damages.class);

    /** Number of places that are kept for each file. A file is repaired as a whole. */
    private static final int PLACES_MAX = 16;

    /**
     * A damaged place.
     *
     * @param file the name of the file
     * @param offset offset in the file, in bytes
     * @param reason what is wrong there
     */
    public record Place(String file, long offset, String reason) {}

    /** The places of each file in the order of their discovery, by file name. Guarded by this. */
    private final Map<String, List<Place>> byFile = new LinkedHashMap<>();

    /**
     * Files that were repaired or forgotten, most of which are deleted, with the number of places that were forgotten
     * without a repair. Guarded by this.
     */
    private final Map<String, Integer> formerFiles = new HashMap<>();

    private final Supplier<Set<String>> parts;
    private Runnable listener = () -> {};
    private long found;
    private long repaired;

    /** @param parts returns the names of the files that belong to the store */
    public Damages(Supplier<Set<String>> parts) {
        this.parts = parts;
    }

    /** Sets a listener that is called when new damage is found, on the thread that found it. It must not block. */
    public synchronized void listen(Runnable newListener) {
        listener = newListener;
    }

    /** Reports damage. */
    public void met(CorruptionException damage) {
        Runnable callback;
        synchronized (this) {
            if (formerFiles.containsKey(damage.file()) && isGone(damage.file(), parts.get())) {
                return;
            }
            List<Place> places = byFile.computeIfAbsent(damage.file(), file -> new ArrayList<>());
            boolean known =
                    places.size() >= PLACES_MAX || places.stream().anyMatch(place -> place.offset() == damage.offset());
            if (known) {
                return;
            }
            places.add(new Place(damage.file(), damage.offset(), damage.reason()));
            found++;
            callback = listener;
        }
        logger.error("{}", damage.getMessage());
        callback.run();
    }

    /** A name that is not a file name, such as "the log", always counts as part of the store. */
    private static boolean isGone(String file, Set<String> parts) {
        return FileName.parse(file).isPresent() && !parts.contains(file);
    }

    /**
     * Reports that a file was repaired, so that nothing needs its damaged parts any more. The file may already be
     * deleted and forgotten.
     */
    public synchronized void repaired(String file) {
        Integer forgotten = formerFiles.put(file, 0);
        repaired += forget(file) + (forgotten == null ? 0 : forgotten);
    }

    /**
     * Reports that a whole file was read without an error. Earlier damage is gone, such as a sector that the device can
     * read again.
     */
    public synchronized void sound(String file) {
        if (byFile.containsKey(file) && !isGone(file, parts.get())) {
            repaired(file);
        }
    }

    /** Forgets files that no longer belong to the store. */
    public synchronized void forgetGone() {
        Set<String> now = parts.get();
        List<String> gone =
                byFile.keySet().stream().filter(file -> isGone(file, now)).toList();
        gone.forEach(file -> formerFiles.merge(file, forget(file), Integer::sum));
    }

    /** Forgets a file, and returns the number of its known places. */
    private int forget(String file) {
        List<Place> known = byFile.remove(file);
        return known == null ? 0 : known.size();
    }

    /** All places, grouped by file. */
    public synchronized List<Place> places() {
        return byFile.values().stream().flatMap(List::stream).toList();
    }

    /** True if a file has damage that was neither repaired nor forgotten. */
    public synchronized boolean isKnown(String file) {
        return byFile.containsKey(file);
    }

    /** The names of the damaged files. */
    public synchronized List<String> files() {
        return List.copyOf(byFile.keySet());
    }

    /** Number of places that were found since the store was opened, repaired ones included. */
    public synchronized long found() {
        return found;
    }

    /** Number of places that were repaired. */
    public synchronized long repaired() {
        return repaired;
    }
}
