package dev.varve.backup.encryption;

import dev.varve.backup.format.DamagedObjectException;
import java.io.IOException;
import java.io.InputStream;
import java.util.Objects;

/** Decrypts an object. It returns no byte of a segment before the segment has proved to be authentic. */
final class DecryptingStream extends InputStream {

    private final String name;
    private final InputStream in;
    private final SegmentCipher cipher;

    /** One segment, and the byte behind it, which shows that the segment is not the last. */
    private final byte[] segment = new byte[SegmentCipher.SEGMENT_BYTES + 1];

    private final byte[] plain = new byte[SegmentCipher.SEGMENT_BYTES];

    /** How many bytes of the next segment have been read. */
    private int aheadBytes;

    private int position;

    /** The length of the current plaintext; -1 for good after a segment that was not authentic. */
    private int plainBytes;

    private boolean last;

    /** Continues an object whose header has been read. */
    DecryptingStream(String name, InputStream in, SegmentCipher cipher) {
        this.name = name;
        this.in = in;
        this.cipher = cipher;
    }

    @Override
    public int read() throws IOException {
        return fill() ? Byte.toUnsignedInt(plain[position++]) : -1;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        Objects.checkFromIndexSize(offset, length, bytes.length);
        if (length == 0) {
            return 0;
        }
        if (!fill()) {
            return -1;
        }
        int count = Math.min(length, plainBytes - position);
        System.arraycopy(plain, position, bytes, offset, count);
        position += count;
        return count;
    }

    private boolean fill() throws IOException {
        if (position == plainBytes && !last) {
            int fullBytes = cipher.nextSegmentBytes();
            int readBytes = aheadBytes + in.readNBytes(segment, aheadBytes, fullBytes + 1 - aheadBytes);
            last = readBytes <= fullBytes;
            plainBytes = cipher.decrypt(segment, Math.min(readBytes, fullBytes), last, plain);
            position = 0;
            segment[0] = segment[fullBytes];
            aheadBytes = 1;
        }
        if (plainBytes < 0) {
            throw new DamagedObjectException(
                    name, "it cannot be decrypted, so it was changed, truncated, or copied from another object");
        }
        return position < plainBytes;
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
