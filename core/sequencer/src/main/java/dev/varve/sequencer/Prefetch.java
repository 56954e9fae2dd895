package dev.varve.sequencer;

import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/** Reads the keys of a command ahead, so that its run finds them in memory. Thread-safe. */
final class Prefetch {

    /** The reads of one command overlap on so many threads. The other threads stay free for other commands. */
    private static final int THREADS_MAX = 8;

    /** A longer value needs memory before it is read. */
    private static final int VALUE_BYTES_MAX = 64 << 10;

    private Prefetch() {}

    /** Starts the reads for a slow run on further threads. The run itself reads the first part of the keys. */
    static void start(PendingCommand pending, StateReader state, Executor pool) {
        List<byte[]> keys = new ArrayList<>();
        Set<HeldKey> withValue = new HashSet<>();
        pending.command.conditions().forEach(condition -> keys.add(condition.key()));
        for (Operation operation : pending.command.operations()) {
            keys.addAll(operation.keys());
            operation.keysWithValue().forEach(key -> withValue.add(new HeldKey(key)));
        }
        int step = Math.ceilDiv(keys.size(), THREADS_MAX);
        try {
            for (int from = step; from < keys.size(); from += step) {
                List<byte[]> part = keys.subList(from, Math.min(keys.size(), from + step));
                pool.execute(new ThreadShare.Task(pending.tenant(), () -> read(pending, state, part, withValue)));
            }
        } catch (RejectedExecutionException e) {
            // The run reads these keys itself.
        }
    }

    private static void read(PendingCommand pending, StateReader state, List<byte[]> keys, Set<HeldKey> withValue) {
        try {
            for (int i = 0; i < keys.size() && pending.waiting; i++) {
                byte[] key = keys.get(i);
                state.keys().key(key, withValue.contains(new HeldKey(key)) ? VALUE_BYTES_MAX : -1, false);
            }
        } catch (StoreException e) {
            // The run meets the same failure, and reports it.
        }
    }
}
