package dev.varve.backup.format;

import static dev.varve.backup.format.ObjectOutput.BLOCK_BYTES;
import static dev.varve.backup.format.ObjectOutput.HEADER_BYTES;

import dev.varve.storage.format.Codec;
import dev.varve.storage.format.UnsupportedVersionException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Objects;

/**
 * Reads the contents of an object that {@link ObjectOutput} wrote. Only the end of the stream proves that the
 * contents are complete and belong to the name. Reads throw {@link DamagedObjectException} otherwise. Not thread-safe.
 */
public final class ObjectInput extends InputStream {

    private final String name;
    private final InputStream source;
    private final MessageDigest digest;
    private byte[] stored = new byte[HEADER_BYTES];

    /** The contents of the current block, from {@link #at} to {@link #end}. */
    private byte[] block = stored;

    private int at;
    private int end;
    private boolean begun;
    private boolean ended;

    /** Closing this stream closes the source. */
    public ObjectInput(String name, InputStream source) {
        this.name = name;
        this.source = source;
        this.digest = ObjectOutput.digest(name);
    }

    @Override
    public int read() throws IOException {
        return fill() ? Byte.toUnsignedInt(block[at++]) : -1;
    }

    @Override
    public int read(byte[] target, int from, int count) throws IOException {
        Objects.checkFromIndexSize(from, count, target.length);
        if (count == 0) {
            return 0;
        }
        if (!fill()) {
            return -1;
        }
        int part = Math.min(count, end - at);
        System.arraycopy(block, at, target, from, part);
        at += part;
        return part;
    }

    private boolean fill() throws IOException {
        if (!begun) {
            readVersion();
            begun = true;
        }
        if (at == end && !ended) {
            readBlock();
        }
        return !ended;
    }

    private void readVersion() throws IOException {
        ByteBuffer header = readHeader();
        if (header.getInt(0) != ObjectOutput.MAGIC) {
            throw damaged("it does not begin like an object of Varve");
        }
        check(header, 0);
        int version = header.getInt(Integer.BYTES);
        if (version != ObjectOutput.VERSION) {
            throw new UnsupportedVersionException("The object " + name + " needs a newer Varve: it has format "
                    + Integer.toUnsignedString(version) + ", and this program reads format " + ObjectOutput.VERSION
                    + ".");
        }
    }

    private void readBlock() throws IOException {
        ByteBuffer header = readHeader();
        int length = header.getInt(0);
        int bytes = header.getInt(Integer.BYTES);
        if (bytes < 0 || bytes > length || length > BLOCK_BYTES) {
            throw damaged("the length of a block is not valid");
        }
        if (stored.length < HEADER_BYTES + bytes) {
            stored = Arrays.copyOf(stored, HEADER_BYTES + bytes);
        }
        readFully(stored, HEADER_BYTES, bytes);
        check(header, bytes);
        if (length == 0) {
            readDigest();
            return;
        }
        try {
            block = bytes == length ? stored : Codec.ZSTD.decompress(stored, HEADER_BYTES, bytes, length);
        } catch (IllegalArgumentException e) {
            throw damaged("a block cannot be decompressed");
        }
        at = bytes == length ? HEADER_BYTES : 0;
        end = at + length;
    }

    private ByteBuffer readHeader() throws IOException {
        readFully(stored, 0, HEADER_BYTES);
        return ByteBuffer.wrap(stored).order(ByteOrder.LITTLE_ENDIAN);
    }

    private void check(ByteBuffer header, int bytes) throws DamagedObjectException {
        if (header.getInt(2 * Integer.BYTES) != ObjectOutput.checksum(stored, bytes)) {
            throw damaged("a checksum does not match");
        }
        digest.update(stored, 0, HEADER_BYTES + bytes);
    }

    private void readDigest() throws IOException {
        byte[] expected = new byte[digest.getDigestLength()];
        readFully(expected, 0, expected.length);
        if (!MessageDigest.isEqual(expected, digest.digest())) {
            throw damaged("its SHA-256 does not match its name and contents");
        }
        if (source.read() >= 0) {
            throw damaged("bytes follow its end");
        }
        ended = true;
    }

    private void readFully(byte[] target, int from, int count) throws IOException {
        if (source.readNBytes(target, from, count) < count) {
            throw damaged("it is truncated");
        }
    }

    private DamagedObjectException damaged(String reason) {
        return new DamagedObjectException(name, reason);
    }

    @Override
    public void close() throws IOException {
        source.close();
    }
}
