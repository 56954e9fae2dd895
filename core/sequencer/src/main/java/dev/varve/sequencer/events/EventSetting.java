package dev.varve.sequencer.events;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.UserRows;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A value of Redis's {@code notify-keyspace-events}. Immutable.
 *
 * <p>The basic events {@code del} and {@code expired} are sent by default. A value with only the letters {@code gxKE}
 * adds events, and takes none away.
 */
public final class EventSetting {

    // The first byte of an event in the log says who gets it.

    /** All subscribers of the key's {@code __keyspace} channel. */
    public static final int KEYSPACE = 1;

    /** All subscribers of the event's {@code __keyevent} channel. */
    public static final int KEYEVENT = 2;

    /** The subscribers of both channels whose channel or pattern begins with {@code __key}. */
    public static final int BASIC = 4;

    private static final String BASIC_LETTERS = "gxKE";

    /** The classes for which {@code A} stands. */
    private static final String ALL = "g$lshzxetd";

    /** All letters but {@code A}, in the order in which Redis shows them. */
    private static final String LETTERS = ALL + "nKEm";

    private static final byte VERSION = 1;

    /** Holds until somebody sets a value. */
    public static final EventSetting DEFAULT = new EventSetting("");

    private final String letters;
    private final Map<KeyEvent, byte[]> encoded = new EnumMap<>(KeyEvent.class);
    private final boolean listsEvents;

    private EventSetting(String letters) {
        this.letters = letters;
        int channels = (has('K') ? KEYSPACE : 0) | (has('E') ? KEYEVENT : 0);
        this.listsEvents = !isBasic() || (channels != 0 && (has('g') || has('x')));
        for (KeyEvent event : KeyEvent.values()) {
            boolean isKept = event == KeyEvent.DEL || event == KeyEvent.DEL_OF_SOURCE || event == KeyEvent.EXPIRED;
            int audience = (has(event.letter) ? channels : 0) | (isKept && isBasic() ? BASIC : 0);
            if (listsEvents && audience != 0) {
                encoded.put(event, ((char) audience + event.text()).getBytes(ISO_8859_1));
            }
        }
    }

    /** Returns the setting that has these letters, or null if one of them is unknown. */
    public static @Nullable EventSetting parse(String given) {
        if (!given.chars().allMatch(letter -> letter == 'A' || LETTERS.indexOf(letter) >= 0)) {
            return null;
        }
        StringBuilder letters = new StringBuilder();
        for (int i = 0; i < LETTERS.length(); i++) {
            if (given.indexOf(LETTERS.charAt(i)) >= 0 || (i < ALL.length() && given.contains("A"))) {
                letters.append(LETTERS.charAt(i));
            }
        }
        return new EventSetting(letters.toString());
    }

    private boolean has(char letter) {
        return letters.indexOf(letter) >= 0;
    }

    /** Returns the letters, in Redis's order. Unlike Redis 7.4, it keeps an {@code n} beside an {@code A}. */
    public String text() {
        return letters.replace(ALL, "A");
    }

    /**
     * Returns the answer of {@code CONFIG GET}. The basic events are all of class {@code x}, but only a part of {@code
     * g}.
     */
    public String shown() {
        return listsEvents ? text().replace("m", "") : "xKE";
    }

    /**
     * Returns what a client of 0.6.0 is told below level 10 if it may not change the setting. Spring Session does not
     * start unless it finds {@code g} or may set it.
     */
    public String shownWithoutRight() {
        return isBasic() ? BASIC_LETTERS : shown();
    }

    /**
     * Returns whether a change to another value turns {@code g} on, takes no event away, and stays within {@code
     * gxKE}. Any user who may write can make it, as Spring Session does at its start.
     */
    public boolean isCompletedBy(EventSetting other) {
        return other.isBasic() && other.has('g') && letters.chars().allMatch(letter -> other.has((char) letter));
    }

    /** Returns whether a change to another value would turn no event on or off, apart from the basic ones. */
    public boolean isEquivalent(EventSetting other) {
        return equals(other) || (isBasic() && other.isBasic() && !has('g') && !other.has('g'));
    }

    /** Returns whether this value asks for {@code keymiss}. Reads write nothing that could carry that event. */
    public boolean wantsMisses() {
        return has('m');
    }

    /** Returns whether this value has only letters of {@code gxKE}. */
    private boolean isBasic() {
        return letters.chars().allMatch(letter -> BASIC_LETTERS.indexOf(letter) >= 0);
    }

    /** Returns whether writes list their events. If not, their deletes stand for {@code del} and {@code expired}. */
    public boolean listsEvents() {
        return listsEvents;
    }

    /** Returns the value of an event's frame, which nobody may modify; or null if the event is off. */
    public byte @Nullable [] encoded(KeyEvent event) {
        return encoded.get(event);
    }

    // ---- The row: docs/formats/requests.md ----

    /** Adds the row to the frames of a client write. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public FrameEncoder addTo(FrameEncoder frames) {
        return frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, new byte[] {UserRows.EVENTS}, row());
    }

    public byte[] row() {
        return ((char) VERSION + letters).getBytes(ISO_8859_1);
    }

    /** Reads a row, or throws an {@link IllegalArgumentException} if this version cannot. */
    public static EventSetting ofRow(byte[] row) {
        EventSetting setting =
                row.length == 0 || row[0] != VERSION ? null : parse(new String(row, 1, row.length - 1, ISO_8859_1));
        if (setting == null) {
            throw new IllegalArgumentException("the setting for keyspace events has an unknown format");
        }
        return setting;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof EventSetting that && letters.equals(that.letters);
    }

    @Override
    public int hashCode() {
        return letters.hashCode();
    }
}
