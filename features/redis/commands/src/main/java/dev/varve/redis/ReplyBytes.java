package dev.varve.redis;

import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes a reply into an array, which becomes the result of an operation. A long reply is kept in parts, and large
 * values are such parts themselves. So each byte is copied once, when the parts are joined. Not thread-safe.
 */
public final class ReplyBytes extends RespEncoder {

    private static final int FIRST_BYTES = 32;

    /** The array stops growing at this size. A value of this size is not copied into it. */
    private static final int PART_BYTES = 64 << 10;

    /** Room for the line end that follows a large value. */
    private static final int END_BYTES = 2;

    private final @Nullable KeyView view;

    /** What the earlier operations of a transaction or pipeline keep. */
    private final long heldBeforeBytes;

    private byte[] bytes = new byte[FIRST_BYTES];
    private int length;

    /** What precedes {@link #bytes}; null for a short reply. */
    private @Nullable List<byte[]> parts;

    private long partsBytes;

    /** Creates a reply whose memory nobody counts. */
    public ReplyBytes(boolean version3) {
        this(version3, null);
    }

    /** @param view counts the memory of the reply, and stops the operation if that is too much */
    public ReplyBytes(boolean version3, @Nullable KeyView view) {
        super(version3);
        this.view = view;
        this.heldBeforeBytes = view == null ? 0 : view.heldBytes();
    }

    @Override
    public void encoded(byte[] more) {
        if (more.length >= PART_BYTES) {
            endPart();
            addPart(more);
            return;
        }
        reserve(more.length);
        System.arraycopy(more, 0, bytes, length, more.length);
        length += more.length;
    }

    @Override
    protected void put(char character) {
        reserve(1);
        bytes[length++] = (byte) character;
    }

    private void reserve(int more) {
        long needed = (long) length + more;
        if (needed > bytes.length && bytes.length >= PART_BYTES) {
            endPart();
        } else if (needed > bytes.length) {
            int capacity = (int) Math.max(needed + END_BYTES, 2L * bytes.length);
            hold(capacity - bytes.length);
            bytes = Arrays.copyOf(bytes, capacity);
        }
    }

    private void endPart() {
        if (length > 0) {
            addPart(Arrays.copyOf(bytes, length));
            length = 0;
        }
    }

    private void addPart(byte[] part) {
        hold(part.length);
        parts = parts == null ? new ArrayList<>() : parts;
        parts.add(part);
        partsBytes += part.length;
    }

    private void hold(int more) {
        if (view != null) {
            view.hold(more);
        }
    }

    /** Drops what was written so far. */
    public void clear() {
        length = 0;
        parts = null;
        partsBytes = 0;
    }

    /** Returns the reply. Nothing may be written afterwards. */
    public byte[] bytes() {
        if (parts == null) {
            return length == bytes.length ? bytes : Arrays.copyOf(bytes, length);
        } else if (parts.size() == 1 && length == 0) {
            return parts.getFirst();
        }
        ByteBuffer whole = ByteBuffer.allocate(Math.toIntExact(partsBytes + length));
        parts.forEach(whole::put);
        return whole.put(bytes, 0, length).array();
    }

    /**
     * Returns the reply as the result of an operation; see {@link Plan#encoded}. That ends the operation, so of all the
     * memory that it has counted, only the reply stays.
     */
    public Result result() {
        long keptBytes = heldBeforeBytes + (parts == null ? bytes.length - FIRST_BYTES : partsBytes + length);
        if (view != null && view.heldBytes() > keptBytes) {
            view.hold(keptBytes - view.heldBytes());
        }
        return new Result(null, 0, bytes());
    }
}
