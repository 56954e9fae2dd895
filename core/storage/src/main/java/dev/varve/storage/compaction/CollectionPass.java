package dev.varve.storage.compaction;

import dev.varve.storage.compaction.SpaceUse.Collectable;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Measures the progress of a pass of collection.
 *
 * <p>After random writes every table points to every victim. So the files grow throughout a pass, by its copies, and
 * a victim is deleted only when all tables have been rewritten. Judged by the size of the files, collection would seem
 * to fall behind while it advances, and writers would be slowest just before the end. The debt therefore leaves out the
 * part of each victim that the pass has dealt with.
 *
 * @param referencedAtStart the bytes of each victim to which tables pointed when it became a victim, by segment id
 */
public record CollectionPass(Map<Long, Long> referencedAtStart) {

    /** Stands for no pass, and for a pass whose progress does not count. */
    public static final CollectionPass NONE = new CollectionPass(Map.of());

    /**
     * Writers that are slowed less can add as much as the victims' size to the files. The disk must have room for this
     * multiple of it, which also covers the copies.
     */
    private static final int ROOM_FACTOR = 2;

    /**
     * Returns the pass with these victims. Those that this one has keep their progress.
     *
     * @param roomBytes the free space of the disk
     * @return {@link #NONE} if the disk has so little space that only the real size of the files may count
     */
    public CollectionPass with(Set<Long> victims, List<Collectable> segments, SpaceUse use, long roomBytes) {
        long victimBytes = segments.stream()
                .filter(segment -> victims.contains(segment.id()))
                .mapToLong(Collectable::sizeBytes)
                .sum();
        return roomBytes < ROOM_FACTOR * victimBytes
                ? NONE
                : new CollectionPass(victims.stream()
                        .collect(Collectors.toUnmodifiableMap(
                                id -> id,
                                id -> referencedAtStart.getOrDefault(
                                        id, use.referenced().bytesIn(id)))));
    }

    /** Returns the bytes of the remaining victims that the pass has dealt with. */
    public long doneBytes(List<Collectable> segments, SpaceUse use) {
        double done = 0;
        for (Collectable segment : segments) {
            long atStart = referencedAtStart.getOrDefault(segment.id(), 0L);
            if (atStart > 0) {
                double left = (double) use.referenced().bytesIn(segment.id()) / atStart;
                done += segment.sizeBytes() * Math.max(0, 1 - left);
            }
        }
        return (long) done;
    }
}
