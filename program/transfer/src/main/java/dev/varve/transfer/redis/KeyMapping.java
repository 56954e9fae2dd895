package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.sequencer.operations.Database;
import dev.varve.transfer.Prefix;
import org.jspecify.annotations.Nullable;

/**
 * Which key of Varve a key of Redis becomes.
 *
 * @param allDatabases whether each database keeps its number. Otherwise the keys go into database 0
 */
public record KeyMapping(byte[] prefix, boolean allDatabases) {

    static final String EMPTY_KEY =
            "Redis has an empty key, which Varve cannot store. Rename it in Redis, or import with a --prefix.";

    static final String LOOKS_LIKE_OTHER_DATABASE = "Database 0 has a key that begins with " + Database.PREFIX
            + ", which could replace a key of another database. Rename it in Redis; 'redis-cli --scan --pattern \""
            + Database.PREFIX + "*\"' finds it.";

    public byte[] key(int database, byte[] name) {
        byte[] key = prefix.length == 0 ? name : Prefix.add(prefix, name);
        return database == 0 || !allDatabases
                ? key
                : Prefix.add((Database.PREFIX + database + "/").getBytes(ISO_8859_1), key);
    }

    /** Returns why a key cannot be imported, or null. */
    public @Nullable String refusal(int database, byte[] name) {
        if (prefix.length + name.length == 0) {
            return EMPTY_KEY;
        }
        if (allDatabases && database == 0 && isOfOtherDatabase(key(0, name))) {
            return LOOKS_LIKE_OTHER_DATABASE;
        }
        return null;
    }

    /** Says what becomes of a database with a number that Varve does not have. */
    public static String aboutForeign(int database) {
        return "Varve has no database " + database + ". Its keys are imported below " + Database.PREFIX + database
                + "/, where SELECT does not reach them.";
    }

    /** Returns whether a key of Varve lies outside database 0. */
    public static boolean isOfOtherDatabase(byte[] key) {
        return key.length >= Database.PREFIX.length()
                && key[0] == Database.PREFIX.charAt(0)
                && new String(key, ISO_8859_1).startsWith(Database.PREFIX);
    }
}
