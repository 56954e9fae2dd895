package dev.varve.redisserver.waits;

import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** A client that receives messages. Its methods run on its {@link #thread}, must not block, and must not throw. */
public interface Subscriber {

    /** The thread of the client. Clients that share a thread return the same object. */
    Executor thread();

    /** Returns whether there is memory for another message now. It is called on any thread. */
    boolean hasRoom();

    /**
     * Takes a message, and sends it if it {@linkplain Message#isFor is for} the client's user. It must
     * {@linkplain Message#retain retain} a message whose payload it keeps.
     *
     * @param pattern the pattern that has matched; null for a subscription of the channel itself
     */
    void receive(byte @Nullable [] pattern, Message message);

    /** Sends the messages that it has taken. */
    void flush();

    /** Closes the connection, which is the only way to tell a Redis client that it may have missed messages. */
    void disconnect(String reason);
}
