package dev.varve.redisserver.waits;

import dev.varve.redis.Arguments;
import dev.varve.service.ServiceException;
import java.util.concurrent.Executor;

/** The client of a blocked command. Its methods run on its {@link #thread}, must not block, and must not throw. */
public interface Waiter {

    /** The thread of the client. Clients that share a thread return the same object. */
    Executor thread();

    /**
     * Submits the command once, without blocking. The client then calls {@link Waiters.Wait#foundNothing} or {@link
     * Waiters.Wait#end}.
     */
    void attempt(Arguments arguments);

    /** The time is over, and a linearizable read has found the keys empty. */
    void timedOut();

    /** The command cannot wait any longer. It has changed nothing. */
    void failed(ServiceException failure);
}
