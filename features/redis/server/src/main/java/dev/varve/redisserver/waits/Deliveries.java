package dev.varve.redisserver.waits;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Carries messages and confirmations to the threads of subscribers, in their order, with one task for each thread. It
 * is filled and sent once, on the follower's thread.
 */
final class Deliveries {

    /** A delivery counts as so many bytes besides its message, since it may cost a system call. */
    private static final int DELIVERY_BYTES = 128;

    private record Delivery(Subscriber subscriber, Runnable call) {}

    private final Map<Executor, List<Delivery>> gathered = new HashMap<>();
    private final List<Message> retained = new ArrayList<>(0);
    private long bytes;

    /** Adds a call, which makes the subscriber send about so many bytes. */
    void add(Subscriber subscriber, long sentBytes, Runnable call) {
        gathered.computeIfAbsent(subscriber.thread(), absent -> new ArrayList<>())
                .add(new Delivery(subscriber, call));
        bytes += DELIVERY_BYTES + sentBytes;
    }

    /** Keeps the memory of a message charged until all calls are done. */
    void retain(Message message) {
        if (message.retain() > 0) {
            retained.add(message);
        }
    }

    /** The size of all calls. */
    long bytes() {
        return bytes;
    }

    /** Sends all calls, and runs a task on any thread when they are done. */
    void send(Runnable done) {
        AtomicInteger open = new AtomicInteger(gathered.size() + 1);
        Runnable ended = () -> {
            if (open.decrementAndGet() == 0) {
                retained.forEach(Message::release);
                done.run();
            }
        };
        gathered.forEach((thread, batch) -> {
            try {
                thread.execute(() -> deliver(batch, ended));
            } catch (RejectedExecutionException e) {
                ended.run(); // The server has closed the connections.
            }
        });
        ended.run();
    }

    private static void deliver(List<Delivery> batch, Runnable ended) {
        try {
            Set<Subscriber> touched = new LinkedHashSet<>();
            for (Delivery delivery : batch) {
                delivery.call.run();
                touched.add(delivery.subscriber);
            }
            touched.forEach(Subscriber::flush);
        } finally {
            ended.run();
        }
    }
}
