package dev.varve.protocol;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the lines of a watch into buffers of any size. Keys and values have the form of {@link EntriesJson}.
 *
 * <p>The line of a write consists of {@link #beginWrite}, its changes, and {@link #endWrite}. After each call, call
 * {@link #drain} until it returns true. Not thread-safe.
 *
 * <p>As a server-sent event, a line is the data, and its revision is the id.
 */
public final class WatchJson {

    /** The minimum free space in a buffer for {@link #drain} to make progress. */
    public static final int ROOM_BYTES_MIN = JsonPieces.ROOM_BYTES_MIN;

    /** The media type of server-sent events. */
    public static final String EVENTS = "text/event-stream";

    private static final byte[] CHANGES = JsonPieces.ascii("\"changes\":[");
    private static final byte[] LINE_END = JsonPieces.ascii("]}\n");
    private static final byte[] EVENT_END = JsonPieces.ascii("]}\n\n");
    private static final byte[] COMMA = JsonPieces.ascii(",");
    private static final byte[] PUT = JsonPieces.ascii("{\"put\":{");
    private static final byte[] DELETE = JsonPieces.ascii("{\"delete\":{");
    private static final byte[] EXPIRE = JsonPieces.ascii("{\"expire\":{");
    private static final byte[] DELETE_RANGE = JsonPieces.ascii("{\"deleteRange\":{");
    private static final byte[] CHANGE_END = JsonPieces.ascii("\"}}");
    private static final byte[] NO_END = JsonPieces.ascii("\",\"end\":null}}");
    private static final byte[] KEY = EntriesJson.memberBegin("", EntriesJson.KEY);
    private static final byte[] KEY64 = EntriesJson.memberBegin("", EntriesJson.KEY64);
    private static final byte[] START = EntriesJson.memberBegin("", "start");
    private static final byte[] START64 = EntriesJson.memberBegin("", "start64");
    private static final byte[] END = EntriesJson.memberBegin("\",", "end");
    private static final byte[] END64 = EntriesJson.memberBegin("\",", "end64");

    private final JsonPieces pieces = new JsonPieces();
    private final boolean asEvents;
    private boolean first;

    /** Creates an encoder of lines. */
    public WatchJson() {
        this(false);
    }

    /** @param asEvents true to encode each write as a server-sent event */
    public WatchJson(boolean asEvents) {
        this.asEvents = asEvents;
    }

    /**
     * Returns a whole line as a server-sent event.
     *
     * @param revision its id; null if the line has no revision
     */
    public static byte[] event(@Nullable String revision, byte[] line) {
        byte[] fields = line(eventBegin(revision));
        return ByteBuffer.allocate(fields.length + line.length + 1)
                .put(fields)
                .put(line)
                .put((byte) '\n')
                .array();
    }

    private static String eventBegin(@Nullable String revision) {
        return revision == null ? "data: " : "id: " + revision + "\ndata: ";
    }

    /** Returns the line that says that everything up to a revision was reported. */
    public static byte[] progress(String revision) {
        return line("{\"revision\":\"" + revision + "\"}\n");
    }

    /**
     * Returns the last line.
     *
     * @param code why the watch ends
     * @param oldest the oldest position from which a watch can start; null to leave it out
     */
    public static byte[] end(String code, @Nullable String oldest) {
        return line("{\"end\":{\"code\":\"" + code + (oldest == null ? "" : "\",\"oldest\":\"" + oldest) + "\"}}\n");
    }

    /** Returns the last line of a watch that cannot report the value of a large string in the next revision. */
    public static byte[] endAtLargeString(String revision) {
        return line("{\"end\":{\"code\":\"compacted\",\"oldest\":\"" + revision + "\",\"detail\":\"The value of a large"
                + " string is no longer kept, or exceeds --max-value-bytes. Watch with large=auto or large=size to get"
                + " its size instead.\"}}\n");
    }

    private static byte[] line(String json) {
        return json.getBytes(StandardCharsets.US_ASCII);
    }

    /**
     * Begins the line of a write.
     *
     * @param revision its revision; null to leave it out, for changes that are no write
     */
    public void beginWrite(@Nullable String revision) {
        String begin = revision == null ? "{" : "{\"revision\":\"" + revision + "\",";
        pieces.literal(JsonPieces.ascii(asEvents ? eventBegin(revision) + begin : begin));
        pieces.literal(CHANGES);
        first = true;
    }

    /** Ends the line of a write. */
    public void endWrite() {
        pieces.literal(asEvents ? EVENT_END : LINE_END);
    }

    /** Adds a change: a key got a value. */
    public void put(byte[] key, byte[] value) {
        begin(PUT);
        pieces.shortMember(KEY, KEY64, key);
        pieces.shortMember(EntriesJson.VALUE_OF_KEY, EntriesJson.VALUE64_OF_KEY, value);
        pieces.literal(CHANGE_END);
    }

    /** Adds a change: a collection or a large string was created or changed. */
    public void collection(byte[] key, String type, long size) {
        begin(PUT);
        pieces.shortMember(KEY, KEY64, key);
        pieces.literal(JsonPieces.ascii(ItemsJson.afterKey(type, ItemsJson.SIZE) + size + "}}"));
    }

    /** Adds a change: a key was deleted. */
    public void delete(byte[] key) {
        change(DELETE, key);
    }

    /** Adds a change: a key has expired. */
    public void expire(byte[] key) {
        change(EXPIRE, key);
    }

    /** Adds a change: the keys of a range were deleted. Its end is exclusive, and null if there is none. */
    public void deleteRange(byte[] start, byte @Nullable [] end) {
        begin(DELETE_RANGE);
        pieces.shortMember(START, START64, start);
        if (end == null) {
            pieces.literal(NO_END);
        } else {
            pieces.shortMember(END, END64, end);
            pieces.literal(CHANGE_END);
        }
    }

    private void change(byte[] kind, byte[] key) {
        begin(kind);
        pieces.shortMember(KEY, KEY64, key);
        pieces.literal(CHANGE_END);
    }

    private void begin(byte[] kind) {
        if (!first) {
            pieces.literal(COMMA);
        }
        first = false;
        pieces.literal(kind);
    }

    /**
     * Writes as much of the added JSON as fits.
     *
     * @return true if everything was written; false if the buffer is full
     */
    public boolean drain(ByteBuffer out) {
        return pieces.drain(out);
    }
}
