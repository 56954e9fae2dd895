package dev.varve.storage.index;

import static dev.varve.storage.index.PagedBlock.PAGE_BYTES;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.io.ScanGuard;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Searches and iterates over a {@link PagedBlock}. It copies the bytes that it needs into a small window, so an entry
 * may span any number of pages. Lookups reuse it, so that they create no garbage. Not thread-safe.
 */
final class PagedCursor {

    /** A search copies this many bytes of an entry at a restart, unless its key is longer. */
    private static final int PROBE_BYTES = 64;

    /** An iteration copies this many bytes at once, unless a key or payload is longer. */
    private static final int WINDOW_BYTES = 512;

    /** Three lengths of five bytes. */
    private static final int HEADER_BYTES_MAX = 15;

    private static final int NO_PAGE = -1;

    /** Null if the cursor reads past the cache. */
    private final @Nullable BlockCache cache;

    private final Page entryPage = new Page();
    private final Page restartPage = new Page();
    private final ByteBuffer restart = ByteBuffer.allocate(Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
    private @Nullable PagedBlock block;
    private ScanGuard guard = ScanGuard.NONE;
    private int entriesEnd;

    /** The bytes of the block from {@link #windowStart} to {@link #windowEnd}. */
    private ByteBuffer window = ByteBuffer.allocate(WINDOW_BYTES);

    private int windowStart;
    private int windowEnd;

    /** The current entry. */
    private byte[] key = new byte[64];

    private int keyLength;
    private int payloadStart;
    private int payloadLength;

    /** The offset of the next entry. It is 0 if there is no current entry. */
    private int next;

    /** The entry that {@link #parse} has read. Its unshared bytes begin at the offset {@link #at}. */
    private int shared;

    private int unshared;
    private int parsedPayloadLength;
    private int at;

    /** @param cache null to read past the cache */
    PagedCursor(@Nullable BlockCache cache) {
        this.cache = cache;
    }

    /** Moves before the first entry of a block. */
    PagedCursor open(PagedBlock newBlock, ScanGuard newGuard) {
        block = newBlock;
        guard = newGuard;
        entriesEnd = newBlock.entriesEnd();
        entryPage.number = NO_PAGE;
        restartPage.number = NO_PAGE;
        windowEnd = windowStart;
        next = 0;
        keyLength = 0;
        return this;
    }

    /** Drops the block, and the memory for long entries. */
    void close() {
        block = null;
        guard = ScanGuard.NONE;
        window = window.capacity() > PAGE_BYTES ? ByteBuffer.allocate(WINDOW_BYTES) : window;
        key = key.length > PAGE_BYTES ? new byte[64] : key;
    }

    private PagedBlock block() {
        return Objects.requireNonNull(block);
    }

    /**
     * Moves to the last entry whose key is less than the target, or equal to it if {@code inclusive} is set.
     *
     * @return false if there is none. The cursor is then before the first entry
     */
    boolean seekBelow(byte[] target, int length, boolean inclusive) throws IOException {
        guard.spend(1);
        int low = 0;
        int high = block().restarts() - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            moveBeforeRestart(middle);
            parse(PROBE_BYTES);
            if (isParsedBelow(target, length, inclusive)) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        moveBeforeRestart(low);
        var _ = advance(target, length, inclusive, Integer.MAX_VALUE);
        return next > 0;
    }

    /** Like an inclusive {@link #seekBelow}, but iterates instead if the target lies within some further entries. */
    boolean seekNear(byte[] target, int length, int steps) throws IOException {
        boolean isAhead = next > 0 && Arrays.compareUnsigned(key, 0, keyLength, target, 0, length) <= 0;
        return (isAhead && advance(target, length, true, steps)) || seekBelow(target, length, true);
    }

    /** Iterates while the next key is below the target. Returns false if the steps do not suffice. */
    private boolean advance(byte[] target, int length, boolean inclusive, int steps) throws IOException {
        for (int i = 0; i < steps; i++) {
            if (next == entriesEnd) {
                return true;
            }
            parse(WINDOW_BYTES);
            if (!isParsedBelow(target, length, inclusive)) {
                return true;
            }
            accept();
        }
        return false;
    }

    /** Moves before the entry at a restart. */
    void moveBeforeRestart(int number) throws IOException {
        restartPage.copy(entriesEnd + Integer.BYTES * number, restart.array(), Integer.BYTES);
        next = restart.getInt(0);
        keyLength = 0;
        if (next < 0 || next >= entriesEnd) {
            throw damaged("a restart points outside the block");
        }
    }

    /** True if there is a further entry. */
    boolean hasNext() {
        return next < entriesEnd;
    }

    /** Moves to the next entry; false if there is none. */
    boolean next() throws IOException {
        if (!hasNext()) {
            return false;
        }
        parse(WINDOW_BYTES);
        accept();
        return true;
    }

    /** Reads the lengths of the next entry, and brings its unshared bytes into the window. */
    private void parse(int wanted) throws IOException {
        at = next;
        load(at, Math.min(HEADER_BYTES_MAX, entriesEnd - at), wanted);
        shared = varint();
        unshared = varint();
        parsedPayloadLength = varint();
        if ((long) unshared + parsedPayloadLength > entriesEnd - at) {
            throw damaged("an entry reaches beyond the end of the block");
        }
        if (shared > keyLength) {
            throw damaged("a key shares more bytes than the previous key has");
        }
        load(at, unshared, wanted);
    }

    private int varint() throws CorruptionException {
        byte[] bytes = window.array();
        int value = 0;
        for (int weight = 1; weight != 0 && at < windowEnd; weight <<= 7) { // As in BlockCursor.
            int b = bytes[at++ - windowStart];
            value |= (b & 0x7f) * weight;
            if (b >= 0 && value >= 0) {
                return value;
            }
        }
        throw damaged("a length is invalid");
    }

    /** The current key must not be above the target. So if its shared bytes differ from the target, they are less. */
    private boolean isParsedBelow(byte[] target, int length, boolean inclusive) {
        if (shared > length || !Arrays.equals(key, 0, shared, target, 0, shared)) {
            return true;
        }
        int from = at - windowStart;
        int order = Arrays.compareUnsigned(window.array(), from, from + unshared, target, shared, length);
        return order < 0 || (inclusive && order == 0);
    }

    /** Makes the parsed entry the current one. */
    private void accept() {
        keyLength = shared + unshared;
        if (keyLength > key.length) {
            key = Arrays.copyOf(key, Math.max(keyLength, 2 * key.length));
        }
        System.arraycopy(window.array(), at - windowStart, key, shared, unshared);
        payloadStart = at + unshared;
        payloadLength = parsedPayloadLength;
        next = payloadStart + payloadLength;
    }

    /** Brings the needed bytes into the window, and up to {@code wanted} bytes if they are in the same page. */
    private void load(int from, int needed, int wanted) throws IOException {
        if (from >= windowStart && from + needed <= windowEnd) {
            return;
        }
        int bytes = Math.max(needed, Math.min(wanted, Math.min(entriesEnd - from, PAGE_BYTES - from % PAGE_BYTES)));
        if (bytes > window.capacity()) {
            window = ByteBuffer.allocate(bytes);
        }
        windowEnd = windowStart; // Stays so if the page cannot be read.
        entryPage.copy(from, window.array(), bytes);
        windowStart = from;
        windowEnd = from + bytes;
    }

    /** A copy of the key. */
    byte[] key() {
        return Arrays.copyOf(key, keyLength);
    }

    /** The payload of the entry, from position to limit; valid until the next call. */
    ByteBuffer payload() throws IOException {
        load(payloadStart, payloadLength, WINDOW_BYTES);
        int from = payloadStart - windowStart;
        return window.clear().limit(from + payloadLength).position(from);
    }

    /** An exception about the contents of the block. */
    CorruptionException damaged(@Nullable String reason) {
        return block().damaged(String.valueOf(reason));
    }

    /** The page that was read last: in the cache if there is a ticket, and else in a buffer. */
    private final class Page {

        private final ByteBuffer own = ByteBuffer.allocate(PAGE_BYTES);
        private int number = NO_PAGE;
        private long ticket;

        /** Copies bytes of the block to index 0 of the target. */
        void copy(int from, byte[] target, int length) throws IOException {
            for (int done = 0; done < length; ) {
                int start = (from + done) % PAGE_BYTES;
                int bytes = Math.min(length - done, PAGE_BYTES - start);
                turnTo((from + done) / PAGE_BYTES);
                if (cache == null || ticket == BlockCache.NONE) {
                    System.arraycopy(own.array(), start, target, done, bytes);
                } else {
                    cache.memory(BlockCache.chunkOf(ticket))
                            .get(BlockCache.frameOf(ticket) + start, target, done, bytes);
                    if (!cache.holds(ticket)) {
                        number = NO_PAGE;
                        continue;
                    }
                }
                done += bytes;
            }
        }

        private void turnTo(int page) throws IOException {
            if (page == number) {
                return;
            }
            number = NO_PAGE;
            PagedBlock paged = block();
            ticket = cache == null ? BlockCache.NONE : cache.find(paged.file().number(), paged.offsetOf(page));
            if (ticket == BlockCache.NONE) {
                paged.read(page, own, guard);
                if (cache != null) {
                    paged.file().keep(paged.offsetOf(page), own.limit(), own);
                }
            }
            number = page;
        }
    }
}
