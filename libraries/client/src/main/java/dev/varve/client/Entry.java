package dev.varve.client;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ReceivedProblem;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A key with its value, or with the type of its collection. The arrays are not copied.
 *
 * @param key the key, at least one byte
 * @param value the value, possibly empty
 * @param ttl the time after which the key expires; null if it does not expire, or if this is not known
 * @param revision identifies the write that stored the value, for the condition of a later write; null if it is not
 *     known, as in a range without revisions
 * @param type {@code string}; or {@code hash}, {@code set}, {@code list}, {@code zset} or {@code stream} for a
 *     collection in a range
 */
public record Entry(
        byte[] key,
        byte[] value,
        @Nullable Duration ttl,
        @Nullable String revision,
        String type) implements Listed {

    static final String STRING = "string";

    /** An entry of a string. */
    public Entry(byte[] key, byte[] value, @Nullable Duration ttl, @Nullable String revision) {
        this(key, value, ttl, revision, STRING);
    }

    /** An entry whose revision is not known. */
    public Entry(byte[] key, byte[] value, @Nullable Duration ttl) {
        this(key, value, ttl, null);
    }

    /** An entry whose key does not expire. */
    public Entry(byte[] key, byte[] value) {
        this(key, value, null, null);
    }

    /** Returns whether the key holds a string, and so has a value. */
    public boolean isString() {
        return type.equals(STRING);
    }

    /**
     * Returns the value.
     *
     * @throws RefusedException with the code {@code wrong-type} if the key holds a collection
     */
    @Override
    public byte[] value() {
        if (!isString()) {
            String why =
                    "The key " + Keys.show(key) + " holds a " + type + ", which has no value. Ask isString() first.";
            throw new RefusedException(
                    ErrorCode.WRONG_TYPE.status(),
                    new ReceivedProblem(ErrorCode.WRONG_TYPE.code(), "", why, "", -1),
                    null);
        }
        return value;
    }
}
