package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.ValueSegmentFooter;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Reads and verifies the frames of a value segment: see docs/formats/values.md. Used by one thread. */
public final class ValueSegmentScanner {

    private static final int WINDOW_BYTES = 1 << 20;

    private final StoreFile file;
    private final FileName name;
    private final long end;
    private final ValueSegmentFooter footer;
    private ByteBuffer window =
            ByteBuffer.allocate(WINDOW_BYTES).order(ByteOrder.LITTLE_ENDIAN).limit(0);
    private long windowStart = FileHeader.BYTES;
    private long offset = FileHeader.BYTES;
    private long frames;
    private FrameCursor frame = FrameCursor.trusted(ByteBuffer.allocate(0));
    private long frameOffset;

    /**
     * Creates a scanner at the first frame. The file's header has been checked.
     *
     * @throws CorruptionException if the footer is damaged
     */
    public ValueSegmentScanner(StoreFile file, FileName name) throws IOException {
        this.file = file;
        this.name = name;
        long size = file.size();
        ByteBuffer bytes = ByteBuffer.allocate(ValueSegmentFooter.BYTES);
        file.read(bytes, Math.max(0, size - ValueSegmentFooter.BYTES));
        this.footer = ValueSegmentFooter.decode(bytes.flip(), name, size);
        this.end = size - ValueSegmentFooter.BYTES;
    }

    /**
     * Moves to the next frame and verifies it.
     *
     * @return false at the end
     * @throws CorruptionException if there is no valid frame, so that later ones cannot be found, or if the number of
     *     frames is wrong
     */
    public boolean next() throws IOException {
        if (offset == end) {
            if (frames != footer.frames()) {
                throw new CorruptionException(
                        name.toString(), end, "it has " + frames + " frames instead of " + footer.frames());
            }
            return false;
        }
        fill(Frames.HEADER_BYTES);
        long length = Frames.length(window, at());
        if (length < Frames.HEADER_BYTES || length > end - offset) {
            throw new CorruptionException(name.toString(), offset, "there is no valid frame");
        }
        fill((int) length);
        ByteBuffer bytes = window.slice(at(), (int) length).order(ByteOrder.LITTLE_ENDIAN);
        frame = FrameCursor.stored(bytes, name, (int) offset);
        frame.next();
        frameOffset = offset;
        offset += length;
        frames++;
        return true;
    }

    /** Returns the size that the next frame claims to have with its uncompressed value; 0 if there is none. */
    long bytesAhead() throws IOException {
        if (end - offset < Frames.HEADER_BYTES) {
            return 0;
        }
        fill(Frames.HEADER_BYTES);
        long length = Math.clamp(Frames.length(window, at()), 0, end - offset);
        int flags = Byte.toUnsignedInt(window.get(at() + 5));
        int keyOffset = Frames.HEADER_BYTES + Frames.extraBytes(flags);
        if ((flags & Frames.CODEC_MASK) == Frames.NO_CODEC || length < keyOffset) {
            return length;
        }
        fill(keyOffset);
        int original = window.getInt(at() + keyOffset - Integer.BYTES);
        return length + Math.max(0, original);
    }

    /** Drops the current frame if the window has grown for it. */
    void shrink() {
        if (window.capacity() > WINDOW_BYTES) {
            window = ByteBuffer.allocate(WINDOW_BYTES)
                    .order(ByteOrder.LITTLE_ENDIAN)
                    .limit(0);
            windowStart = offset;
            frame = FrameCursor.trusted(window.slice());
        }
    }

    private int at() {
        return (int) (offset - windowStart);
    }

    private void fill(int bytes) throws IOException {
        if (windowStart + window.limit() - offset >= bytes) {
            return;
        }
        if (bytes > end - offset) {
            throw new CorruptionException(name.toString(), offset, "the file ends within a frame");
        }
        if (bytes > window.capacity()) {
            window = ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
        }
        window.clear();
        windowStart = offset;
        window.limit(file.read(window, offset)).position(0);
    }

    /** Returns the current frame. */
    public FrameCursor frame() {
        return frame;
    }

    /** Returns the offset of the current frame. */
    public long frameOffset() {
        return frameOffset;
    }

    /** Returns the offset of the next frame. */
    public long offset() {
        return offset;
    }
}
