package dev.varve.protocol;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A key, a prefix or a name in a report. Its JSON is a part of the enclosing object; for a field {@code key}:
 *
 * <ul>
 *   <li>{@code "key":"app/a"}, or {@code "key64":"/wA="} if it is not UTF-8, or has many control characters;
 *   <li>also {@code "cut":true} if these are only its first bytes;
 *   <li>only {@code "hidden":true} if the user may not read it.
 * </ul>
 *
 * Immutable.
 */
public final class ShownKey {

    /** The most bytes that {@link #shortened} keeps. */
    public static final int BYTES_MAX = 256;

    /** A key that the user may not read. It does not reveal its length. */
    public static final ShownKey HIDDEN = new ShownKey(new byte[0], false, true);

    private final byte[] bytes;
    private final boolean cut;
    private final boolean hidden;

    private ShownKey(byte[] bytes, boolean cut, boolean hidden) {
        this.bytes = bytes;
        this.cut = cut;
        this.hidden = hidden;
    }

    /** Returns a whole key of any length. */
    public static ShownKey of(byte[] key) {
        return of(key, false);
    }

    /** Returns a key, or its first bytes if {@code cut} is true. */
    public static ShownKey of(byte[] key, boolean cut) {
        return new ShownKey(key.clone(), cut, false);
    }

    public static ShownKey of(String text) {
        return new ShownKey(text.getBytes(StandardCharsets.UTF_8), false, false);
    }

    /** Returns the key, cut to at most {@link #BYTES_MAX} bytes. The cut does not split a character of UTF-8. */
    public static ShownKey shortened(byte[] key) {
        if (key.length <= BYTES_MAX) {
            return of(key);
        }
        int end = BYTES_MAX;
        while (end > BYTES_MAX - 3 && (key[end] & 0xc0) == 0x80) {
            end--;
        }
        return new ShownKey(Arrays.copyOf(key, end), true, false);
    }

    /** The bytes; none if the key is hidden. */
    public byte[] bytes() {
        return bytes.clone();
    }

    public boolean isCut() {
        return cut;
    }

    public boolean isHidden() {
        return hidden;
    }

    /**
     * Returns this key, or {@link #HIDDEN}.
     *
     * @param readable tells whether the user may read all keys that begin with the given bytes
     */
    public ShownKey shownIf(Predicate<byte[]> readable) {
        return !hidden && readable.test(bytes()) ? this : HIDDEN;
    }

    void write(String name, JsonWriter json) {
        if (hidden) {
            json.flag("hidden", true);
            return;
        }
        String text = Utf8.decode(bytes);
        if (text == null || JsonText.isBinary(bytes)) {
            json.text(name + "64", Base64.getEncoder().encodeToString(bytes));
        } else {
            json.text(name, text);
        }
        if (cut) {
            json.flag("cut", true);
        }
    }

    static ShownKey read(String name, JsonFields json) {
        ShownKey key = readOptional(name, json);
        if (key == null) {
            throw new UnexpectedAnswerException("\"" + name + "\" is missing");
        }
        return key;
    }

    static @Nullable ShownKey readOptional(String name, JsonFields json) {
        if (json.flag("hidden")) {
            return HIDDEN;
        }
        if (!json.has(name) && !json.has(name + "64")) {
            return null;
        }
        byte[] bytes = json.has(name) ? Utf8.encode(json.text(name)) : Base64Text.decode(json.text(name + "64"));
        if (bytes == null) {
            throw new UnexpectedAnswerException("\"" + name + "\" is neither text nor base64");
        }
        return new ShownKey(bytes, json.flag("cut"), false);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof ShownKey key
                && Arrays.equals(bytes, key.bytes)
                && cut == key.cut
                && hidden == key.hidden;
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bytes);
    }

    /** For tests and debugging. The text may contain control characters, so it is not for a terminal. */
    @Override
    public String toString() {
        return hidden ? "(hidden)" : new String(bytes, StandardCharsets.UTF_8) + (cut ? "..." : "");
    }
}
