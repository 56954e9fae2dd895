package dev.varve.sequencer.quotas;

import dev.varve.storage.KeyRange;
import dev.varve.storage.format.UserRows;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A limit for the bytes of the keys under a prefix. It is a row of the root: {@code docs/formats/requests.md}.
 *
 * @param id names the quota where its prefix must not be shown, as in metrics
 * @param prefix empty for all keys. Nobody may modify it
 */
public record Quota(int id, byte[] prefix, long maxBytes, WhenFull whenFull) {

    public static final int PREFIX_BYTES_MAX = 256;

    /** A smaller limit is probably a size without its unit, and would evict everything. */
    public static final long MAX_BYTES_MIN = 1 << 20;

    public static final long MAX_BYTES_MAX = 1L << 60;

    private static final byte VERSION = 1;
    private static final int VALUE_BYTES = 1 + Integer.BYTES + Long.BYTES + 1;

    public KeyRange range() {
        return KeyRange.prefix(prefix);
    }

    /** Returns whether a full prefix loses keys, at least those with a deadline. */
    public boolean evicts() {
        return whenFull != WhenFull.REFUSE;
    }

    /** Returns whether the quota evicts, but only keys with a deadline. The others are <em>lasting</em>. */
    public boolean evictsOnlyExpiring() {
        return whenFull == WhenFull.EVICT_EXPIRING;
    }

    /** Returns how many bytes of a prefix no eviction can free. Writes are refused when these reach the limit. */
    public long keptBytes(long usedBytes, long lastingBytes) {
        return switch (whenFull) {
            case REFUSE -> usedBytes;
            case EVICT -> 0;
            case EVICT_EXPIRING -> lastingBytes;
        };
    }

    /** Returns whether a key, or a longer prefix, begins with the prefix. */
    public boolean covers(byte[] key) {
        return key.length >= prefix.length && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }

    /** Returns the size at which writers wait until the prefix has been counted, or keys have been evicted. */
    public long waitBytes() {
        return maxBytes + maxBytes / 10 + Math.min(maxBytes / 2, 12 << 20);
    }

    /** Returns the prefix for a message. */
    static String shown(byte[] prefix) {
        return "\"" + new String(prefix, StandardCharsets.UTF_8) + "\"";
    }

    // ---- As a row ----

    static byte[] key(byte[] prefix) {
        return ByteBuffer.allocate(1 + prefix.length)
                .put(UserRows.QUOTAS)
                .put(prefix)
                .array();
    }

    byte[] encode() {
        return ByteBuffer.allocate(VALUE_BYTES)
                .put(VERSION)
                .putInt(id)
                .putLong(maxBytes)
                .put((byte) whenFull.number())
                .array();
    }

    /**
     * Decodes a row.
     *
     * @throws IllegalArgumentException if this version cannot read it
     */
    public static Quota decode(byte[] key, byte[] value) {
        ByteBuffer in = ByteBuffer.wrap(value);
        if (value.length != VALUE_BYTES || in.get() != VERSION) {
            throw new IllegalArgumentException("the row of a quota has an unknown version");
        }
        return new Quota(in.getInt(), Arrays.copyOfRange(key, 1, key.length), in.getLong(), WhenFull.of(in.get()));
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Quota quota
                && id == quota.id
                && Arrays.equals(prefix, quota.prefix)
                && maxBytes == quota.maxBytes
                && whenFull == quota.whenFull;
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(prefix);
    }
}
