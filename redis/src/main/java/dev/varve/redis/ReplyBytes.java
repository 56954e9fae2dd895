package dev.varve.redis;

import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Result;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Encodes a reply into an array, which becomes the result of an operation. Not thread-safe. */
public final class ReplyBytes extends RespEncoder {

    private static final int FIRST_BYTES = 32;

    /** The array grows by half beyond this size, so that a reply near a limit for memory still fits. */
    private static final int DOUBLED_BYTES_MAX = 64 << 10;

    /** Room for the line end that follows a large value. */
    private static final int END_BYTES = 2;

    private final @Nullable KeyView view;

    /** What the earlier operations of a transaction or pipeline keep. */
    private final long heldBeforeBytes;

    private byte[] bytes = new byte[FIRST_BYTES];
    private int length;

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
        if (needed > bytes.length) {
            long step = bytes.length < DOUBLED_BYTES_MAX ? bytes.length : bytes.length / 2;
            long capacity = Math.max(needed + END_BYTES, bytes.length + step);
            if (view != null) {
                view.hold(capacity - bytes.length);
            }
            bytes = Arrays.copyOf(bytes, Math.toIntExact(capacity));
        }
    }

    /** Drops what was written so far. */
    public void clear() {
        length = 0;
    }

    /** Returns the reply. Nothing may be written afterwards. */
    public byte[] bytes() {
        return length == bytes.length ? bytes : Arrays.copyOf(bytes, length);
    }

    /**
     * Returns the reply as the result of an operation; see {@link Plan#encoded}. That ends the operation, so of all the
     * memory that it has counted, only the reply stays.
     */
    public Result result() {
        long keptBytes = heldBeforeBytes + bytes.length - FIRST_BYTES;
        if (view != null && view.heldBytes() > keptBytes) {
            view.hold(keptBytes - view.heldBytes());
        }
        return new Result(null, 0, bytes());
    }
}
