package dev.varve.lua;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** Builds a string of Lua, and counts its memory before it grows. */
public final class TextBuilder {

    private static final int FIRST_BYTES = 64;

    private final Meter meter;
    private byte[] bytes = new byte[FIRST_BYTES];
    private int length;

    public TextBuilder(Meter meter) {
        this.meter = meter;
    }

    public int length() {
        return length;
    }

    /** Returns the memory that the builder takes. */
    public long bytes() {
        return meter.stringBytes(bytes.length);
    }

    /** Appends the lowest eight bits of a number. */
    public TextBuilder appendByte(int value) {
        reserve(1);
        bytes[length++] = (byte) value;
        return this;
    }

    public TextBuilder append(String text) {
        return append(text, 0, text.length());
    }

    @SuppressWarnings("deprecation") // It drops the upper byte of each character, and those are 0.
    public TextBuilder append(String text, int from, int to) {
        reserve(to - from);
        text.getBytes(from, to, bytes, length);
        length += to - from;
        return this;
    }

    private void reserve(int more) {
        if (more > bytes.length - length) {
            long capacity = Math.max((long) length + more, length + (long) (length >> 1));
            meter.allocateString(capacity > Integer.MAX_VALUE / 2 ? capacity : capacity - bytes.length);
            bytes = Arrays.copyOf(bytes, Math.toIntExact(capacity));
        }
    }

    /** Returns the string. */
    public String build() {
        meter.allocateString(length);
        return new String(bytes, 0, length, StandardCharsets.ISO_8859_1);
    }
}
