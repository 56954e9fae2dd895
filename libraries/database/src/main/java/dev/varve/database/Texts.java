package dev.varve.database;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;

/** UTF-8 without replacement characters, by which two different texts could become one. */
final class Texts {

    private Texts() {}

    static String requireWellFormed(String text) {
        if (text.codePoints().anyMatch(c -> Character.getType(c) == Character.SURROGATE)) {
            throw new IllegalArgumentException("the text has half of a surrogate pair, which UTF-8 cannot store");
        }
        return text;
    }

    static byte[] encode(String text) {
        return requireWellFormed(text).getBytes(UTF_8);
    }

    static String decode(byte[] bytes) {
        try {
            return UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
        } catch (CharacterCodingException e) {
            throw new IllegalArgumentException("the bytes are not UTF-8", e);
        }
    }
}
