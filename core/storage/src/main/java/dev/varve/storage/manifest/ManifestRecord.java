package dev.varve.storage.manifest;

import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.FileName;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Encodes and verifies the records of a {@link Manifest}, and corrects a single flipped bit. Methods that read take
 * bytes in little-endian order that begin with the record.
 *
 * <pre>
 * record := u32 length of the edits, u32 CRC32C of number and edits (salted with file id and offset), u64 number, edits
 * </pre>
 */
final class ManifestRecord {

    static final int HEADER_BYTES = 16;

    /**
     * Upper limit for corrections, in bytes. With the bits of 64 KiB, other damage is mistaken for a flipped bit once
     * in 8,000 cases. With more bits that would happen too often.
     */
    static final int MAX_CORRECTED_BYTES = 64 << 10;

    private ManifestRecord() {}

    /**
     * Encodes a record.
     *
     * @param name name of the file
     * @param offset offset of the record in the file
     * @param edits from position to limit; not changed
     */
    static ByteBuffer encode(FileName name, long offset, long number, ByteBuffer edits) {
        int length = edits.remaining();
        ByteBuffer record = ByteBuffer.allocate(HEADER_BYTES + length).order(ByteOrder.LITTLE_ENDIAN);
        record.putInt(0, length).putLong(8, number);
        record.put(HEADER_BYTES, edits, edits.position(), length);
        return record.putInt(4, Checksum.of(record, 8, 8 + length) ^ Checksum.salt(name.id(), offset));
    }

    /** The number of a valid record. */
    static long number(ByteBuffer record) {
        return record.getLong(8);
    }

    /** The edits of a valid record, from index 0 to the limit. */
    static ByteBuffer edits(ByteBuffer record) {
        return record.slice(HEADER_BYTES, record.getInt(0));
    }

    /** True if the bytes from an index on are a valid record for this offset of the file. */
    static boolean isValid(ByteBuffer bytes, int at, FileName name, long offset) {
        if (bytes.limit() - at < HEADER_BYTES) {
            return false;
        }
        int length = bytes.getInt(at);
        return length > 0
                && length <= bytes.limit() - at - HEADER_BYTES
                && bytes.getInt(at + 4) == (Checksum.of(bytes, at + 8, 8 + length) ^ Checksum.salt(name.id(), offset));
    }

    /** Flips a single bit of a record if that makes the record valid; otherwise changes nothing and returns false. */
    static boolean putRight(ByteBuffer record, FileName name, long offset) {
        if (record.limit() < HEADER_BYTES) {
            return false;
        }
        int length = record.getInt(0);
        for (int bit = 0; bit < Integer.SIZE; bit++) {
            record.putInt(0, length ^ 1 << bit);
            if (isValid(record, 0, name, offset)) {
                return true;
            }
        }
        record.putInt(0, length);
        if (length <= 0 || length > record.limit() - HEADER_BYTES) {
            return false;
        }
        int checksum = record.getInt(4);
        int difference = checksum ^ Checksum.of(record, 8, 8 + length) ^ Checksum.salt(name.id(), offset);
        if (Integer.bitCount(difference) == 1) {
            record.putInt(4, checksum ^ difference);
            return true;
        }
        int bit = length > MAX_CORRECTED_BYTES ? -1 : Checksum.flippedBit(difference, 8 + length);
        if (bit >= 0) {
            int flipped = 8 + bit / Byte.SIZE;
            record.put(flipped, (byte) (record.get(flipped) ^ 1 << bit % Byte.SIZE));
        }
        return bit >= 0;
    }
}
