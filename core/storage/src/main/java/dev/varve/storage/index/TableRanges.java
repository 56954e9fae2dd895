package dev.varve.storage.index;

import dev.varve.storage.format.BlockBuilder;
import dev.varve.storage.index.RangeTombstones.Fragment;
import dev.varve.storage.io.ScanGuard;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads the range tombstones of a table from its {@link RangeTombstoneBlock}, on demand. Lookups and samples read
 * through the block cache, and cursors past it. Thread-safe.
 */
public final class TableRanges implements FragmentSource {

    /** The result of a lookup in memory that would have to read from the device. */
    public static final long COLD = -1;

    /** A cursor iterates over up to this many fragments before it searches. */
    private static final int NEAR_FRAGMENTS = 256;

    /** Opens the table. */
    interface Opener {
        /** Returns null if the table has no range tombstones. */
        @Nullable
        PagedBlock open(ScanGuard guard) throws IOException;
    }

    /**
     * Some fragments at equal distances.
     *
     * @param each number of fragments of the table for each one of the sample
     */
    public record Sample(List<Fragment> fragments, int each) {}

    /** Stops a lookup that would wait for the device. */
    private static final class Cold extends Error {
        private static final long serialVersionUID = 1;

        Cold() {
            super(null, null, false, false);
        }
    }

    private static final ScanGuard RESIDENT = new ScanGuard() {
        @Override
        public boolean avoidsDisk() {
            return true;
        }

        @Override
        public void beforeDisk() {
            throw new Cold();
        }

        @Override
        public void spend(int steps) {}
    };

    private final long count;
    private final BlockCache cache;
    private final Opener opener;

    /** @param count the number of range tombstones in the manifest. If it is 0, the table is never opened */
    TableRanges(long count, BlockCache cache, Opener opener) {
        this.count = count;
        this.cache = cache;
        this.opener = opener;
    }

    private @Nullable PagedBlock block(ScanGuard guard) throws IOException {
        return count == 0 ? null : opener.open(guard);
    }

    /**
     * Like {@link RangeTombstones#covering}.
     *
     * @param resident true to read only from memory
     * @return {@link #COLD} if {@code resident} is set and a page is not in memory
     */
    public long covering(byte[] key, long maxRevision, boolean resident) throws IOException {
        ScanGuard guard = resident ? RESIDENT : ScanGuard.NONE;
        PagedCursor cursor = cache.takePagedCursor();
        try {
            PagedBlock block = block(guard);
            return block != null && cursor.open(block, guard).seekBelow(key, key.length, true)
                    ? RangeTombstoneBlock.covering(cursor.payload(), key, maxRevision)
                    : 0;
        } catch (Cold _) {
            return COLD;
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw cursor.damaged(e.getMessage());
        } finally {
            cache.giveBack(cursor);
        }
    }

    /** Like {@link RangeTombstones#narrow}. */
    public void narrow(Stretch stretch, byte[] key, long maxRevision, ScanGuard guard) throws IOException {
        PagedBlock block = block(guard);
        if (block == null) {
            return;
        }
        PagedCursor cursor = cache.takePagedCursor().open(block, guard);
        try {
            Fragment before = cursor.seekBelow(key, key.length, true) ? fragment(cursor) : null;
            if (before != null && Arrays.compareUnsigned(key, before.end()) < 0) {
                stretch.cover(before.newest(maxRevision));
                stretch.narrow(before.start(), before.end());
            } else {
                stretch.narrow(before == null ? null : before.end(), cursor.next() ? cursor.key() : null);
            }
        } finally {
            cache.giveBack(cursor);
        }
    }

    private static Fragment fragment(PagedCursor cursor) throws IOException {
        try {
            return RangeTombstoneBlock.fragment(cursor.key(), cursor.payload());
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw cursor.damaged(e.getMessage());
        }
    }

    private @Nullable PagedCursor pastCache() throws IOException {
        PagedBlock block = block(ScanGuard.NONE);
        return block == null ? null : new PagedCursor(null).open(block, ScanGuard.NONE);
    }

    @Override
    public FragmentCursor cursor() {
        return new FragmentCursor() {
            private @Nullable PagedCursor entries;

            @Override
            @Nullable
            Fragment find(byte[] key) throws IOException {
                PagedCursor cursor = entries == null ? pastCache() : entries;
                if (cursor == null) {
                    return null;
                }
                entries = null; // After a failure, its position is unknown.
                Fragment found = cursor.seekNear(key, key.length, NEAR_FRAGMENTS) ? fragment(cursor) : null;
                if (found == null || Arrays.compareUnsigned(found.end(), key) <= 0) {
                    found = cursor.next() ? fragment(cursor) : null;
                }
                entries = cursor;
                return found;
            }
        };
    }

    /** Takes all fragments if there are few, and otherwise about {@code most}. */
    public Sample sample(int most) throws IOException {
        PagedBlock block = block(ScanGuard.NONE);
        if (block == null) {
            return new Sample(List.of(), 1);
        }
        long fragmentsMax = Math.min(count, (long) block.restarts() * BlockBuilder.RESTART_INTERVAL);
        int step = (int) (1 + fragmentsMax / most);
        PagedCursor cursor = cache.takePagedCursor().open(block, ScanGuard.NONE);
        try {
            return new Sample(every(step, fragmentsMax, cursor), step);
        } finally {
            cache.giveBack(cursor);
        }
    }

    private static List<Fragment> every(int step, long fragmentsMax, PagedCursor cursor) throws IOException {
        List<Fragment> sample = new ArrayList<>();
        for (long i = 0; i < fragmentsMax; i += step) {
            cursor.moveBeforeRestart((int) (i / BlockBuilder.RESTART_INTERVAL));
            for (long skipped = 0; skipped <= i % BlockBuilder.RESTART_INTERVAL; skipped++) {
                if (!cursor.next()) {
                    return sample;
                }
            }
            sample.add(fragment(cursor));
        }
        return sample;
    }

    /** Reads the whole block, and verifies its checksums, and the order and number of its range tombstones. */
    void verify() throws IOException {
        PagedBlock block = block(ScanGuard.NONE);
        if (block == null) {
            return;
        }
        block.verify();
        PagedCursor cursor = new PagedCursor(null).open(block, ScanGuard.NONE);
        long found = 0;
        byte[] last = new byte[0];
        while (cursor.next()) {
            Fragment fragment = fragment(cursor);
            if (Arrays.compareUnsigned(fragment.start(), last) < 0) {
                throw cursor.damaged("the fragments of range tombstones are not disjoint and in order");
            }
            last = fragment.end();
            found += fragment.revisions().length;
        }
        if (found != count) {
            throw cursor.damaged("it has " + found + " range tombstones instead of " + count);
        }
    }
}
