package dev.varve.service;

import java.util.concurrent.Executor;
import java.util.concurrent.Future;

/**
 * The front end's side of a read: it lets the read wait, lends it memory for large values, and receives its result. A
 * read that is answered from memory calls nothing but the method for its result.
 */
public interface ReadRequest {

    /** See {@link #downloads}. */
    int ASSEMBLED_BYTES_MAX = 1 << 20;

    /** What a read can wait for, besides memory and the leader. */
    enum Wait {
        /** Keys or values that are not in memory. */
        DISK,
        /** Locks in shards, or the end of a spanning write that has its keys. */
        LOCK,
        /** A revision that this node has not applied yet. */
        REVISION
    }

    /** Says why the read is about to be suspended, for the log of slow requests. */
    default void waitsFor(Wait wait) {}

    /**
     * The read has to wait.
     *
     * @return takes the next step, once and from any thread, and runs it on the thread of this request. It drops the
     *     step if the front end has given up the request meanwhile
     */
    Executor suspend();

    /** Names the task for which the suspended read waits. A front end cancels it when the connection closes. */
    default void cancelIfClientLeaves(Future<?> task) {}

    /**
     * How many bytes to reserve before values of this length are read; 0 for small ones. From any thread.
     *
     * @throws ServiceException if the front end can never send so much in one answer
     */
    long memoryFor(int valueBytes);

    /** Releases the memory that this request holds, and goes on when so many bytes are reserved for it. */
    void withMemory(long bytes, Runnable then);

    /** The memory that this request holds for its arguments and its answer; 0 if unknown. From any thread. */
    default long heldBytes() {
        return 0;
    }

    /**
     * Returns whether the front end would rather stream a chunked string. The read then fails as {@code TOO_LARGE} if
     * it would assemble more than {@link #ASSEMBLED_BYTES_MAX} of such a string. From any thread.
     */
    default boolean downloads() {
        return false;
    }

    /** The read failed. */
    void failed(ServiceException failure);
}
