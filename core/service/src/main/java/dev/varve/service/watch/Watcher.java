package dev.varve.service.watch;

import dev.varve.service.ServiceException;
import java.util.concurrent.Executor;

/**
 * The front end's side of a watch. All methods are called on its thread, except {@link #thread} and {@link #suspend}.
 */
public interface Watcher {

    /** The thread of this front end. It runs tasks one after the other, in the order in which they were given. */
    Executor thread();

    /** As in {@link dev.varve.service.ReadRequest#suspend}. */
    Executor suspend();

    /** The time on the ticker of the server. */
    long nowNanos();

    /** Returns what the client takes for a chunked string. */
    default LargeStrings largeStrings() {
        return LargeStrings.VALUE;
    }

    /** The watch cannot begin. */
    void refused(ServiceException failure);

    /** The watch begins. It is behind: see {@link Watch#next}. */
    void opened(Watch watch);

    /**
     * Takes a write of a watch that keeps up. {@link #flush} follows.
     *
     * @return false if the client is too slow for it. The watch is then {@linkplain #behind behind}
     */
    boolean changed(WatchedWrite write);

    /** Sends what was taken. */
    void flush();

    /** The watch no longer keeps up: {@link Watch#next} returns the next write. */
    void behind();

    /** Everything up to {@link Watch#position} was reported, since the last call of {@link Watch#askProgress}. */
    void progress();
}
