package dev.varve.sequencer.collections;

import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.format.Attributes;
import dev.varve.storage.format.VarInt;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The stored value of the key of a collection, or of a {@link ChunkedString}. Immutable.
 *
 * <pre>
 * value      = attributes head
 * attributes = (tag:u8 value:u8)* 0:u8            tag 1 is the type
 * head       = version:u8 generation:u64 rows:varint bytes:varint fields:bytes form
 * form       = 0:u8 | 1:u8 entry{rows} | 2:u8 patch:u64     large, small, or large with a patch
 * entry      = suffix:bytes (0:u8 value:bytes | 1:u8 length:varint)
 * </pre>
 */
public final class Head {

    /** No head of a chunked string is longer. So a reader that looks for strings can leave longer heads unread. */
    public static final int CHUNKED_BYTES_MAX = Attributes.CHUNKED_BYTES_MAX;

    private static final byte VERSION = 1;
    private static final byte LARGE = 0;
    private static final byte SMALL = 1;
    private static final byte PATCHED = 2;
    private static final byte INSIDE = 0;
    private static final byte OUTSIDE = 1;

    /** The attributes, the version, the generation and the form. */
    private static final int FIXED_BYTES = 3 + 1 + Long.BYTES + 1;

    /**
     * A row that a small head lists.
     *
     * @param value null if the value is outside the head
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record Entry(byte[] suffix, int length, byte @Nullable [] value) {

        int sizeBytes() {
            return bytesOf(suffix) + 1 + (value == null ? bytesOf(length) : bytesOf(value));
        }
    }

    private final byte[] stored;
    private final KeyType type;
    private final long generation;
    private final long count;
    private final long sizeBytes;
    private final byte[] fields;

    private final long patch;

    /** Where the entries begin, or -1 in the large form. */
    private final int entriesOffset;

    private Head(byte[] stored) {
        ByteBuffer in = ByteBuffer.wrap(stored);
        int number = 0;
        for (byte tag = in.get(); tag != Attributes.END; tag = in.get()) {
            int value = in.get();
            number = tag == Attributes.TYPE_TAG ? value : number;
        }
        KeyType found = number == Attributes.CHUNKED_TYPE ? KeyType.STRING : KeyType.of(number);
        if (found == null || number == 0 || in.get() != VERSION) {
            throw new IllegalArgumentException("its type or version is unknown");
        }
        this.stored = stored;
        this.type = found;
        this.generation = in.getLong();
        this.count = VarInt.get(in);
        this.sizeBytes = VarInt.get(in);
        this.fields = bytes(in);
        byte form = flag(in, PATCHED);
        this.entriesOffset = form == SMALL ? in.position() : -1;
        this.patch = form == PATCHED ? in.getLong() : 0;
        if (isChunked()) {
            var _ = ChunkedString.length(fields); // Checks them.
        }
    }

    /**
     * Decodes the stored value of a key that is a head.
     *
     * @throws StoreException of kind {@code CORRUPTION} if the bytes are no head
     */
    public static Head decode(byte[] stored) {
        try {
            return new Head(stored);
        } catch (BufferUnderflowException | IllegalArgumentException e) {
            throw damaged(e);
        }
    }

    /** Returns the head of a key that was read with its head, or null if the key is absent or a plain string. */
    public static @Nullable Head of(@Nullable Stored key) {
        return key == null || !key.isHead() ? null : decode(Objects.requireNonNull(key.value()));
    }

    /** Returns the type of the key at which a cursor stands. May wait for the disk if that is a collection. */
    public static KeyType typeAt(StoredCursor cursor) {
        return cursor.isHead() ? decode(cursor.value()).type : KeyType.STRING;
    }

    public KeyType type() {
        return type;
    }

    /** Returns whether the rows are the chunks of a string. */
    public boolean isChunked() {
        return type == KeyType.STRING;
    }

    /** Returns the key as a view shows it, without bytes. */
    public StoredValue value(long deadlineMicros) {
        return StoredValue.ofRows(type, isChunked() ? ChunkedString.length(fields) : 0, deadlineMicros);
    }

    /** Returns the number that tells the rows of this collection from those of earlier ones under the same key. */
    public long generation() {
        return generation;
    }

    /** Returns the generation of the {@link Patch} that covers the rows, or 0 if there is none. */
    public long patch() {
        return patch;
    }

    /** Returns whether the head lists the rows. */
    public boolean isSmall() {
        return entriesOffset >= 0;
    }

    /** Returns the number of rows. */
    public long count() {
        return count;
    }

    /** Returns the number of members, as clients count them; or the length of a string. */
    public long size() {
        return switch (type) {
            case ZSET -> count / 2;
            case STREAM ->
                fields.length < Long.BYTES ? 0 : ByteBuffer.wrap(fields).getLong();
            case HASH -> HashRows.size(count, fields);
            case STRING -> ChunkedString.length(fields);
            case SET, LIST -> count;
        };
    }

    /** Returns when the leader next deletes overdue fields of this hash; 0 for never. */
    public long fieldsDueMicros() {
        return HashRows.dueMicros(type, fields);
    }

    /** Returns the size of all suffixes and values. */
    public long sizeBytes() {
        return sizeBytes;
    }

    /** Returns the length of the head, plus the suffixes and values of the rows outside it. */
    public long storedBytes() {
        List<Entry> listed = entries();
        if (listed == null) {
            return stored.length + sizeBytes;
        }
        long bytes = stored.length;
        for (Entry entry : listed) {
            bytes += entry.value == null ? entry.suffix.length + entry.length : 0;
        }
        return bytes;
    }

    /** Returns what the type keeps in the head. Nobody may modify it. */
    public byte[] fields() {
        return fields;
    }

    /** Returns the length of the stored value. */
    public int length() {
        return stored.length;
    }

    /** Returns the suffixes of the listed rows whose values lie outside the head. The large form lists none. */
    public List<byte[]> outerSuffixes() {
        List<Entry> listed = entries();
        return listed == null
                ? List.of()
                : listed.stream()
                        .filter(entry -> entry.value() == null)
                        .map(Entry::suffix)
                        .toList();
    }

    /** Returns a new list of the rows in the order of insertion, or null in the large form. */
    @Nullable
    List<Entry> entries() {
        if (entriesOffset < 0) {
            return null;
        }
        ByteBuffer in = ByteBuffer.wrap(stored).position(entriesOffset);
        List<Entry> entries = new ArrayList<>();
        try {
            while (entries.size() < count) {
                byte[] suffix = bytes(in);
                byte[] value = flag(in, OUTSIDE) == INSIDE ? bytes(in) : null;
                entries.add(
                        new Entry(suffix, value == null ? VarInt.getInt(in, Integer.MAX_VALUE) : value.length, value));
            }
        } catch (BufferUnderflowException | IllegalArgumentException e) {
            throw damaged(e);
        }
        return entries;
    }

    /** Returns the length of a stored value without its entries. */
    static int length(long count, long sizeBytes, byte[] fields) {
        return FIXED_BYTES + bytesOf(count) + bytesOf(sizeBytes) + bytesOf(fields);
    }

    /**
     * @param entries null for the large form
     * @param patch 0 for none
     */
    static byte[] encode(
            KeyType type,
            long generation,
            long count,
            long sizeBytes,
            byte[] fields,
            @Nullable List<Entry> entries,
            long patch) {
        List<Entry> listed = entries == null ? List.of() : entries;
        int length = length(count, sizeBytes, fields) + (patch == 0 ? 0 : Long.BYTES);
        for (Entry entry : listed) {
            length += entry.sizeBytes();
        }
        ByteBuffer out = ByteBuffer.allocate(length);
        out.put(Attributes.TYPE_TAG)
                .put(type == KeyType.STRING ? Attributes.CHUNKED_TYPE : (byte) type.number())
                .put(Attributes.END);
        out.put(VERSION).putLong(generation);
        VarInt.put(out, count);
        VarInt.put(out, sizeBytes);
        put(out, fields).put(entries != null ? SMALL : patch == 0 ? LARGE : PATCHED);
        if (patch != 0) {
            out.putLong(patch);
        }
        for (Entry entry : listed) {
            put(out, entry.suffix);
            if (entry.value == null) {
                VarInt.put(out.put(OUTSIDE), entry.length);
            } else {
                put(out.put(INSIDE), entry.value);
            }
        }
        return out.array();
    }

    private static ByteBuffer put(ByteBuffer out, byte[] bytes) {
        VarInt.put(out, bytes.length);
        return out.put(bytes);
    }

    private static byte[] bytes(ByteBuffer in) {
        byte[] bytes = new byte[VarInt.getInt(in, in.remaining())];
        in.get(bytes);
        return bytes;
    }

    private static byte flag(ByteBuffer in, byte highest) {
        byte flag = in.get();
        if (flag < 0 || flag > highest) {
            throw new IllegalArgumentException("a flag is " + flag);
        }
        return flag;
    }

    private static int bytesOf(byte[] bytes) {
        return bytesOf(bytes.length) + bytes.length;
    }

    /** Returns the length of a varint. */
    private static int bytesOf(long number) {
        return Math.ceilDiv(Long.SIZE - Long.numberOfLeadingZeros(number | 1), 7);
    }

    private static StoreException damaged(RuntimeException cause) {
        String reason = cause.getMessage() == null ? "it ends early" : cause.getMessage();
        return new StoreException(
                StoreException.Kind.CORRUPTION, "cannot decode the head of a collection: " + reason, cause);
    }
}
