package dev.varve.replication.transport;

/** Receives the outcome of a call to another node, once. */
public interface CallCallback {

    /** The peer has answered. */
    void answered(byte[] body);

    /**
     * There is no answer.
     *
     * @param unsent true if the peer certainly did not receive the request; false if it may have received it, and may
     *     still act on it
     * @param why the reason in words
     */
    void failed(boolean unsent, String why);

    /**
     * The call was not taken, because too many calls are in progress, or the peer has no memory for it. The peer may
     * have taken a later call, so a repetition would change the order.
     */
    default void busy(String why) {
        failed(true, why);
    }

    /** Returns whether the call goes on although its time has passed. Asked on the event loop, again and again. */
    default boolean isStillAwaited() {
        return false;
    }
}
