package dev.varve.systemtests;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Lets clients run at full speed only during the steps that a test wants under load. In between, each client sends
 * about one request a second. A steady full load would take the processors from the nodes that start.
 */
final class Pace {

    /** A step of a test. */
    @FunctionalInterface
    interface Step<E extends Exception> {
        void run() throws E;
    }

    /** Open during a step. */
    private volatile CountDownLatch gate = new CountDownLatch(1);

    /** Runs a step under full load. For one thread, and not from within another step. */
    <E extends Exception> void underLoad(Step<E> step) throws E {
        gate.countDown();
        try {
            step.run();
        } finally {
            gate = new CountDownLatch(1);
        }
    }

    /** Called by a client between two requests, with its pause at full speed. */
    void pause(Duration least) throws InterruptedException {
        Thread.sleep(least);
        var _ = gate.await(1, TimeUnit.SECONDS);
    }
}
