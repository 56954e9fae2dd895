package dev.varve.protocol;

import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;

/**
 * The encoding of a text that a person has saved: UTF-8, with or without a byte order mark, or UTF-16 with one. JSON
 * bodies and the client's file of authorities follow this rule. No other encoding is guessed.
 *
 * @param charset the encoding
 * @param markBytes the length of the byte order mark, which is not part of the text; 0 if there is none
 */
public record TextEncoding(Charset charset, int markBytes) {

    /** The length of the mark of UTF-8. */
    private static final int UTF_8_MARK_BYTES = 3;

    /** Returns the encoding of a text that begins with the first {@code length} of these bytes. */
    public static TextEncoding of(byte[] bytes, int length) {
        int first = length < 2 ? 0 : (bytes[0] & 0xFF) << 8 | (bytes[1] & 0xFF);
        return switch (first) {
            case 0xFEFF -> new TextEncoding(StandardCharsets.UTF_16BE, 2);
            case 0xFFFE -> new TextEncoding(StandardCharsets.UTF_16LE, 2);
            default -> {
                boolean hasMark = first == 0xEFBB && length > 2 && bytes[2] == (byte) 0xBF;
                yield new TextEncoding(StandardCharsets.UTF_8, hasMark ? UTF_8_MARK_BYTES : 0);
            }
        };
    }

    /** Returns a reader of the text, which throws a {@code CharacterCodingException} at an invalid byte. */
    public Reader reader(byte[] bytes, int length) {
        return new InputStreamReader(
                new ByteArrayInputStream(bytes, markBytes, length - markBytes), charset.newDecoder());
    }
}
