package dev.varve.transfer.summary;

import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;

/**
 * What is compared of a key. Times are milliseconds since 1970, or {@link #NEVER}.
 *
 * @param size the bytes of a string, the members of a collection, or the entries of a stream
 * @param digest of the contents, except for what the next one has
 * @param secondDigest of the consumer groups of a stream, or of those fields of a hash that expire
 * @param deadline when the key expires
 * @param firstFieldDeadline when the first field of a hash expires
 * @param lastFieldDeadline when a hash has lost all its fields
 */
public record KeySummary(
        byte[] key,
        String type,
        long size,
        long digest,
        long secondDigest,
        long deadline,
        long firstFieldDeadline,
        long lastFieldDeadline) {

    public static final long NEVER = Long.MAX_VALUE;

    /** A summary of which only the key counts. */
    public static KeySummary of(byte[] key) {
        return new KeySummary(key, "", 0, 0, 0, NEVER, NEVER, NEVER);
    }

    /** When the key ceases to exist. */
    public long end() {
        return Math.min(deadline, lastFieldDeadline);
    }

    /**
     * Returns whether both keys have the same type and contents, whatever their own deadlines.
     *
     * @param nowMillis the fields that expire are not compared if one of them may have expired by this time
     */
    public boolean hasContentsOf(KeySummary other, long nowMillis) {
        return type.equals(other.type)
                && digest == other.digest
                && (secondDigest == other.secondDigest
                        || Math.min(firstFieldDeadline, other.firstFieldDeadline) <= nowMillis);
    }

    public void write(DataOutput out) throws IOException {
        out.writeInt(key.length);
        out.write(key);
        out.writeUTF(type);
        if (!type.isEmpty()) {
            for (long number :
                    new long[] {size, digest, secondDigest, deadline, firstFieldDeadline, lastFieldDeadline}) {
                out.writeLong(number);
            }
        }
    }

    public static KeySummary read(DataInput in) throws IOException {
        byte[] key = new byte[in.readInt()];
        in.readFully(key);
        String type = in.readUTF();
        return type.isEmpty()
                ? of(key)
                : new KeySummary(
                        key,
                        type,
                        in.readLong(),
                        in.readLong(),
                        in.readLong(),
                        in.readLong(),
                        in.readLong(),
                        in.readLong());
    }
}
