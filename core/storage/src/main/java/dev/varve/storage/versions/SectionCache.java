package dev.varve.storage.versions;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.LinkedHashMap;
import java.util.Objects;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Sections} of the values of which readers have recently wanted parts, for all stores of a node. Other
 * values get none, so reading them whole costs no second pass. Thread-safe.
 */
public final class SectionCache {

    /** This is enough for 4 GB of long values, or for 7,000 short ones. */
    static final long BYTES_MAX = 2 << 20;

    /** The memory of an entry, besides the contents of its arrays. */
    private static final int ENTRY_BYTES = 200;

    /** Marks a value whose sections are wanted, and not known yet. */
    private static final Sections WANTED = Sections.ofPlain(new byte[0]);

    /** @param store stands for the store, without keeping it in memory */
    record Place(Object store, long position) {}

    /** The least recently used entry is first. */
    @GuardedBy("this")
    private final SequencedMap<Place, Sections> entries = new LinkedHashMap<>(16, 0.75f, true);

    @GuardedBy("this")
    private long sizeBytes;

    /** Returns the sections of a value. If they are unknown, it returns null, and notes that they are wanted. */
    synchronized @Nullable Sections want(Place place) {
        Sections known = entries.get(place);
        if (known == null) {
            put(place, WANTED);
        }
        return WANTED.equals(known) ? null : known;
    }

    /** Returns whether the next reader of the whole value should {@link #put} its sections. */
    synchronized boolean isWanted(Place place) {
        return WANTED.equals(entries.get(place));
    }

    synchronized void put(Place place, Sections sections) {
        sizeBytes += bytesOf(sections) - bytesOf(entries.put(place, sections));
        while (sizeBytes > BYTES_MAX) {
            sizeBytes -=
                    bytesOf(Objects.requireNonNull(entries.pollFirstEntry()).getValue());
        }
    }

    private static long bytesOf(@Nullable Sections sections) {
        return sections == null ? 0 : ENTRY_BYTES + sections.sizeBytes();
    }
}
