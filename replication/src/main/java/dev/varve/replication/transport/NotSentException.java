package dev.varve.replication.transport;

import com.alipay.sofa.jraft.error.RemotingException;

/** The call failed before any byte of it left this node, or the peer says that no handler has seen it. */
final class NotSentException extends RemotingException {

    private static final long serialVersionUID = 1L;

    NotSentException(String message) {
        super(message);
    }
}
