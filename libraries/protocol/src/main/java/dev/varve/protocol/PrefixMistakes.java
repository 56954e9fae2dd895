package dev.varve.protocol;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Recognizes prefixes that cover other keys than their author thinks. */
public final class PrefixMistakes {

    private static final byte[] DATABASES = "@redis-db/".getBytes(ISO_8859_1);

    /** No Redis has a database with a longer number. */
    private static final int DIGITS_MAX = 10;

    private PrefixMistakes() {}

    /**
     * Returns whether a prefix ends within the number of a Redis database. {@code @redis-db/1} covers the databases 1
     * and 10 to 15.
     */
    public static boolean endsInDatabaseNumber(byte[] prefix) {
        int digits = prefix.length - DATABASES.length;
        return digits > 0
                && digits <= DIGITS_MAX
                && startsWith(prefix, DATABASES)
                && new String(prefix, DATABASES.length, digits, ISO_8859_1).matches("[0-9]+");
    }

    /** Returns why a prefix must not grant, limit, delete or replace keys; null if it may. */
    public static @Nullable Problem refusal(byte[] prefix) {
        if (!endsInDatabaseNumber(prefix)) {
            return null;
        }
        String text = new String(prefix, ISO_8859_1);
        String number = text.substring(DATABASES.length);
        return new Problem(
                ErrorCode.INVALID_ARGUMENT,
                "The prefix \"" + text + "\" lacks its last slash, so it covers all Redis databases whose number"
                        + " begins with " + number + "; nothing was changed.",
                number.startsWith("0")
                        ? "Database 0 has no prefix, so give the first bytes of its keys."
                        : "Give \"" + text + "/\" for database " + number + ".");
    }

    /**
     * Checks a prefix that grants, limits, deletes or replaces keys.
     *
     * @throws ProblemException with the {@link #refusal}
     */
    public static void requireSafe(byte[] prefix) {
        Problem refusal = refusal(prefix);
        if (refusal != null) {
            throw new ProblemException(refusal);
        }
    }

    /** Returns why a prefix probably covers no key; null if it looks right. The text has no part of the prefix. */
    public static @Nullable String hint(byte[] prefix) {
        String text = new String(prefix, ISO_8859_1);
        if (text.contains("*")) {
            return "A prefix is no pattern: its * matches only a star. Give the first bytes of the keys, such as"
                    + " 'cache:' in place of 'cache:*'.";
        }
        return text.startsWith(new String(DATABASES, ISO_8859_1) + "0/")
                ? "Redis database 0 has no prefix. Give the first bytes of its keys, without '@redis-db/0/'."
                : null;
    }

    private static boolean startsWith(byte[] text, byte[] start) {
        return text.length >= start.length && Arrays.equals(text, 0, start.length, start, 0, start.length);
    }
}
