package dev.varve.sequencer;

import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A slot of a client. A client may name its requests {@code @SESSION/SLOT/NUMBER}. It then has one request in flight in
 * each slot and numbers them upwards, so only the newest request of a slot is remembered. {@link RequestId#ofClient}
 * puts the user in front of the name.
 *
 * @param prefix the common prefix of all request names in the slot, up to the number
 * @param number the number of the request
 */
public record ClientSlot(String prefix, long number) {

    private static final Pattern NAME =
            Pattern.compile("(@[A-Za-z0-9_-]{22,64}/(?:0|[1-9][0-9]{0,4})/)([1-9][0-9]{0,18})");
    private static final int SLOT_MAX = 65_535;

    /** Returns the slot of a request, or null if its name has another form. */
    static @Nullable ClientSlot of(RequestId id) {
        return id.origin() == RequestId.Origin.CLIENT ? of(id.name()) : null;
    }

    /** Returns whether the key of a request's row belongs to a slot. */
    public static boolean hasRow(byte[] key) {
        return RequestRecord.origin(key) == RequestId.Origin.CLIENT && of(RequestRecord.name(key)) != null;
    }

    private static @Nullable ClientSlot of(byte[] name) {
        String text = new String(name, StandardCharsets.ISO_8859_1);
        int begin = text.indexOf(RequestId.USER_END) + 1;
        if (!text.startsWith("@", begin)) {
            return null;
        }
        Matcher matcher = NAME.matcher(text).region(begin, text.length());
        if (!matcher.matches()) {
            return null;
        }
        String prefix = text.substring(0, matcher.end(1));
        try {
            int slot = Integer.parseInt(prefix, prefix.indexOf('/') + 1, prefix.length() - 1, 10);
            return slot > SLOT_MAX ? null : new ClientSlot(prefix, Long.parseLong(matcher.group(2)));
        } catch (NumberFormatException tooLarge) {
            return null;
        }
    }

    /** Returns the prefix as the bytes of the names. */
    byte[] bytes() {
        return prefix.getBytes(StandardCharsets.ISO_8859_1);
    }

    /**
     * The newest remembered request of a slot.
     *
     * @param key the key of its row
     * @param number the number of the request
     * @param value the value of its row
     * @param revision the revision of its row
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record Newest(byte[] key, long number, byte[] value, long revision) {}

    /**
     * Reads the newest request of this slot from the given generation and the one before, from disk if needed. Returns
     * null if there is none.
     */
    @Nullable
    Newest read(StateReader state, long generation) {
        Newest[] newest = new Newest[1];
        for (long each = Math.max(0, generation - 1); each <= generation; each++) {
            byte[] from = RequestRecord.key(RequestId.Origin.CLIENT, bytes(), each);
            byte[] to = from.clone();
            to[to.length - 1]++; // The last byte is a slash.
            state.forEachNote(from, to, row -> {
                ClientSlot other = of(RequestRecord.name(row.key()));
                if (other != null && (newest[0] == null || other.number > newest[0].number)) {
                    newest[0] = new Newest(row.key(), other.number, row.value(), row.revision());
                }
            });
        }
        return newest[0];
    }
}
