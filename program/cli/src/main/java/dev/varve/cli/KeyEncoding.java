package dev.varve.cli;

import dev.varve.client.EntryJson;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** How keys are written on the command line. */
public enum KeyEncoding {
    /** As text. */
    UTF8,
    /** Two hexadecimal digits a byte. */
    HEX,
    /** Base64 of RFC 4648, with or without padding. */
    BASE64;

    /** A key as it can stand between apostrophes on a command line; null if it cannot. */
    public @Nullable String encode(byte[] key) {
        return switch (this) {
            case UTF8 -> {
                String text = EntryJson.utf8(key);
                yield text != null && text.chars().noneMatch(c -> c < ' ' || c == '\'' || c == 0x7F) ? text : null;
            }
            case HEX -> HexFormat.of().formatHex(key);
            case BASE64 -> Base64.getEncoder().encodeToString(key);
        };
    }

    /**
     * The bytes of a key.
     *
     * @throws Usage if the text is not in this encoding, or is empty
     */
    public byte[] decode(String text) {
        if (text.isEmpty()) {
            throw new Usage("The key is empty. A key has at least one byte.");
        }
        try {
            return switch (this) {
                case UTF8 -> ArgumentText.bytes("The key", text, "give it with --key-encoding hex");
                case HEX -> HexFormat.of().parseHex(text);
                case BASE64 -> Base64.getDecoder().decode(text);
            };
        } catch (IllegalArgumentException e) {
            throw new Usage("The key '" + text + "' is not valid in --key-encoding " + name().toLowerCase(Locale.ROOT)
                    + ": " + e.getMessage());
        }
    }
}
