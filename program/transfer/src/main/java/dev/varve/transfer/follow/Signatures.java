package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Entry;
import dev.varve.client.RangeQuery;
import dev.varve.client.WriteBatch;
import dev.varve.transfer.importer.Signer;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Signs the writes of a move, for {@link OtherWriters}. Each write also stores a key {@code signature-N} beside the
 * positions. Its value has the checksums of the changed keys, because with shards a line of a watch can also have an
 * unrelated write. A large string is announced by an earlier write to {@code signature-next} instead. The same key
 * withdraws announcements. Thread-safe.
 */
final class Signatures implements Signer {

    /** Precedes the word of an announcement that is withdrawn. Alone, it withdraws all. */
    static final String WITHDRAWAL = "-";

    private static final String NAME = "signature-";
    private static final String NEXT = "next";
    private static final Pattern KEY = Pattern.compile(Move.STATE_PREFIX + ".*/" + NAME + "\\w+");
    private static final HexFormat HEX = HexFormat.of();
    private static final int CHECKSUM_DIGITS = 8;

    /** Writes across shards lock their keys, so parallel writes take different ones. */
    private static final int KEYS = 16;

    private final Consumer<WriteBatch> writer;
    private final String prefix;
    private final byte[] prefixBytes;
    private final AtomicInteger writes = new AtomicInteger();

    Signatures(String statePrefix, Consumer<WriteBatch> writer) {
        this.writer = writer;
        this.prefix = statePrefix + NAME;
        this.prefixBytes = Move.bytes(prefix);
    }

    static boolean isKey(byte[] key) {
        return KEY.matcher(new String(key, ISO_8859_1)).matches();
    }

    RangeQuery range() {
        return RangeQuery.prefix(prefixBytes);
    }

    @Override
    public Entry signature(List<byte[]> keys) {
        StringBuilder checksums = new StringBuilder(keys.size() * CHECKSUM_DIGITS);
        keys.forEach(key -> checksums.append(HEX.toHexDigits(checksum(key))));
        return new Entry(
                Move.bytes(prefix + Math.floorMod(writes.getAndIncrement(), KEYS)), Move.bytes(checksums.toString()));
    }

    @Override
    public void announce(byte[] key, long valueBytes) {
        writer.accept(saying(announcement(key, valueBytes)));
    }

    @Override
    public void withdraw(byte[] key, long valueBytes) {
        writer.accept(saying(WITHDRAWAL + announcement(key, valueBytes)));
    }

    /** Returns a batch that withdraws all announcements. */
    WriteBatch withdrawingAll() {
        return saying(WITHDRAWAL);
    }

    private WriteBatch saying(String word) {
        return new WriteBatch().put(Move.bytes(prefix + NEXT), Move.bytes(word));
    }

    /** Returns the word that announces a string. */
    static String announcement(byte[] key, long valueBytes) {
        return HEX.toHexDigits(checksum(key)) + valueBytes;
    }

    /** Returns the word of a stored announcement or withdrawal of this move, or null for any other entry. */
    @Nullable
    String announced(byte[] key, byte[] value) {
        return isOwn(key) && Arrays.equals(key, Move.bytes(prefix + NEXT)) ? new String(value, ISO_8859_1) : null;
    }

    /** Returns a test for the keys that a stored entry signs, or null if it is no signature of this move. */
    @Nullable
    Predicate<byte[]> signed(byte[] key, byte[] value) {
        if (!isOwn(key) || announced(key, value) != null) {
            return null;
        }
        CharSequence digits = ISO_8859_1.decode(ByteBuffer.wrap(value));
        int[] checksums = IntStream.range(0, value.length / CHECKSUM_DIGITS)
                .map(i -> HexFormat.fromHexDigits(digits, i * CHECKSUM_DIGITS, (i + 1) * CHECKSUM_DIGITS))
                .sorted()
                .toArray();
        return changed -> Arrays.binarySearch(checksums, checksum(changed)) >= 0;
    }

    private boolean isOwn(byte[] key) {
        return key.length > prefixBytes.length
                && Arrays.equals(key, 0, prefixBytes.length, prefixBytes, 0, prefixBytes.length);
    }

    private static int checksum(byte[] key) {
        CRC32C crc = new CRC32C();
        crc.update(key);
        return (int) crc.getValue();
    }
}
