package dev.varve.http.routes;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The part of a value that the header {@code Range} selects (RFC 9110, section 14).
 *
 * @param from the offset of its first byte
 * @param length its number of bytes; 0 if the range is not satisfiable
 * @param valueLength the length of the whole value
 */
record ByteRange(int from, int length, int valueLength) {

    /** One range. A list may have empty elements. */
    private static final Pattern SINGLE =
            Pattern.compile("bytes=[ \\t,]*+([0-9]*+)-([0-9]*+)[ \\t,]*+", Pattern.CASE_INSENSITIVE);

    /** Returns null if the header is ignored: it is malformed, has several ranges, or the value is empty. */
    static @Nullable ByteRange of(String header, int valueLength) {
        Matcher range = SINGLE.matcher(header);
        if (valueLength == 0 || !range.matches()) {
            return null;
        }
        long first = number(range.group(1));
        long last = number(range.group(2));
        if (first < 0) {
            int length = (int) Math.min(last, valueLength);
            return last < 0 ? null : new ByteRange(valueLength - length, length, valueLength);
        }
        if (last >= 0 && last < first) {
            return null;
        }
        int from = (int) Math.min(first, valueLength);
        int to = last < 0 ? valueLength : (int) Math.min(last + 1, valueLength);
        return new ByteRange(from, to - from, valueLength);
    }

    /** Returns -1 for no digits. A very large number becomes one that is beyond every value. */
    private static long number(String digits) {
        long number = 0;
        for (int i = 0; i < digits.length(); i++) {
            number = Math.min(10 * number + digits.charAt(i) - '0', Long.MAX_VALUE / 16);
        }
        return digits.isEmpty() ? -1 : number;
    }

    /** The header line that describes this part. */
    String contentRange() {
        String bytes = length == 0 ? "*" : from + "-" + (from + length - 1);
        return "Content-Range: bytes " + bytes + "/" + valueLength + "\r\n";
    }
}
