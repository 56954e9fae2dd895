package dev.varve.replication.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.Command;
import dev.varve.commands.Outcome;
import dev.varve.replication.group.LeaderSequencer;
import dev.varve.storage.StoreException;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Raises the level of the cluster, or of a shard, for the first command that needs it. Until then, later commands on
 * the same keys wait behind that command, so that all take effect in order. Thread-safe.
 */
public final class CommandLevel implements LeaderSequencer.Gate {

    private record Waiting(Command command, long deadlineNanos, Consumer<Outcome> callback, Runnable submit) {}

    /** Raises the level; see {@link Replica#requireLevel}. */
    @FunctionalInterface
    public interface Raising {
        void require(int level, long deadlineNanos, Consumer<@Nullable StoreException> callback);
    }

    private final Raising raising;
    private final IntSupplier level;

    /** The commands that wait, in their order. The first one leaves the queue after it was submitted. */
    @GuardedBy("this")
    private final Queue<Waiting> waiting = new ArrayDeque<>();

    /** How many waiting commands name a key. */
    @GuardedBy("this")
    private final Map<byte[], Integer> keys = new TreeMap<>(Arrays::compareUnsigned);

    /** How many waiting commands delete ranges. Every other command waits behind them. */
    @GuardedBy("this")
    private int removers;

    /** Whether commands wait. */
    private volatile boolean rising;

    /** @param level the level of the cluster, as far as this node knows */
    public CommandLevel(Raising raising, IntSupplier level) {
        this.raising = raising;
        this.level = level;
    }

    @Override
    public boolean isReached(Command command) {
        return !rising && command.level() <= level.getAsInt();
    }

    /** Submits a command once the cluster has the level. Fails it if some node cannot read the level. */
    @Override
    public void await(Command command, long deadlineNanos, Consumer<Outcome> callback, Runnable submit) {
        Waiting added = new Waiting(command, deadlineNanos, callback, submit);
        boolean first;
        boolean waits;
        synchronized (this) {
            first = waiting.isEmpty();
            waits = command.level() > level.getAsInt() || isBehind(command);
            if (waits) {
                waiting.add(added);
                count(command, 1);
                rising = true;
            }
        }
        if (!waits) {
            submit.run();
        } else if (first) {
            raise(added);
        }
    }

    /** Returns whether a waiting command names a key of this one. */
    @GuardedBy("this")
    private boolean isBehind(Command command) {
        if (removers > 0 || (!command.ranges().isEmpty() && !waiting.isEmpty())) {
            return true;
        }
        for (byte[] key : command.keys()) {
            if (keys.containsKey(key)) {
                return true;
            }
        }
        return false;
    }

    @GuardedBy("this")
    private void count(Command command, int by) {
        command.keys().forEach(key -> keys.merge(key, by, (a, b) -> a + b == 0 ? null : a + b));
        removers += command.ranges().isEmpty() ? 0 : by;
    }

    private void raise(Waiting first) {
        int wanted = first.command.level();
        raising.require(wanted, first.deadlineNanos, failure -> raised(wanted, failure));
    }

    /** Submits the waiting commands, up to one that needs a still higher level. */
    private void raised(int wanted, @Nullable StoreException failure) {
        for (Waiting next = first(); next != null; next = after(next)) {
            int needs = next.command.level();
            if (needs <= level.getAsInt() || (failure == null && needs <= wanted)) {
                next.submit.run();
            } else if (failure != null && needs >= wanted) {
                next.callback.accept(new Outcome.Failed(failure));
            } else {
                raise(next);
                return;
            }
        }
    }

    /** Removes the first command, and returns the next one. A command that finds the queue empty raises by itself. */
    private synchronized @Nullable Waiting after(Waiting first) {
        waiting.remove();
        count(first.command, -1);
        return first();
    }

    private synchronized @Nullable Waiting first() {
        Waiting first = waiting.peek();
        rising = first != null;
        return first;
    }
}
