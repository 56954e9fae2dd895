package dev.varve.client;

import static java.util.Objects.requireNonNull;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How a value is stored.
 *
 * @param ttl the time after which the key expires; null if it does not expire
 * @param ifMatch stores the value only if this revision last wrote the key, or, for {@code *}, if the key exists; null
 *     for no such condition
 * @param ifAbsent stores the value only if the key does not exist
 * @param keepsTtl whether the key keeps the expiry that it has, in place of {@code ttl}
 */
public record PutOptions(@Nullable Duration ttl, @Nullable String ifMatch, boolean ifAbsent, boolean keepsTtl) {

    private static final PutOptions DEFAULTS = new PutOptions(null, null, false);

    public PutOptions {
        if (ifMatch != null && ifAbsent) {
            throw new IllegalArgumentException("a key that does not exist has no revision");
        }
        if (ttl != null && keepsTtl) {
            throw new IllegalArgumentException("a put cannot both set and keep the expiry");
        }
    }

    /** Creates options that replace the expiry of the key. */
    public PutOptions(@Nullable Duration ttl, @Nullable String ifMatch, boolean ifAbsent) {
        this(ttl, ifMatch, ifAbsent, false);
    }

    /** Returns options for a key that does not expire, without a condition. */
    public static PutOptions defaults() {
        return DEFAULTS;
    }

    /** Returns options that store the value only if the key does not exist. */
    public static PutOptions onlyIfAbsent() {
        return new PutOptions(null, null, true);
    }

    /** Returns options that store the value only if the key still has this revision, such as {@link Entry#revision}. */
    public static PutOptions onlyIfRevision(String revision) {
        return new PutOptions(null, requireNonNull(revision, "revision"), false);
    }

    /** Returns these options with another time after which the key expires. */
    public PutOptions withTtl(@Nullable Duration time) {
        return new PutOptions(time, ifMatch, ifAbsent);
    }

    /** Returns these options, with which the key keeps its expiry. Without them, a put removes the expiry. */
    public PutOptions keepingTtl() {
        return new PutOptions(null, ifMatch, ifAbsent, true);
    }
}
