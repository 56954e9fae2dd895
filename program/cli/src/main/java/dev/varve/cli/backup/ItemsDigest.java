package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.sequencer.operations.KeyType;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;

/**
 * Tells whether two collections are equal, without keeping their items. The order of items counts only in lists and
 * streams: a hash or set lists its items in another order once it has become large.
 */
final class ItemsDigest {

    private final String type;
    private final boolean ordered;
    private final MessageDigest sha;

    /** The XOR of the digests of all items. None cancels another, since no two items of a collection are equal. */
    private final byte[] sum;

    private long count;

    ItemsDigest(String type) {
        this.type = type;
        this.ordered = type.equals(KeyType.LIST.text()) || type.equals(KeyType.STREAM.text());
        try {
            this.sha = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java runtime has SHA-256", e);
        }
        this.sum = sha.digest(type.getBytes(US_ASCII));
    }

    void add(List<List<byte[]>> items) {
        for (List<byte[]> item : items) {
            update(ordered ? count : 0);
            for (byte[] string : item) {
                update(string.length);
                sha.update(string);
            }
            byte[] digest = sha.digest();
            for (int i = 0; i < sum.length; i++) {
                sum[i] ^= digest[i];
            }
            count++;
        }
    }

    private void update(long number) {
        sha.update(ByteBuffer.allocate(Long.BYTES).putLong(number).array());
    }

    /** Returns whether a text is the {@link #text} of a collection of this type. */
    static boolean isOfType(String text, String type) {
        return text.startsWith(type + " ");
    }

    /** Returns a text that is equal for equal collections. */
    String text() {
        return type + " " + HexFormat.of().formatHex(sum);
    }
}
