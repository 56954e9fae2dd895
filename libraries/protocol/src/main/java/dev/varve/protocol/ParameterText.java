package dev.varve.protocol;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Parses query parameters that are numbers, durations or flags. */
public final class ParameterText {

    /** The maximum timeout of a request. */
    public static final Duration TIMEOUT_MAX = Duration.ofMinutes(10);

    /** The longest time for which a secret can be valid: about ten years. */
    public static final Duration LIFETIME_MAX = Duration.ofDays(3_660);

    /** The shortest time to live that lists and exports show. */
    public static final Duration TIME_TO_LIVE_LISTED_MIN = Duration.ofMillis(500);

    /**
     * The longest time to live of a key: about 292,000 years. A store keeps deadlines as 64 bits of microseconds, so no
     * key has more time left, whichever protocol has set it.
     */
    public static final Duration TIME_TO_LIVE_MAX = Duration.ofMillis(Long.MAX_VALUE / 1_000);

    private static final int DIGITS_MAX = 18;
    private static final int SHOWN_CHARACTERS_MAX = 40;

    /** Stands in place of a time to live, if a put keeps the deadline of its key. */
    public static final String KEEP = "keep";

    /** Says which times to live are valid. */
    public static final String TIME_TO_LIVE_REMEDY = "Give a whole number with the unit ms, s, m, h or d, from 1ms to "
            + TIME_TO_LIVE_MAX.toDays() + "d, such as 30s.";

    private ParameterText() {}

    /**
     * Parses a duration such as {@code 500ms}, {@code 10s} or {@code 2m}: a whole number above 0 with a unit, at most
     * {@link #TIMEOUT_MAX}.
     *
     * @throws ProblemException if the text has another form
     */
    public static Duration timeout(String name, String text) {
        int digits = leadingDigits(text);
        long millisPerUnit = switch (text.substring(digits)) {
            case "ms" -> 1;
            case "s" -> 1_000;
            case "m" -> 60_000;
            default -> 0;
        };
        long count = digits > 0 && digits <= DIGITS_MAX ? Long.parseLong(text.substring(0, digits)) : 0;
        if (millisPerUnit == 0 || count == 0 || count > TIMEOUT_MAX.toMillis() / millisPerUnit) {
            throw malformed(
                    name,
                    text,
                    "Give a whole number with the unit ms, s or m, from 1ms to " + TIMEOUT_MAX.toMinutes()
                            + "m, such as " + name + "=10s.");
        }
        return Duration.ofMillis(count * millisPerUnit);
    }

    /**
     * Parses the longest time between two lines of a watch, from {@code 1s} to {@code 60s}.
     *
     * @throws ProblemException if the text has another form
     */
    public static Duration heartbeat(String name, String text) {
        Duration heartbeat = timeout(name, text);
        if (heartbeat.toMillis() < 1_000 || heartbeat.toMillis() > 60_000) {
            throw malformed(name, text, "Give a time from 1s to 60s, such as " + name + "=10s.");
        }
        return heartbeat;
    }

    /** Formats a duration for {@link #timeout}, which returns the nearest duration that it accepts. */
    public static String of(Duration timeout) {
        return Math.clamp(timeout.toMillis(), 1, TIMEOUT_MAX.toMillis()) + "ms";
    }

    /**
     * Parses how long something is valid, such as {@code 12h} or {@code 90d}: a whole number above 0 with the unit
     * {@code s}, {@code m}, {@code h} or {@code d}, at most {@link #LIFETIME_MAX}.
     *
     * @throws ProblemException if the text has another form
     */
    public static Duration lifetime(String name, String text) {
        int digits = leadingDigits(text);
        long secondsPerUnit = switch (text.substring(digits)) {
            case "s" -> 1;
            case "m" -> 60;
            case "h" -> 3_600;
            case "d" -> 86_400;
            default -> 0;
        };
        long count = digits > 0 && digits <= DIGITS_MAX ? Long.parseLong(text.substring(0, digits)) : 0;
        if (secondsPerUnit == 0 || count == 0 || count > LIFETIME_MAX.toSeconds() / secondsPerUnit) {
            throw malformed(
                    name,
                    text,
                    "Give a whole number with the unit s, m, h or d, at most " + LIFETIME_MAX.toDays() + "d, such as "
                            + name + "=90d.");
        }
        return Duration.ofSeconds(count * secondsPerUnit);
    }

    /**
     * Parses how long a key lives, such as {@code 30s} or {@code 12h}: a whole number with the unit {@code ms},
     * {@code s}, {@code m}, {@code h} or {@code d}, above 0 and at most {@link #TIME_TO_LIVE_MAX}.
     *
     * @return null if the text has another form
     */
    public static @Nullable Duration timeToLive(String text) {
        int digits = leadingDigits(text);
        long millisPerUnit = switch (text.substring(digits)) {
            case "ms" -> 1;
            case "s" -> 1_000;
            case "m" -> 60_000;
            case "h" -> 3_600_000;
            case "d" -> 86_400_000;
            default -> 0;
        };
        long count = digits > 0 && digits <= DIGITS_MAX ? Long.parseLong(text.substring(0, digits)) : 0;
        return millisPerUnit == 0 || count == 0 || count > TIME_TO_LIVE_MAX.toMillis() / millisPerUnit
                ? null
                : Duration.ofMillis(count * millisPerUnit);
    }

    /**
     * As {@link #timeToLive(String)}.
     *
     * @throws ProblemException if the text has another form
     */
    public static Duration timeToLive(String name, String text) {
        Duration parsed = timeToLive(text);
        if (parsed == null) {
            throw malformed(name, text, TIME_TO_LIVE_REMEDY);
        }
        return parsed;
    }

    /**
     * Parses a whole number of 64 bits with an optional sign.
     *
     * @return null if the text has another form
     */
    public static @Nullable Long number(String text) {
        try {
            return Long.valueOf(text);
        } catch (NumberFormatException e) {
            return null;
        }
    }

    /**
     * As {@link #number(String)}.
     *
     * @throws ProblemException if the text has another form
     */
    public static long number(String name, String text) {
        Long parsed = number(text);
        if (parsed == null) {
            throw malformed(name, text, "Give a whole number from -2^63 to 2^63 - 1, such as " + name + "=5.");
        }
        return parsed;
    }

    /**
     * Parses a whole number from 1 to 10^18 - 1.
     *
     * @throws ProblemException if the text has another form
     */
    public static long count(String name, String text) {
        int digits = leadingDigits(text);
        long count = digits == text.length() && digits > 0 && digits <= DIGITS_MAX ? Long.parseLong(text) : 0;
        if (count == 0) {
            throw malformed(name, text, "Give a whole number of at least 1, such as " + name + "=100.");
        }
        return count;
    }

    /**
     * Parses {@code true} or {@code false}.
     *
     * @throws ProblemException if the text is neither
     */
    public static boolean flag(String name, String text) {
        if (!text.equals("true") && !text.equals("false")) {
            throw malformed(name, text, "Give " + name + "=true or " + name + "=false.");
        }
        return text.equals("true");
    }

    /** Returns whether a watch reports the size of a large string, and not its value. */
    public static boolean isSize(String name, String text) {
        if (!text.equals("size") && !text.equals("value")) {
            throw malformed(name, text, "Give " + name + "=value, " + name + "=size or " + name + "=auto.");
        }
        return text.equals("size");
    }

    private static int leadingDigits(String text) {
        int digits = 0;
        while (digits < text.length() && text.charAt(digits) >= '0' && text.charAt(digits) <= '9') {
            digits++;
        }
        return digits;
    }

    /** Returns the beginning of a text from a client, for a message. */
    public static String shown(String text) {
        return text.length() <= SHOWN_CHARACTERS_MAX ? text : text.substring(0, SHOWN_CHARACTERS_MAX) + "...";
    }

    private static ProblemException malformed(String name, String text, String remedy) {
        return new ProblemException(
                ErrorCode.MALFORMED_PARAMETER,
                "The query parameter \"" + name + "\" has an invalid value: \"" + shown(text) + "\".",
                remedy);
    }
}
