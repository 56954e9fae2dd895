package dev.varve.redis.rdb;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The versions of the format whose records are all known. A newer version is read too, until a record is unknown. That
 * is safe because Redis and Valkey give each new layout a new number, so that they can read their own older files.
 */
public final class RdbVersions {

    /** The newest servers whose records are all known, for messages. */
    public static final String NEWEST_SERVERS = "Redis 8.8 and Valkey 9.1";

    /** Valkey 9 counts from here. */
    static final int OF_VALKEY_9 = 80;

    private static final int OF_REDIS_8_8 = 14;
    private static final Pattern RELEASE = Pattern.compile("([0-9]{1,4})\\.([0-9]{1,4})");

    private RdbVersions() {}

    /** Returns whether all records of a version of the format are known. */
    static boolean isKnown(int version) {
        return version <= OF_REDIS_8_8 || version == OF_VALKEY_9;
    }

    /**
     * Returns whether all records that a server can write are known.
     *
     * @param release {@code valkey_version} or {@code redis_version} of {@code INFO}, such as {@code 8.10.2}
     */
    public static boolean isKnown(boolean isValkey, String release) {
        Matcher numbers = RELEASE.matcher(release);
        if (!numbers.lookingAt()) {
            return false;
        }
        int major = Integer.parseInt(numbers.group(1));
        int minor = Integer.parseInt(numbers.group(2));
        return isValkey ? major < 9 || (major == 9 && minor <= 1) : major < 8 || (major == 8 && minor <= 8);
    }
}
