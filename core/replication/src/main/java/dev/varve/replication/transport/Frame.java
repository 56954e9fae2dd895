package dev.varve.replication.transport;

import dev.varve.storage.memory.Account;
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
 * @param memory the account of a large body, which the receiver must close; null for a small one
 */
record Frame(
        MessageKind kind,
        long call,
        int message,
        byte[] body,
        @Nullable Envelope envelope,
        @Nullable Account memory) {

    Frame(MessageKind kind, long call, int message, byte[] body) {
        this(kind, call, message, body, null, null);
    }

    /** Returns whether the body was skipped, since there was no memory for it. */
    boolean isSkipped() {
        return memory != null && body.length == 0;
    }

    /** Releases the memory of the body. Repeatable. */
    void release() {
        if (memory != null) {
            memory.close();
        }
    }

    /** Returns the text of a {@link MessageKind#FAILURE}. */
    String text() {
        return new String(body, StandardCharsets.UTF_8);
    }
}
