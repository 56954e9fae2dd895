package dev.varve.client;

import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.time.Duration;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/** Provides time, pauses and the wait for a response, so that tests can replace them. */
interface Waiter {

    /** Returns a waiter with the clock of this machine. */
    static Waiter system() {
        // On Java 21, a virtual thread that waits on a monitor keeps its carrier from the program's other threads.
        Lock lock = new ReentrantLock();
        Condition woken = lock.newCondition();
        return new Waiter() {
            @Override
            public long nanoTime() {
                return System.nanoTime();
            }

            @Override
            public void sleep(Duration pause, BooleanSupplier ended) throws InterruptedException {
                lock.lock();
                try {
                    long left = pause.toNanos();
                    while (left > 0 && !ended.getAsBoolean()) {
                        left = woken.awaitNanos(left);
                    }
                } finally {
                    lock.unlock();
                }
            }

            @Override
            public void wake() {
                lock.lock();
                try {
                    woken.signalAll();
                } finally {
                    lock.unlock();
                }
            }
        };
    }

    /** Returns a monotonic time in nanoseconds. */
    long nanoTime();

    /** Blocks for the given time, or until {@code ended} is true. */
    void sleep(Duration pause, BooleanSupplier ended) throws InterruptedException;

    /** Makes all sleeping threads check whether their pause has ended. */
    default void wake() {}

    /** Returns how long to wait for the header of a response whose time limit is the given one. */
    default Duration headerTimeout(HttpRequest request, Duration limit) {
        return limit;
    }

    /** Sends a request, and waits for its response. */
    default <T> HttpResponse<T> send(HttpClient http, HttpRequest request, BodyHandler<T> handler)
            throws IOException, InterruptedException {
        return http.send(request, handler);
    }
}
