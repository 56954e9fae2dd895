package dev.varve.storage.io;

import java.util.concurrent.locks.LockSupport;

/**
 * A named daemon thread that belongs to one object. The owner starts it, {@linkplain #stop stops} it, and joins it
 * before it releases what the thread uses. The thread is never interrupted.
 *
 * <p>A thread that works again and again looks like this:
 *
 * <pre>{@code
 * while (!thread.isStopping()) {
 *     if (nothing is to be done) {
 *         thread.await(nanos); // until somebody has work, and calls wake
 *     } else if (!work()) {
 *         thread.pause(nanos); // before it tries again
 *     }
 * }
 * }</pre>
 */
public final class OwnedThread {

    /** A thread with this nice value gets a third of the processor time of a normal thread. */
    private static final int NICENESS = 5;

    private final Thread thread;

    /** True if the thread was woken since its last {@link #await}. */
    private volatile boolean woken;

    private volatile boolean stopping;

    /** Creates a thread without starting it. */
    public OwnedThread(String name, Runnable work) {
        this.thread = Thread.ofPlatform().name(name).daemon(true).unstarted(work);
    }

    /**
     * Like the constructor, but for background work: the thread runs at lower CPU priority where the system supports
     * it.
     */
    public static OwnedThread patient(String name, Runnable work) {
        return new OwnedThread(name, patiently(work));
    }

    /** Returns the work of a {@linkplain #patient patient} thread. The lower priority lasts as long as the thread. */
    public static Runnable patiently(Runnable work) {
        return () -> {
            LinuxCalls calls = LinuxCalls.instance();
            if (calls != null) {
                calls.setNiceness(NICENESS);
            }
            work.run();
        };
    }

    /** Starts the thread. Called once. */
    public void start() {
        thread.start();
    }

    /** Wakes the thread from {@link #await} or {@link LockSupport#park}, or makes its next call return at once. */
    public void wake() {
        woken = true;
        LockSupport.unpark(thread);
    }

    /**
     * Waits until there may be work: the thread was {@linkplain #wake woken} since the last such wait, is stopping, or
     * the time is over. Called by the thread itself, which then looks for work. It may have done that work already.
     */
    public void await(long nanos) {
        park(nanos, true);
        woken = false;
    }

    /**
     * Waits for the whole time, as after a failure, or until the thread is stopping. Called by the thread itself.
     *
     * @return false if the thread is stopping
     */
    public boolean pause(long nanos) {
        park(nanos, false);
        return !stopping;
    }

    private void park(long nanos, boolean wakeable) {
        long begin = System.nanoTime();
        for (long left = nanos; left > 0 && !stopping && !(wakeable && woken); ) {
            LockSupport.parkNanos(this, left);
            var _ = Thread.interrupted(); // Otherwise the next call would return at once.
            left = nanos - (System.nanoTime() - begin);
        }
    }

    /** Returns whether the thread should end. */
    public boolean isStopping() {
        return stopping;
    }

    /** Tells the thread to end, and wakes it. Does not wait for that: see {@link #join}. */
    public void stop() {
        stopping = true;
        LockSupport.unpark(thread);
    }

    /**
     * Waits until the thread has ended. Returns at once if it was never started. An interrupt does not end the wait,
     * and the caller's interrupt flag stays set.
     */
    public void join() {
        boolean interrupted = false;
        while (thread.isAlive()) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
