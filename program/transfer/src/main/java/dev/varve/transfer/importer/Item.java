package dev.varve.transfer.importer;

import dev.varve.client.CollectionPart;
import dev.varve.redis.StringItem;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.TransferException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * One entry of a source.
 *
 * @param ordinal its place in the source, from 0; the same in every run over the same source
 * @param key the key, with the prefix
 * @param valueBytes the length of the value
 * @param steps how much of the source the entry is, for the progress bar
 * @param checksum changes with the key, and with the value or the time at which its file was changed
 * @param ttl the time after which the key ends; null if it does not end
 * @param value reads the value; another thread than that of the source may call it
 * @param part what the item has in place of a value if it is a part of a collection; else null
 * @param ttlStart the time from which the time to live counts; null if it counts from the write
 * @param expires the deadline as a file has it, whatever the clock of this machine says; else null
 */
public record Item(
        long ordinal,
        byte[] key,
        long valueBytes,
        long steps,
        int checksum,
        @Nullable Duration ttl,
        Value value,
        @Nullable CollectionPart part,
        @Nullable Instant ttlStart,
        @Nullable Instant expires) {

    /** What a member of a collection adds to a write, besides its strings. */
    private static final int MEMBER_BYTES = 64;

    private static final Value NO_VALUE = () -> new byte[0];

    /** An item whose key does not end. */
    public Item(long ordinal, byte[] key, long valueBytes, long steps, int checksum, Value value) {
        this(ordinal, key, valueBytes, steps, checksum, null, value, null, null, null);
    }

    /** An item whose value is at hand. */
    public static Item of(long ordinal, byte[] key, byte[] value, @Nullable Duration ttl, long steps) {
        CRC32C crc = new CRC32C();
        crc.update(key);
        crc.update(0);
        crc.update(value);
        if (ttl != null) {
            crc.update(ttl.toString().getBytes(StandardCharsets.US_ASCII));
        }
        return new Item(ordinal, key, value.length, steps, (int) crc.getValue(), ttl, () -> value, null, null, null);
    }

    /** A part of a collection. */
    public static Item of(long ordinal, CollectionPart part, long steps) {
        CRC32C crc = new CRC32C();
        crc.update(part.key());
        crc.update((part.type() + part.part() + part.ttl()).getBytes(StandardCharsets.US_ASCII));
        for (List<byte[]> item : part.items()) {
            for (byte[] string : item) {
                crc.update(string);
                crc.update(0);
            }
        }
        long bytes = part.sizeBytes() + (long) MEMBER_BYTES * part.items().size();
        return new Item(
                ordinal, part.key(), bytes, steps, (int) crc.getValue(), part.ttl(), NO_VALUE, part, null, null);
    }

    /** Returns this item with a fixed deadline, which no delay of its write postpones. */
    public Item readAt(Instant now) {
        return new Item(ordinal, key, valueBytes, steps, checksum, ttl, value, part, now, null);
    }

    /** Returns this item, which has no time to live, with a deadline. The checksum does not depend on {@code now}. */
    public Item endingAt(Instant deadline, Instant now) {
        Duration left = Duration.ofMillis(Math.max(0, deadline.toEpochMilli() - now.toEpochMilli()));
        CollectionPart dated =
                part == null ? null : new CollectionPart(key, part.type(), part.part(), part.items(), left);
        int sum = checksum ^ Long.hashCode(deadline.toEpochMilli());
        return new Item(ordinal, key, valueBytes, steps, sum, left, value, dated, now, deadline);
    }

    /** Whether the deadline had passed when the item was read. It keeps its ordinal, but is not sent. */
    boolean hasExpired() {
        return ttl != null && ttl.isZero();
    }

    /** Whether this is a string that goes by a request of its own, as a stream. */
    boolean isLong() {
        return part == null && valueBytes > StringItem.WHOLE_BYTES_MAX;
    }

    /** Whether the key ends at a point in time, and not some time after its write. */
    boolean hasDeadline() {
        return ttl != null && ttlStart != null;
    }

    /** For an item that {@link #hasDeadline}. */
    long deadlineMillis() {
        return Objects.requireNonNull(ttlStart).toEpochMilli()
                + Objects.requireNonNull(ttl).toMillis();
    }

    /** Returns the time to live for a write that is sent now. */
    @Nullable
    Duration timeLeft() {
        if (ttl == null || ttlStart == null) {
            return ttl;
        }
        long passedMillis = Environment.system().wallClock().millis() - ttlStart.toEpochMilli();
        return Duration.ofMillis(Math.max(1, ttl.toMillis() - Math.max(0, passedMillis)));
    }

    /** Returns the item's part, or a piece of it, for a write that is sent now. */
    CollectionPart current(CollectionPart piece) {
        return new CollectionPart(piece.key(), piece.type(), piece.part(), piece.items(), timeLeft());
    }

    /** What the journal needs of this item. */
    Item withoutContents() {
        return new Item(ordinal, key, valueBytes, steps, checksum, NO_VALUE);
    }

    /** A part of the source that is no entry, although what follows may be some. */
    public static Item unreadable(long ordinal, long steps, String why) {
        return new Item(ordinal, new byte[0], 0, steps, why.hashCode(), () -> {
            throw new TransferException(why);
        });
    }

    /** Returns the reason of an {@linkplain #unreadable unreadable} item, and null for any other. */
    public @Nullable String refusal() throws IOException {
        try {
            if (key.length == 0) {
                value.read();
            }
            return null;
        } catch (TransferException e) {
            return e.getMessage();
        }
    }

    /** Where the value comes from. */
    public interface Value {
        /**
         * Reads the value.
         *
         * @throws TransferException if the source is damaged here; the message names the place
         */
        byte[] read() throws IOException;

        /** Opens the value. Damage fails a read before the last byte is returned. */
        default InputStream open() throws IOException {
            return new ByteArrayInputStream(read());
        }
    }

    /** A value of any length, such as a file. */
    public interface StreamedValue extends Value {

        @Override
        InputStream open() throws IOException;

        @Override
        default byte[] read() throws IOException {
            try (InputStream in = open()) {
                return in.readAllBytes();
            }
        }
    }
}
