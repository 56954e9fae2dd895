package dev.varve.replication.transport;

import org.jspecify.annotations.Nullable;

/** The kinds of frames. Codes never change. */
enum MessageKind {
    /**
     * Identifies the sender. The caller's first frame, and the callee's answer once the caller has proven its identity.
     */
    HELLO(1),
    /** A request. */
    REQUEST(2),
    /** The answer to a request. */
    RESPONSE(3),
    /** The reason, in words, why a request or the connection is refused. */
    FAILURE(4),
    /** A random number from the callee. The caller uses it to prove that it knows the cluster secret. */
    CHALLENGE(5),
    /** The caller's proof. */
    PROOF(6);

    private final int code;

    MessageKind(int code) {
        this.code = code;
    }

    int code() {
        return code;
    }

    static @Nullable MessageKind of(int code) {
        return switch (code) {
            case 1 -> HELLO;
            case 2 -> REQUEST;
            case 3 -> RESPONSE;
            case 4 -> FAILURE;
            case 5 -> CHALLENGE;
            case 6 -> PROOF;
            default -> null;
        };
    }
}
