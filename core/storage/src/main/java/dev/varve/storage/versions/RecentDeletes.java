package dev.varve.storage.versions;

import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Tells whether users' keys were deleted after a revision, which the index forgets. It errs only towards "deleted", and
 * compares {@linkplain CommitRevision commit revisions}.
 *
 * <p>A few pages list the latest deletes exactly. {@link DeletedPrefixes} summarizes all deletes since the store was
 * opened. So the answer is wrong only if the revision is older than the pages, <em>and</em> keys with the same prefix
 * were deleted since; or if it is older than the checkpoint from which the store was opened.
 *
 * <p>One thread at a time applies frames, and any thread asks. A delete is noted before it becomes visible, so a reader
 * asks after it has read the index.
 */
public final class RecentDeletes {

    /** A page has about a thousand deletes of keys of 20 bytes. */
    public static final int PAGE_BYTES = 32 << 10;

    /** Keys that agree in so many bytes count as one key. */
    private static final int KEY_BYTES_MAX = 1 << 10;

    /** An entry is {@code revision:i64 startLength:i16 endLength:i16 start end}. */
    private static final int HEAD_BYTES = Long.BYTES + 2 * Short.BYTES;

    /** The length of the end in the entry of a single key. */
    private static final int ONE_KEY = -1;

    private static final byte[] NO_BOUND = {};

    /** Entries never change, and a page is never used again. So readers need no lock. */
    private static final class Page {
        final ByteBuffer entries;

        /** No delete before this page has a higher revision. */
        final long before;

        volatile int length;

        Page(int bytes, long before) {
            this.entries = ByteBuffer.allocate(bytes);
            this.before = before;
        }

        /** An empty end stands for no bound, here and in the entries. */
        boolean has(byte[] start, byte[] end, long after) {
            byte[] bytes = entries.array();
            for (int at = 0, limit = length; at < limit; ) {
                int from = at + HEAD_BYTES;
                int to = from + entries.getShort(at + Long.BYTES);
                int endLength = entries.getShort(at + Long.BYTES + Short.BYTES);
                boolean beginsBeforeEnd =
                        entries.getLong(at) > after && (end.length == 0 || compare(bytes, from, to, end) < 0);
                at = to + Math.max(0, endLength);
                if (beginsBeforeEnd
                        && (endLength == ONE_KEY
                                ? compare(bytes, from, to, start) >= 0
                                : endLength == 0 || compare(bytes, to, at, start) > 0)) {
                    return true;
                }
            }
            return false;
        }

        private static int compare(byte[] bytes, int from, int to, byte[] bound) {
            return Arrays.compareUnsigned(bytes, from, to, bound, 0, bound.length);
        }
    }

    private final long openedRevision;
    private final int pagesMax;
    private final DeletedPrefixes prefixes = new DeletedPrefixes();

    /** The newest page is first. It has no bytes until something is deleted. */
    private volatile Page[] pages;

    /** No delete so far has a higher revision. */
    private long latest;

    /** The commit revision of the write that is being applied. */
    private long commitRevision;

    /** @param openedRevision the object learns of all deletes after this revision */
    public RecentDeletes(long openedRevision, int pagesMax) {
        this.openedRevision = openedRevision;
        this.pagesMax = pagesMax;
        this.latest = openedRevision;
        this.pages = new Page[] {new Page(0, openedRevision)};
    }

    /** Takes each frame that is about to be applied, with the revision of its write. */
    public void applying(FrameCursor frame, long revision) {
        commitRevision = CommitRevision.namedBy(frame, frame.first() ? revision : commitRevision);
        if (frame.kind() == FrameKind.DELETE && frame.keyspace() == Frames.USER) {
            noteKey(frame);
        } else if (frame.kind() == FrameKind.RANGE_DELETE && frame.keyspace() == Frames.USER) {
            noteRange(frame.key(), frame.valueLength() == 0 ? null : frame.value());
        }
    }

    private void noteKey(FrameCursor frame) {
        int length = Math.min(frame.keyLength(), KEY_BYTES_MAX);
        Page page = begin(length, ONE_KEY);
        int from = page.length + HEAD_BYTES;
        frame.payload().get(frame.keyOffset(), page.entries.array(), from, length);
        prefixes.noteKey(page.entries.array(), from, length, commitRevision);
        page.length = from + length;
    }

    private void noteRange(byte[] first, byte @Nullable [] beyond) {
        if (isEmpty(first, beyond)) {
            return;
        }
        byte[] start = cut(first);
        byte[] end = endOf(beyond);
        Page page = begin(start.length, end.length);
        int from = page.length + HEAD_BYTES;
        page.entries.put(from, start).put(from + start.length, end);
        prefixes.noteRange(start, end, commitRevision);
        page.length = from + start.length + end.length;
    }

    /** Writes the head of an entry, and returns its page. */
    private Page begin(int startLength, int endLength) {
        Page page = pages[0];
        if (page.length + HEAD_BYTES + startLength + Math.max(0, endLength) > page.entries.capacity()) {
            page = new Page(PAGE_BYTES, latest);
            Page[] next = new Page[Math.min(pages.length + 1, pagesMax)];
            System.arraycopy(pages, 0, next, 1, next.length - 1);
            next[0] = page;
            pages = next;
        }
        latest = Math.max(latest, commitRevision);
        int at = page.length;
        page.entries
                .putLong(at, commitRevision)
                .putShort(at + Long.BYTES, (short) startLength)
                .putShort(at + Long.BYTES + Short.BYTES, (short) endLength);
        return page;
    }

    /**
     * Returns false if no key of a range was deleted after a revision. A delete counts also if its key was absent.
     *
     * @param first the start of the range, or null for no bound
     * @param beyond its end, which is exclusive, or null for no bound
     * @param beforePage runs before each page that is searched, which takes about ten microseconds
     */
    public boolean mayHave(byte @Nullable [] first, byte @Nullable [] beyond, long after, Runnable beforePage) {
        if (isEmpty(first, beyond)) {
            return false;
        } else if (after < openedRevision) {
            return true;
        }
        byte[] start = cut(first);
        byte[] end = endOf(beyond);
        if (prefixes.latest(start, end) <= after) {
            return false;
        }
        for (Page page : pages) {
            beforePage.run();
            if (page.has(start, end, after)) {
                return true;
            } else if (page.before <= after) {
                return false;
            }
        }
        return true;
    }

    /** Returns whether the pages list all deletes after a revision, so that {@link #mayHave} is exact. */
    public boolean listsAllAfter(long revision) {
        Page[] listed = pages;
        return listed[listed.length - 1].before <= revision;
    }

    private static boolean isEmpty(byte @Nullable [] first, byte @Nullable [] beyond) {
        return beyond != null && Arrays.compareUnsigned(first == null ? NO_BOUND : first, beyond) >= 0;
    }

    /** Returns an end before which all keys of a range lie when they are cut. */
    private static byte[] endOf(byte @Nullable [] beyond) {
        return beyond == null || beyond.length <= KEY_BYTES_MAX
                ? cut(beyond)
                : Arrays.copyOf(cut(beyond), KEY_BYTES_MAX + 1);
    }

    private static byte[] cut(byte @Nullable [] key) {
        return key == null ? NO_BOUND : key.length <= KEY_BYTES_MAX ? key : Arrays.copyOf(key, KEY_BYTES_MAX);
    }
}
