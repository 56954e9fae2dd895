package dev.varve.transfer.text;

import java.io.IOException;
import java.io.InputStream;

/** A buffered stream that counts the bytes that were read from it. It takes no lock, so single bytes are cheap. */
public final class CountedInput extends InputStream {

    private static final int BUFFER_BYTES = 64 << 10;

    private final InputStream in;
    private final byte[] buffer = new byte[BUFFER_BYTES];
    private int position;
    private int limit;
    private long filled;

    public CountedInput(InputStream in) {
        this.in = in;
    }

    public long count() {
        return filled - (limit - position);
    }

    /** Returns whether the next byte is in the buffer. */
    public boolean isBuffered() {
        return position < limit;
    }

    /** Returns the next byte without reading it; -1 at the end. */
    public int peek() throws IOException {
        if (position == limit) {
            int count = in.read(buffer);
            if (count < 0) {
                return -1;
            }
            position = 0;
            limit = count;
            filled += count;
        }
        return buffer[position] & 0xff;
    }

    @Override
    public int read() throws IOException {
        int next = peek();
        position += next < 0 ? 0 : 1;
        return next;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        } else if (peek() < 0) {
            return -1;
        }
        int count = Math.min(length, limit - position);
        System.arraycopy(buffer, position, bytes, offset, count);
        position += count;
        return count;
    }

    @Override
    public int available() {
        return limit - position;
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
