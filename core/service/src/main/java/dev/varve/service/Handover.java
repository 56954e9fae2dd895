package dev.varve.service;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Holds the object that serves the keys of a node. At first the root has all keys, and the core serves them as one
 * range. When the root is split, a <em>successor</em> takes over, which the feature of shards supplies. Thread-safe.
 */
public final class Handover<T> {

    private record Successor<T>(T object, BooleanSupplier isDue, Consumer<Descriptor> learn) {}

    private final T root;
    private volatile T current;
    private volatile @Nullable Successor<T> successor;

    public Handover(T root) {
        this.root = root;
        this.current = root;
    }

    /** Returns the object that serves now. The root may have been split just before, so it checks after each read. */
    public T current() {
        return current;
    }

    /** Returns the successor, to a caller that has found the root split. */
    public T after(Descriptor split) {
        Successor<T> next = successor;
        if (next == null) {
            throw WrongShard.failure(split);
        }
        next.learn.accept(split);
        update();
        return next.object;
    }

    /**
     * Names the successor. Must be called before clients are served.
     *
     * @param isDue tells whether the node knows of the split
     * @param learn makes a split known
     * @param onChange registers a task that must run whenever {@code isDue} may have changed
     */
    public void expect(T object, BooleanSupplier isDue, Consumer<Descriptor> learn, Consumer<Runnable> onChange) {
        successor = new Successor<>(object, isDue, learn);
        onChange.accept(this::update);
        update();
    }

    private synchronized void update() {
        Successor<T> next = successor;
        current = next != null && next.isDue.getAsBoolean() ? next.object : root;
    }
}
