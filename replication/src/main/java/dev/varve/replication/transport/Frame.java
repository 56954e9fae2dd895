package dev.varve.replication.transport;

import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * A received frame.
 *
 * @param kind the kind of the frame
 * @param call the number of the call to which the frame belongs. The caller chooses it; 0 for {@link MessageKind#HELLO}
 * @param message the type of the message in the body: see {@link MessageNumbers}; 0 if the body is not a message
 * @param body the rest of the frame
 * @param envelope the addressee of a request on the connections of the shards; null for all other frames
 */
record Frame(
        MessageKind kind,
        long call,
        int message,
        byte[] body,
        @Nullable Envelope envelope) {

    Frame(MessageKind kind, long call, int message, byte[] body) {
        this(kind, call, message, body, null);
    }

    /** Returns the text of a {@link MessageKind#FAILURE}. */
    String text() {
        return new String(body, StandardCharsets.UTF_8);
    }
}
