package dev.varve.protocol;

import java.io.Writer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Collects a text in UTF-8, with no more memory than twice its bytes. */
final class Utf8Writer extends Writer {

    private final List<byte[]> pieces = new ArrayList<>(1);
    private int length;
    private boolean malformed;

    /** The first half of a surrogate pair that has ended a piece, or nothing. */
    private String half = "";

    @Override
    public void write(char[] characters, int offset, int count) {
        String text = half + new String(characters, offset, count);
        int end = !text.isEmpty() && Character.isHighSurrogate(text.charAt(text.length() - 1))
                ? text.length() - 1
                : text.length();
        half = text.substring(end);
        byte[] piece = Utf8.encode(text.substring(0, end));
        if (piece == null) {
            malformed = true;
        } else {
            pieces.add(piece);
            length += piece.length;
        }
    }

    /** Returns all bytes, or null if the text contains half of a surrogate pair. */
    byte @Nullable [] finish() {
        if (malformed || !half.isEmpty()) {
            return null;
        } else if (pieces.size() == 1) {
            return pieces.getFirst();
        }
        ByteBuffer all = ByteBuffer.allocate(length);
        pieces.forEach(all::put);
        return all.array();
    }

    @Override
    public void flush() {}

    @Override
    public void close() {}
}
