package dev.varve.storage.versions;

import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.LostSpans;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.RevisionGap;
import java.io.IOException;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@linkplain RevisionGap gaps} of a store, in memory. A client whose revision lies in a gap has seen a write that
 * may be lost. Each gap is known here before a later revision is visible.
 *
 * <p>Thread safety: one thread at a time loads or applies; any thread reads.
 */
public final class RevisionGaps {

    /** Beyond this number the two oldest gaps become one, and the revisions between them count as lost. */
    public static final int GAPS_MAX = 1024;

    private static final Logger logger = LoggerFactory.getLogger(RevisionGaps.class);

    private final ConcurrentNavigableMap<Long, RevisionGap> byEnd = new ConcurrentSkipListMap<>();

    /** The gaps of the shards that merges have taken keys from. */
    private volatile LostSpans ofSources = LostSpans.NONE;

    /** The start of the last gap that was {@linkplain #announce announced}, or -1. */
    private volatile long announcedStart = -1;

    /** Reads the rows of a store. If they are damaged, all revisions before the present one count as lost. */
    public void load(RangeReader rows) {
        try {
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                put(row.key(), row.value());
            }
        } catch (IOException e) {
            logger.warn("cannot read which revisions the store has skipped; earlier watches cannot resume", e);
            byEnd.put(rows.revision(), new RevisionGap(-1, rows.revision(), RevisionGap.RESTART));
        }
    }

    /** Notes a frame of the system keyspace that is about to be applied. */
    public void applying(FrameCursor frame) {
        if (frame.keyLength() == 0 || frame.payload().get(frame.keyOffset()) != RevisionGap.KIND) {
            return;
        }
        byte[] key = frame.key();
        if (frame.kind() == FrameKind.PUT) {
            put(key, frame.value());
        } else if (frame.kind() == FrameKind.DELETE) {
            byEnd.values().removeIf(gap -> Arrays.equals(gap.key(), key));
        }
    }

    private void put(byte[] key, byte[] value) {
        RevisionGap gap = RevisionGap.of(key, value);
        if (gap != null) {
            byEnd.put(gap.end(), gap);
        } else if (LostSpans.isKey(key)) {
            ofSources = LostSpans.decode(value);
        }
    }

    /**
     * Adds a new gap to the frames of an entry, and returns the revision frame that must begin the entry. Further
     * entries may repeat that until the store {@linkplain #has has} the gap.
     *
     * @param usual the revision frame that the entry would get without the gap, or null
     * @param first true if the entry has no write to which the rows can belong
     */
    public RevisionFrame record(RevisionGap gap, @Nullable RevisionFrame usual, FrameEncoder frames, boolean first) {
        gap.addTo(frames, first);
        RevisionGap[] known = byEnd.headMap(gap.end()).values().toArray(RevisionGap[]::new);
        if (known.length >= GAPS_MAX) {
            new RevisionGap(known[0].start(), known[1].end(), known[1].recovery()).addTo(frames, false);
            frames.add(FrameKind.DELETE, false, Frames.SYSTEM, known[0].key(), new byte[0]);
        }
        return usual == null
                ? new RevisionFrame(gap.end() + 1, RevisionFrame.SETTLES_ALL)
                : new RevisionFrame(Math.max(gap.end() + 1, usual.leastRevision()), usual.settledLimit());
    }

    /** Returns the gap of a shard whose nodes have started. It keeps the identity of the last recovery. */
    public RevisionGap ofStart(long start, long end) {
        Map.Entry<Long, RevisionGap> newest = byEnd.lastEntry();
        return new RevisionGap(
                start,
                end,
                newest == null ? RevisionGap.RESTART : newest.getValue().recovery());
    }

    /** Returns the revisions of which the keys of this store may lack a write. */
    public LostSpans lost() {
        return ofSources.with(byEnd.values().stream(), GAPS_MAX);
    }

    /** Returns whether a revision is among the {@link #lost} ones. */
    public boolean mayHaveLost(long revision) {
        return around(revision) != null || ofSources.contains(revision);
    }

    /** Adds the {@link #lost} revisions of a merge's source to the write that decides the merge. */
    public void inherit(LostSpans ofSource, FrameEncoder frames) {
        if (!ofSource.isEmpty()) {
            ofSources.with(ofSource.spans().stream(), GAPS_MAX).addTo(frames);
        }
    }

    /** Notes that the next write will record a gap behind the visible revision. */
    public void announce(long visibleRevision) {
        announcedStart = visibleRevision;
    }

    /** Returns whether a revision lies in a gap that is announced, but not visible yet. */
    public boolean isAnnounced(long revision, long visibleRevision) {
        return visibleRevision <= announcedStart && announcedStart < revision;
    }

    /** Returns whether a gap has been applied. */
    public boolean has(RevisionGap gap) {
        return byEnd.containsKey(gap.end());
    }

    /** Returns whether the newest gap is that of a {@linkplain RevisionGap#recovery(long, int, int) recovery}. */
    public boolean endsWith(long recovery) {
        Map.Entry<Long, RevisionGap> newest = byEnd.lastEntry();
        return newest != null && newest.getValue().recovery() == recovery;
    }

    /** Returns the end of the {@link #lost} revisions, or 0. */
    public long end() {
        Map.Entry<Long, RevisionGap> newest = byEnd.lastEntry();
        return Math.max(newest == null ? 0 : newest.getKey(), ofSources.end());
    }

    /** Returns the newest gap that has a revision, or null. The gaps of a shard may overlap. */
    public @Nullable RevisionGap around(long revision) {
        RevisionGap found = null;
        for (RevisionGap gap : byEnd.tailMap(revision, false).values()) {
            found = gap.contains(revision) ? gap : found;
        }
        return found;
    }

    /** Returns about how many revisions from one to another were not skipped, and at least 1. Both are inclusive. */
    public long count(long first, long last) {
        long count = last - first + 1;
        for (RevisionGap gap : byEnd.subMap(first, true, last, true).values()) {
            count -= gap.end() - Math.max(gap.start(), first - 1);
        }
        return Math.max(1, count);
    }
}
