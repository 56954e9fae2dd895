package dev.varve.replication.transport;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Message;

/**
 * Lets the event loop handle a Raft message itself, in place of waking another thread. The transport asks only if no
 * earlier message waits. Each method either runs the handling and returns true, or does nothing. It must not block.
 */
public interface Shortcut {

    /** Takes no shortcut. */
    Shortcut NONE = new Shortcut() {
        @Override
        public boolean tryRequest(Message request, Runnable handling) {
            return false;
        }

        @Override
        public boolean tryAnswer(Endpoint from, Message request, Message answer, Runnable handling) {
            return false;
        }
    };

    /** Handles the request of another node. */
    boolean tryRequest(Message request, Runnable handling);

    /** Handles the answer to a request of this node. */
    boolean tryAnswer(Endpoint from, Message request, Message answer, Runnable handling);
}
