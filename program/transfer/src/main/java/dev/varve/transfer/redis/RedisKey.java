package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Keys;
import dev.varve.sequencer.operations.Database;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A key as Redis has it. The key {@code @redis-db/3/k} of Varve is the name {@code k} in database 3. */
public record RedisKey(int database, byte[] name) {

    private static final Pattern NUMBERED = Pattern.compile(Pattern.quote(Database.PREFIX) + "([1-9][0-9]{0,5})/");
    private static final int NUMBERED_BYTES_MAX = Database.PREFIX.length() + "999999/".length();

    /** An import that follows Redis keeps its state under this prefix. */
    public static final String STATE = Database.PREFIX + "move/";

    /** Splits a key of Varve. Any key without the prefix of a database belongs to database 0. */
    public static RedisKey of(byte[] key) {
        Matcher numbered = NUMBERED.matcher(beginning(key));
        return numbered.lookingAt()
                ? new RedisKey(Integer.parseInt(numbered.group(1)), Arrays.copyOfRange(key, numbered.end(), key.length))
                : new RedisKey(0, key);
    }

    /** Returns whether a key of Varve is the state of an import, and not data. */
    public static boolean isState(byte[] key) {
        return beginning(key).startsWith(STATE);
    }

    private static String beginning(byte[] key) {
        return new String(key, 0, Math.min(key.length, NUMBERED_BYTES_MAX), ISO_8859_1);
    }

    @Override
    public String toString() {
        return Keys.show(name) + (database == 0 ? "" : " in database " + database);
    }
}
