package dev.varve.sequencer;

import dev.varve.storage.StoreException;
import org.jspecify.annotations.Nullable;

/**
 * The failure of an upload that lacks a piece, and can be sent again. The kinds of {@link StoreException} are released
 * and cannot grow, so the beginning of the message marks it.
 */
public final class UploadLost {

    private static final String MARK = "upload-lost: ";

    private UploadLost() {}

    static StoreException of(String reason) {
        return new StoreException(StoreException.Kind.INVALID_ARGUMENT, MARK + reason);
    }

    /** Returns the message of such a failure without its mark; null for any other failure. */
    public static @Nullable String reason(StoreException failure) {
        String message = String.valueOf(failure.getMessage());
        return message.startsWith(MARK) ? message.substring(MARK.length()) : null;
    }
}
