package dev.varve.backup.encryption;

import java.io.IOException;
import java.io.OutputStream;
import java.util.Objects;

/** Encrypts what is written to it. Only {@link #close} writes the last segment, without which an object is invalid. */
final class EncryptingStream extends OutputStream {

    private final OutputStream out;
    private final SegmentCipher cipher;
    private final byte[] plain = new byte[SegmentCipher.SEGMENT_BYTES];
    private final byte[] segment = new byte[SegmentCipher.SEGMENT_BYTES];
    private int plainBytes;
    private boolean closed;

    /** Continues an object whose header has been written. */
    EncryptingStream(OutputStream out, SegmentCipher cipher) {
        this.out = out;
        this.cipher = cipher;
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        Objects.checkFromIndexSize(offset, length, bytes.length);
        if (closed) {
            throw new IOException("the encrypted object is closed");
        }
        for (int done = 0; done < length; ) {
            if (room() == 0) { // A full segment waits until here, because it might have been the last.
                writeSegment(false);
            }
            int count = Math.min(room(), length - done);
            System.arraycopy(bytes, offset + done, plain, plainBytes, count);
            plainBytes += count;
            done += count;
        }
    }

    private int room() {
        return cipher.nextSegmentBytes() - SegmentCipher.TAG_BYTES - plainBytes;
    }

    private void writeSegment(boolean last) throws IOException {
        int length = cipher.encrypt(plain, plainBytes, last, segment);
        plainBytes = 0;
        out.write(segment, 0, length);
    }

    @Override
    public void close() throws IOException {
        if (!closed) {
            closed = true;
            try (out) {
                writeSegment(true);
            }
        }
    }
}
