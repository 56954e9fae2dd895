package dev.varve.transfer.summary;

import static dev.varve.transfer.summary.KeySummary.NEVER;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.redis.Doubles;
import dev.varve.redis.StringItem;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Turns entries and the parts of collections into a summary of each key. A digest is the sum of 64 bits of each item's
 * SHA-256, so neither the order of members nor the cut into parts matters. For one thread.
 */
public final class Summarizer {

    private static final byte[] HYPERLOGLOG = "HYLL".getBytes(ISO_8859_1);

    /** Where a HyperLogLog caches its count. Redis stores it there at {@code PFCOUNT}, and Varve does not. */
    private static final int CACHED_COUNT_FROM = 8;

    private static final int CACHED_COUNT_TO = 16;

    private final InstantSource clock;
    private final Consumer<KeySummary> summaries;
    private final LongUnaryOperator realDeadline;
    private final MessageDigest sha;

    /** The key of the collection of which more parts may follow, or null. The following fields are about it. */
    private byte @Nullable [] key;

    private String type = "";
    private long size;
    private long digest;
    private long secondDigest;
    private long deadline;
    private long firstFieldDeadline;
    private long lastFieldDeadline;

    public Summarizer(InstantSource clock, Consumer<KeySummary> summaries) {
        this(clock, LongUnaryOperator.identity(), summaries);
    }

    /** @param realDeadline converts each deadline of a key or field */
    public Summarizer(InstantSource clock, LongUnaryOperator realDeadline, Consumer<KeySummary> summaries) {
        this.clock = clock;
        this.realDeadline = realDeadline;
        this.summaries = summaries;
        try {
            this.sha = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    public void add(Entry entry) {
        end();
        byte[] value = entry.value();
        if (value.length >= CACHED_COUNT_TO
                && Arrays.equals(value, 0, HYPERLOGLOG.length, HYPERLOGLOG, 0, HYPERLOGLOG.length)) {
            value = value.clone();
            Arrays.fill(value, CACHED_COUNT_FROM, CACHED_COUNT_TO, (byte) 0);
        }
        summaries.accept(new KeySummary(
                entry.key(), "string", value.length, hash(0, List.of(value)), 0, deadline(entry.ttl()), NEVER, NEVER));
    }

    /** A first part with the key of the open collection replaces that collection. */
    public void add(CollectionPart part) {
        if (!Arrays.equals(key, part.key())) {
            end();
        }
        if (part.part() == 0) {
            key = part.key();
            type = part.type();
            size = 0;
            digest = 0;
            secondDigest = 0;
            deadline = NEVER;
            firstFieldDeadline = NEVER;
            lastFieldDeadline = 0;
        }
        if (part.ttl() != null) {
            deadline = deadline(part.ttl());
        }
        for (List<byte[]> item : part.items()) {
            switch (type) {
                case "hash" -> addField(item);
                case "stream" -> addOfStream(item);
                case "zset" -> addMember(score(item.getLast()), item.subList(0, 1));
                case StringItem.TYPE -> addOfString(item);
                case "list" -> addMember(size, item);
                default -> addMember(0, item);
            }
        }
    }

    private void addMember(long number, List<byte[]> strings) {
        digest += hash(number, strings);
        size++;
    }

    /** Equal strings have equal items, from any source. */
    private void addOfString(List<byte[]> item) {
        digest += hash(0, item);
        size = StringItem.of(item).stringLength();
    }

    /** Servers write the same score with different digits. Adding zero turns -0 into 0, which Varve stores for it. */
    private static long score(byte[] text) {
        return Double.doubleToLongBits(Objects.requireNonNullElse(Doubles.parse(text), Double.NaN) + 0.0);
    }

    private void addField(List<byte[]> item) {
        long millis = item.size() == 2
                ? NEVER
                : realDeadline.applyAsLong(Long.parseLong(new String(item.getLast(), ISO_8859_1)));
        if (millis == NEVER) {
            addMember(0, item);
        } else {
            secondDigest += hash(millis, item.subList(0, 2));
            size++;
        }
        firstFieldDeadline = Math.min(firstFieldDeadline, millis);
        lastFieldDeadline = Math.max(lastFieldDeadline, millis);
    }

    /**
     * Leaves out idle consumers, times and counts. Old versions of Redis lack some of them, and reads change others
     * without telling a replica.
     */
    private void addOfStream(List<byte[]> item) {
        switch (new String(item.getFirst(), ISO_8859_1)) {
            case "entry" -> addMember(0, item);
            case "ids" -> digest += hash(0, item.subList(0, 2));
            case "group" -> secondDigest += hash(0, item.subList(0, 3));
            case "pending" -> secondDigest += hash(0, item.subList(0, 4));
            default -> {}
        }
    }

    /** Passes on the open collection. Only a stream exists without members. */
    public void end() {
        byte[] open = key;
        key = null;
        if (open != null && (size > 0 || type.equals("stream"))) {
            long emptyAt = type.equals("hash") ? lastFieldDeadline : NEVER;
            summaries.accept(
                    new KeySummary(open, type, size, digest, secondDigest, deadline, firstFieldDeadline, emptyAt));
        }
    }

    private long deadline(@Nullable Duration ttl) {
        return ttl == null ? NEVER : realDeadline.applyAsLong(clock.millis() + ttl.toMillis());
    }

    private long hash(long number, List<byte[]> strings) {
        ByteBuffer numbers = ByteBuffer.allocate(Long.BYTES);
        sha.update(numbers.putLong(0, number).array());
        for (byte[] string : strings) {
            sha.update(numbers.putLong(0, string.length).array());
            sha.update(string);
        }
        return ByteBuffer.wrap(sha.digest()).getLong();
    }
}
