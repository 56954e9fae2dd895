package dev.varve.bench.engines;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The operations of an embedded ordered store. Many threads call them at once. The callee owns the arrays, and the
 * caller does not modify them afterwards.
 */
interface Engine extends AutoCloseable {

    /**
     * The settings for opening an engine.
     *
     * @param directory a directory for this engine alone
     * @param durable whether each write is on the device before the call returns. Otherwise it has been passed to the
     *     operating system, or to the closest equivalent of the engine
     * @param cacheBytes the memory for everything that the engine caches itself
     * @param dataBytesMax the maximum size of the data, for engines that reserve address space
     */
    record Setup(Path directory, boolean durable, long cacheBytes, long dataBytesMax) {}

    /** Receives the entries of a scan. */
    @FunctionalInterface
    interface Visitor {
        void entry(byte[] key, byte[] value);
    }

    /** Sets a value. */
    void put(byte[] key, byte[] value) throws IOException;

    /** Sets several values in one write. */
    void putAll(byte[][] keys, byte[][] values) throws IOException;

    /** Returns the value of a key in a new array, or null. */
    byte @Nullable [] get(byte[] key) throws IOException;

    /** Returns the values of some keys in their order, with null for a missing one. */
    default List<byte @Nullable []> getAll(List<byte[]> keys) throws IOException {
        List<byte @Nullable []> values = new ArrayList<>();
        for (byte[] key : keys) {
            values.add(get(key));
        }
        return values;
    }

    /**
     * Visits at most {@code count} entries in ascending order, starting at the first key that is not less than
     * {@code from}.
     */
    void scan(byte[] from, int count, Visitor visitor) throws IOException;

    /** Makes all previous writes durable before it returns. */
    void sync() throws IOException;

    @Override
    void close() throws IOException;
}
