package dev.varve.replication.transport;

import dev.varve.replication.messages.BodyWriter;

/** Handles calls from other nodes. */
@FunctionalInterface
public interface CallHandler {

    /**
     * Handles a call. The calls of one node are handled one at a time, in the order in which it made them. The next one
     * waits until this method returns.
     *
     * @param from the name of the calling node
     */
    void handle(String from, byte[] body, Reply reply);

    /** Sends the answer to one call. May be used from any thread, once. */
    interface Reply {

        void answer(byte[] body);

        /** Like the other method. The transport sends the pieces of a large body without joining them. */
        default void answer(BodyWriter body) {
            answer(body.bytes());
        }

        /** Holds the memory for a second copy of a large request until the answer. Called while it is handled. */
        default void holdCopy() {}

        /** Ends the call without an answer. The caller takes its outcome as unknown. */
        void fail(String why);
    }
}
