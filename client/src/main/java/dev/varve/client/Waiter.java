package dev.varve.client;

import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Provides time, pauses and the wait for a response, so that tests can replace them. */
interface Waiter {

    /** Returns a waiter with the clock of this machine. */
    static Waiter system() {
        return new Waiter() {
            @Override
            public long nanoTime() {
                return System.nanoTime();
            }

            @Override
            public synchronized void sleep(Duration pause, BooleanSupplier ended) throws InterruptedException {
                long end = nanoTime() + pause.toNanos();
                for (long left = pause.toNanos(); left > 0 && !ended.getAsBoolean(); left = end - nanoTime()) {
                    TimeUnit.NANOSECONDS.timedWait(this, left);
                }
            }

            @Override
            public synchronized void wake() {
                notifyAll();
            }
        };
    }

    /** Returns a monotonic time in nanoseconds. */
    long nanoTime();

    /** Blocks for the given time, or until {@code ended} is true. */
    void sleep(Duration pause, BooleanSupplier ended) throws InterruptedException;

    /** Makes all sleeping threads check whether their pause has ended. */
    default void wake() {}

    /** Sends a request, and waits for its response until the request's timeout. */
    default <T> HttpResponse<T> send(HttpClient http, HttpRequest request, BodyHandler<T> handler)
            throws IOException, InterruptedException {
        return http.send(request, handler);
    }
}
