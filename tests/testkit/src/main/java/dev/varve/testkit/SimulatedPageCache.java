package dev.varve.testkit;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;
import java.util.stream.LongStream;

/**
 * A page cache that starts empty, and counts how often readers wait. Its device is as slow as can be: it serves pages
 * in the order of their requests, and only while a reader waits. Not thread-safe.
 */
final class SimulatedPageCache {

    private static final int PAGE_BYTES = 4096;

    private record Page(SectorFile file, long number) {}

    private final Set<Page> resident = new HashSet<>();
    private final SequencedSet<Page> requested = new LinkedHashSet<>();
    private long waits;

    private static List<Page> pages(SectorFile file, long position, long bytes) {
        return LongStream.range(position / PAGE_BYTES, Math.ceilDiv(position + bytes, PAGE_BYTES))
                .mapToObj(number -> new Page(file, number))
                .toList();
    }

    boolean has(SectorFile file, long position, long bytes) {
        return resident.containsAll(pages(file, position, bytes));
    }

    void hint(SectorFile file, long position, long bytes) {
        pages(file, position, bytes).stream()
                .filter(page -> !resident.contains(page))
                .forEach(requested::add);
    }

    void read(SectorFile file, long position, long bytes) {
        hint(file, position, bytes);
        waits += has(file, position, bytes) ? 0 : 1;
        while (!has(file, position, bytes)) {
            resident.add(requested.removeFirst());
        }
    }

    long waits() {
        return waits;
    }
}
