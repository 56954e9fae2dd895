package dev.varve.service;

import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.storage.Snapshot;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Lets the node itself read its own copy of the keys, on a thread that may wait for the disk. Thread-safe. */
public final class LocalKeys {

    private static final long LOOK_NANOS_MAX = TimeUnit.SECONDS.toNanos(30);

    private final ServedStore served;
    private final ReadPool pool;
    private final AccessControl access;

    public LocalKeys(ServedStore served, ReadPool pool, AuditLog audit) {
        this.served = served;
        this.pool = pool;
        this.access = new AccessControl(served, audit, null, true, false);
    }

    /** Applies a function to a view of one revision of a replica. The view only reads, and has all rights. */
    public <T extends @Nullable Object> T look(Replica replica, Function<KeyView, T> function) {
        ReadTerms terms = new ReadTerms(Consistency.STALE, null, null, served.nanos() + LOOK_NANOS_MAX);
        Reading reading = new Reading(access.node(), replica, pool, terms, new NeverWaits());
        reading.whenTimeIsLogged(() -> {}); // A stale read goes on at once, and hides what has expired by this clock.
        try (Snapshot snapshot = reading.snapshot()) {
            return function.apply(ReadView.waiting(reading, snapshot, replica.keys(snapshot), bytes -> true));
        }
    }

    /** A stale read on a thread of its own has nothing to wait for. */
    private static final class NeverWaits implements ReadRequest {

        @Override
        public Executor suspend() {
            throw new IllegalStateException("a stale read has waited");
        }

        @Override
        public long memoryFor(int valueBytes) {
            return 0;
        }

        @Override
        public void withMemory(long bytes, Runnable then) {
            then.run();
        }

        @Override
        public void failed(ServiceException failure) {
            throw failure;
        }
    }
}
