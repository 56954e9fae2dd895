package dev.varve.protocol;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the answer of {@code GET /v1/keys} into buffers of any size: one object with all entries, or a line for each
 * entry (NDJSON). Both end with where the next page begins, so a client can tell a whole answer from a part of one.
 *
 * <p>Call {@link #begin}, then a method such as {@link #entry} or {@link #folder} for each entry, and {@link #end}.
 * After each of these calls, call {@link #drain} until it returns true. Not thread-safe.
 *
 * <p>The answer of {@code POST /v1/read} has the entries of its keys after {@link #begin}. Then come
 * {@link #beginRanges}, a page for each range, and {@link #endRead}.
 */
public final class KeysJson {

    /** The media type of an answer in lines. */
    public static final String LINES = "application/x-ndjson";

    /**
     * The media type of an answer in which each time to live counts from the start of the answer. A client cannot know
     * how long an entry has waited in buffers. Each such entry also has {@link #EXPIRES}. Servers of 0.6.0 answer with
     * plain JSON.
     */
    public static final String TTL_FROM_START = "application/json; ttl=from-start";

    /** The member with the deadline of a key, as a point in time by RFC 3339. */
    public static final String EXPIRES = "expires";

    private static final byte[] NOTHING = {};
    private static final byte[] NEXT = EntriesJson.memberBegin("", "next");
    private static final byte[] NEXT64 = EntriesJson.memberBegin("", "next64");
    private static final byte[] PREFIX = EntriesJson.memberBegin("{", QueryParameters.PREFIX);
    private static final byte[] PREFIX64 = EntriesJson.memberBegin("{", QueryParameters.PREFIX64);
    private static final byte[] END = JsonPieces.ascii("\"}\n");

    private static final byte[] QUOTE = JsonPieces.ascii("\"");
    private static final byte[] BASE64 = EntriesJson.memberBegin("{", ItemsJson.BASE64);
    private static final byte[] COMMA = JsonPieces.ascii(",");
    private static final byte[] OPEN = JsonPieces.ascii("[");
    private static final byte[] CLOSE = JsonPieces.ascii("]");

    private final JsonPieces pieces = new JsonPieces();
    private final boolean lines;
    private boolean first = true;
    private @Nullable Instant expires;
    private @Nullable String keyRevision;

    /** The items of the part that is being written, and the next string among them. */
    private List<List<byte[]>> items = List.of();

    private int item;
    private int string;

    /** What ends that part; null if no part is being written. */
    private byte @Nullable [] partEnd;

    /** @param lines true for NDJSON */
    public KeysJson(boolean lines) {
        this.lines = lines;
    }

    /** Adds what stands before the first entry. */
    public void begin() {
        if (!lines) {
            pieces.literal(JsonPieces.ascii("{\"entries\":["));
        }
    }

    /** Adds the place of a key that is missing. */
    public void missing() {
        pieces.literal(JsonPieces.ascii(first ? "null" : ",null"));
        first = false;
    }

    /** Ends the keys of a read. */
    public void beginRanges() {
        pieces.literal(JsonPieces.ascii("],\"ranges\":["));
    }

    /** Begins the page of a range of a read, in place of {@link #begin}. */
    public void beginRange(boolean isFirst) {
        pieces.literal(JsonPieces.ascii(isFirst ? "{\"entries\":[" : ",{\"entries\":["));
        first = true;
    }

    /** Ends the ranges of a read, and its answer. */
    public void endRead(String revision) {
        pieces.literal(JsonPieces.ascii("],\"revision\":\"" + revision + "\"}\n"));
    }

    /** Sets the revision of the next entries; null for none. Their time to live is then not rounded up for copies. */
    public void setRevision(@Nullable String revision) {
        keyRevision = revision;
    }

    /** Sets the deadline that the next entries have beside their time to live; null for none. */
    public void setExpires(@Nullable Instant deadline) {
        expires = deadline;
    }

    /**
     * Adds an entry, and may write it at once, like {@link EntriesJson#entry}.
     *
     * @param value null to leave it out
     * @param expiresInMillis the time until the key ends; -1 if it does not end
     */
    public void entry(byte[] key, byte @Nullable [] value, long expiresInMillis, ByteBuffer out) {
        boolean alone = lines || first;
        byte[] begin = alone ? EntriesJson.FIRST_KEY : EntriesJson.NEXT_KEY;
        byte[] end = entryEnd(expiresInMillis);
        boolean written = value == null
                ? pieces.writePlain(begin, key, NOTHING, NOTHING, end, out)
                : pieces.writePlain(begin, key, EntriesJson.VALUE_OF_KEY, value, end, out);
        if (!written) {
            pieces.shortMember(begin, alone ? EntriesJson.FIRST_KEY64 : EntriesJson.NEXT_KEY64, key);
            if (value != null) {
                pieces.shortMember(EntriesJson.VALUE_OF_KEY, EntriesJson.VALUE64_OF_KEY, value);
            }
            pieces.literal(end);
        }
        first = false;
    }

    /** Adds an entry whose value {@link #drain} reads in pieces. */
    public void longEntry(byte[] key, LongValue value, long expiresInMillis) {
        key(key);
        pieces.longMember(EntriesJson.VALUE_OF_KEY, EntriesJson.VALUE64_OF_KEY, value, true);
        pieces.literal(entryEnd(expiresInMillis));
    }

    private byte[] entryEnd(long expiresInMillis) {
        if (expiresInMillis < 0 && keyRevision == null) {
            return lines ? END : EntriesJson.OBJECT_END;
        }
        return entryEnd("\"", expiresInMillis);
    }

    private byte[] entryEnd(String before, long expiresInMillis) {
        long millis =
                Math.max(expiresInMillis, keyRevision == null ? ParameterText.TIME_TO_LIVE_LISTED_MIN.toMillis() : 1);
        String revision = keyRevision == null ? "" : ",\"revision\":\"" + keyRevision + "\"";
        String ttl = expiresInMillis < 0 ? "" : ",\"ttl\":\"" + millis + "ms\"";
        String deadline = expiresInMillis < 0 || expires == null ? "" : ",\"" + EXPIRES + "\":\"" + expires + "\"";
        return JsonPieces.ascii(before + revision + ttl + deadline + (lines ? "}\n" : "}"));
    }

    /** Adds a collection without its items. */
    public void collection(byte[] key, String type, long size, long expiresInMillis) {
        key(key);
        pieces.literal(entryEnd(ItemsJson.afterKey(type, ItemsJson.SIZE) + size, expiresInMillis));
    }

    /** Adds a part of a collection; see {@link ItemsJson}. */
    public void part(byte[] key, String type, long part, List<List<byte[]>> itemsOfPart, long expiresInMillis) {
        key(key);
        pieces.literal(
                JsonPieces.ascii(ItemsJson.afterKey(type, ItemsJson.PART) + part + ",\"" + ItemsJson.ITEMS + "\":["));
        items = itemsOfPart;
        item = 0;
        partEnd = entryEnd("]", expiresInMillis);
    }

    /** Adds a folder. */
    public void folder(byte[] prefix) {
        pieces.literal(lines || first ? NOTHING : COMMA);
        pieces.shortMember(PREFIX, PREFIX64, prefix);
        pieces.literal(entryEnd(-1));
        first = false;
    }

    /**
     * Adds a key with its size in place of its value.
     *
     * @param type the type of a collection; null for a string
     * @param size the number of members of a collection
     * @param revision the revision of the key, as text
     */
    public void sized(byte[] key, @Nullable String type, long size, long bytes, String revision, long expiresInMillis) {
        key(key);
        String members = type == null ? "\"" : ItemsJson.afterKey(type, ItemsJson.SIZE) + size;
        pieces.literal(
                entryEnd(members + ",\"bytes\":" + bytes + ",\"revision\":\"" + revision + "\"", expiresInMillis));
    }

    /**
     * Adds the whole answer of {@code GET /v1/items}, which is one line.
     *
     * @param revision the revision of the key, as text
     * @param next where the next page begins, as text that needs no escapes; null if this page is the last one
     */
    public void itemPage(
            byte[] key,
            String type,
            long size,
            String revision,
            List<List<byte[]>> itemsOfPage,
            @Nullable String next,
            long expiresInMillis) {
        key(key);
        pieces.literal(JsonPieces.ascii(ItemsJson.afterKey(type, ItemsJson.SIZE) + size + ",\"revision\":\"" + revision
                + "\",\"" + ItemsJson.ITEMS + "\":["));
        items = itemsOfPage;
        item = 0;
        partEnd = entryEnd("],\"next\":" + (next == null ? "null" : "\"" + next + "\""), expiresInMillis);
    }

    private void key(byte[] key) {
        boolean alone = lines || first;
        pieces.shortMember(
                alone ? EntriesJson.FIRST_KEY : EntriesJson.NEXT_KEY,
                alone ? EntriesJson.FIRST_KEY64 : EntriesJson.NEXT_KEY64,
                key);
        first = false;
    }

    private void nextString() {
        List<byte[]> strings = items.get(item);
        if (item > 0 || string > 0) {
            pieces.literal(COMMA);
        }
        if (string == 0 && strings.size() > 1) {
            pieces.literal(OPEN);
        }
        boolean isText = pieces.shortMember(QUOTE, BASE64, strings.get(string++));
        pieces.literal(isText ? QUOTE : EntriesJson.OBJECT_END);
        if (string == strings.size()) {
            if (string > 1) {
                pieces.literal(CLOSE);
            }
            string = 0;
            item++;
        }
    }

    /**
     * Adds what stands behind the last entry.
     *
     * @param next the last key if more keys follow, else null
     * @param revision the revision that was read, as text
     */
    public void end(byte @Nullable [] next, String revision) {
        pieces.literal(JsonPieces.ascii(lines ? "{" : "],"));
        if (next == null) {
            pieces.literal(("\"next\":null,\"revision\":\"" + revision).getBytes(StandardCharsets.US_ASCII));
        } else {
            pieces.shortMember(NEXT, NEXT64, next);
        }
        pieces.literal(END);
    }

    /**
     * Writes as much of the added JSON as fits.
     *
     * @return true if everything was written; false if the buffer is full
     */
    public boolean drain(ByteBuffer out) {
        while (pieces.drain(out)) {
            if (partEnd == null) {
                return true;
            }
            if (item < items.size()) {
                nextString();
            } else {
                pieces.literal(partEnd);
                partEnd = null;
                items = List.of();
            }
        }
        return false;
    }
}
