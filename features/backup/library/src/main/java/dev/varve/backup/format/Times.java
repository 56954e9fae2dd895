package dev.varve.backup.format;

import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.ResolverStyle;
import java.time.temporal.ChronoUnit;
import java.util.Locale;

/** Converts times to and from microseconds since 1970, and to and from their form in the names of objects. */
public final class Times {

    /** Matches a time in a name. It has no colon, which some file systems refuse. */
    static final String PATTERN = "\\d{8}T\\d{6}\\.\\d{6}Z";

    private static final DateTimeFormatter IN_NAME = formatter("uuuuMMdd'T'HHmmss.SSSSSS'Z'");
    private static final DateTimeFormatter SHOWN = formatter("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'");

    private Times() {}

    private static DateTimeFormatter formatter(String pattern) {
        return DateTimeFormatter.ofPattern(pattern, Locale.ROOT)
                .withResolverStyle(ResolverStyle.STRICT)
                .withZone(ZoneOffset.UTC);
    }

    public static Instant ofMicros(long micros) {
        return Instant.EPOCH.plus(micros, ChronoUnit.MICROS);
    }

    public static long micros(Instant time) {
        return time.getEpochSecond() * 1_000_000 + time.getNano() / 1_000;
    }

    /** Formats a time for people, such as {@code 2026-12-23T09:59:58.114Z}. It is rounded down. */
    public static String show(Instant time) {
        return SHOWN.format(time);
    }

    public static Instant earlier(Instant one, Instant other) {
        return one.isBefore(other) ? one : other;
    }

    public static Instant later(Instant one, Instant other) {
        return one.isAfter(other) ? one : other;
    }

    static String inName(Instant time) {
        return IN_NAME.format(time);
    }

    /**
     * Parses text that matches {@link #PATTERN}. A formatter would take most of the time of listing millions of pieces.
     *
     * @throws DateTimeException if there is no such time
     */
    static Instant parseInName(String text) {
        return LocalDateTime.of(
                        Integer.parseInt(text, 0, 4, 10),
                        Integer.parseInt(text, 4, 6, 10),
                        Integer.parseInt(text, 6, 8, 10),
                        Integer.parseInt(text, 9, 11, 10),
                        Integer.parseInt(text, 11, 13, 10),
                        Integer.parseInt(text, 13, 15, 10),
                        Integer.parseInt(text, 16, 22, 10) * 1_000)
                .toInstant(ZoneOffset.UTC);
    }
}
