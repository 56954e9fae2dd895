package dev.varve.replication.transport;

import com.alipay.sofa.jraft.error.RemotingException;

/** The call failed before any byte of it left this node, or the peer says that no handler has seen it. */
final class NotSentException extends RemotingException {

    private static final long serialVersionUID = 1L;

    /** See {@link CallCallback#busy}. */
    final boolean isBusy;

    NotSentException(String message) {
        this(message, false);
    }

    NotSentException(String message, boolean isBusy) {
        super(message);
        this.isBusy = isBusy;
    }
}
