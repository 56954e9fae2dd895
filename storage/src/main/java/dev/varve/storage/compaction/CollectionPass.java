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
 * all victims are deleted at its end. Judged by the size of the files, collection would seem to fall behind while it
 * advances, and writers would be slowest just before the end. The debt therefore leaves out the part of each victim
 * that the pass has dealt with.
 *
 * @param referencedAtStart the bytes of each victim to which tables pointed at the start, by segment id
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
     * Starts a pass.
     *
     * @param roomBytes the free space of the disk
     * @return {@link #NONE} if the disk has so little space that only the real size of the files may count
     */
    public static CollectionPass start(Set<Long> victims, List<Collectable> segments, SpaceUse use, long roomBytes) {
        long victimBytes = segments.stream()
                .filter(segment -> victims.contains(segment.id()))
                .mapToLong(Collectable::sizeBytes)
                .sum();
        return roomBytes < ROOM_FACTOR * victimBytes
                ? NONE
                : new CollectionPass(victims.stream()
                        .collect(Collectors.toUnmodifiableMap(
                                id -> id, id -> use.referenced().getOrDefault(id, 0L))));
    }

    /** Returns the bytes of the remaining victims that the pass has dealt with. */
    public long doneBytes(List<Collectable> segments, SpaceUse use) {
        double done = 0;
        for (Collectable segment : segments) {
            long atStart = referencedAtStart.getOrDefault(segment.id(), 0L);
            if (atStart > 0) {
                double left = (double) use.referenced().getOrDefault(segment.id(), 0L) / atStart;
                done += segment.sizeBytes() * Math.max(0, 1 - left);
            }
        }
        return (long) done;
    }
}
