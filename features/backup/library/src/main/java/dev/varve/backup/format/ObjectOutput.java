package dev.varve.backup.format;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.storage.format.Codec;
import dev.varve.storage.format.ZstdLibrary;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Objects;
import java.util.zip.CRC32C;

/**
 * Writes the contents of an object in the object format. The object is complete after {@link #finish}. Not thread-safe.
 *
 * <pre>
 * object = "VRVB" version:u32 crc:u32 block* end sha256
 * block  = length:u32 stored:u32 crc:u32 bytes     zstd if stored is less than length
 * end    = a block of length 0
 * </pre>
 *
 * <p>Numbers are little-endian. Each CRC32C covers the eight bytes before it and its block, so that a reader
 * never interprets damaged bytes. The SHA-256 covers the object's name, a zero byte, and all bytes before the SHA-256.
 */
public final class ObjectOutput extends OutputStream {

    static final int MAGIC = 0x42565256;
    static final int VERSION = 1;
    static final int HEADER_BYTES = 12;
    static final int BLOCK_BYTES = 64 << 10;

    private final OutputStream target;
    private final MessageDigest digest;
    private final byte[] block = new byte[BLOCK_BYTES];
    private byte[] stored = new byte[HEADER_BYTES];
    private int length;

    /** Begins an object. The target is never closed. */
    public ObjectOutput(String name, OutputStream target) throws IOException {
        ZstdLibrary.require();
        this.target = target;
        this.digest = digest(name);
        emit(MAGIC, VERSION, 0);
    }

    static MessageDigest digest(String name) {
        try {
            MessageDigest digest = MessageDigest.getInstance("SHA-256");
            digest.update(name.getBytes(UTF_8));
            digest.update((byte) 0);
            return digest;
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    /** Returns the checksum of a header and the bytes that follow it in the array. */
    static int checksum(byte[] stored, int bytes) {
        CRC32C crc = new CRC32C();
        crc.update(stored, 0, 2 * Integer.BYTES);
        crc.update(stored, HEADER_BYTES, bytes);
        return (int) crc.getValue();
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] source, int from, int count) throws IOException {
        Objects.checkFromIndexSize(from, count, source.length);
        for (int done = 0; done < count; ) {
            int part = Math.min(count - done, BLOCK_BYTES - length);
            System.arraycopy(source, from + done, block, length, part);
            done += part;
            length += part;
            if (length == BLOCK_BYTES) {
                writeBlock();
            }
        }
    }

    private void writeBlock() throws IOException {
        int room = HEADER_BYTES + Codec.ZSTD.maxCompressedBytes(length);
        if (stored.length < room) {
            stored = new byte[room];
        }
        int bytes = Codec.compressQuickly(block, 0, length, stored, HEADER_BYTES);
        if (bytes == 0) {
            bytes = length;
            System.arraycopy(block, 0, stored, HEADER_BYTES, length);
        }
        emit(length, bytes, bytes);
        length = 0;
    }

    private void emit(int first, int second, int bytes) throws IOException {
        ByteBuffer header = ByteBuffer.wrap(stored).order(ByteOrder.LITTLE_ENDIAN);
        header.putInt(first).putInt(second);
        header.putInt(checksum(stored, bytes));
        digest.update(stored, 0, HEADER_BYTES + bytes);
        target.write(stored, 0, HEADER_BYTES + bytes);
    }

    /** Writes the last block and the SHA-256. Closing does not do that, so a failed writer leaves no valid object. */
    public void finish() throws IOException {
        if (length > 0) {
            writeBlock();
        }
        emit(0, 0, 0);
        target.write(digest.digest());
    }
}
