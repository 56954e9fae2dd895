package dev.varve.service.waits;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * Carries messages and confirmations to the threads of subscribers, in their order and in batches. Used only on the
 * follower's thread, which waits while those threads are behind: the messages then stay in the log.
 */
final class Deliveries {

    private static final int BATCH_BYTES = 256 << 10;
    private static final int UNDER_WAY_BYTES_MAX = 2 << 20;
    private static final int DELIVERY_BYTES = 64;

    private record Delivery(Subscriber subscriber, Runnable call) {}

    private static final class Batch {
        final List<Delivery> deliveries = new ArrayList<>();
        long bytes;
    }

    private final BooleanSupplier pause;
    private final Map<Executor, Batch> gathered = new HashMap<>();
    private final AtomicLong underWayBytes = new AtomicLong();

    /** @param pause waits a moment; returns false if the thread is stopping */
    Deliveries(BooleanSupplier pause) {
        this.pause = pause;
    }

    /** Adds a call, which makes the subscriber send about so many bytes. */
    void add(Subscriber subscriber, long bytes, Runnable call) {
        Executor thread = subscriber.thread();
        Batch batch = gathered.computeIfAbsent(thread, absent -> new Batch());
        batch.deliveries.add(new Delivery(subscriber, call));
        batch.bytes += DELIVERY_BYTES + bytes;
        if (batch.bytes > BATCH_BYTES) {
            gathered.remove(thread);
            send(thread, batch);
        }
    }

    /** Sends all calls that were added. */
    void flush() {
        gathered.forEach(this::send);
        gathered.clear();
    }

    private void send(Executor thread, Batch batch) {
        while (underWayBytes.get() > UNDER_WAY_BYTES_MAX) {
            if (!pause.getAsBoolean()) {
                return;
            }
        }
        underWayBytes.addAndGet(batch.bytes);
        try {
            thread.execute(() -> deliver(batch));
        } catch (RejectedExecutionException e) {
            underWayBytes.addAndGet(-batch.bytes); // The server has closed the connections.
        }
    }

    private void deliver(Batch batch) {
        try {
            Set<Subscriber> touched = new LinkedHashSet<>();
            for (Delivery delivery : batch.deliveries) {
                delivery.call.run();
                touched.add(delivery.subscriber);
            }
            touched.forEach(Subscriber::flush);
        } finally {
            underWayBytes.addAndGet(-batch.bytes);
        }
    }
}
