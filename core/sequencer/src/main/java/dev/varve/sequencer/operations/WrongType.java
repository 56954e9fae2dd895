package dev.varve.sequencer.operations;

import dev.varve.storage.StoreException;
import java.nio.charset.StandardCharsets;

/**
 * The failure of a request that needs another type of key. It names the type that the key holds.
 */
public final class WrongType {

    private static final int SHOWN_BYTES_MAX = 200;

    private WrongType() {}

    /** Returns the failure of a request that needs a string. */
    public static StoreException of(byte[] key, KeyType found) {
        return of(key, found, KeyType.STRING);
    }

    public static StoreException of(byte[] key, KeyType found, KeyType needed) {
        String shown = new String(key, 0, Math.min(key.length, SHOWN_BYTES_MAX), StandardCharsets.UTF_8);
        return StoreException.wrongType(
                "the key \"" + shown + "\" holds a " + found.text() + ", not a " + needed.text());
    }

    /** Returns the message of such a failure without its code. */
    public static String reason(StoreException failure) {
        return failure.getMessage().substring(failure.getMessage().indexOf(' ') + 1);
    }
}
