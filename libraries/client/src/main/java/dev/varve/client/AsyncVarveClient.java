package dev.varve.client;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The calls of {@link VarveClient} in a form that does not block. Each runs as the blocking call does, on a virtual
 * thread of its own. Calls that are in progress at the same time may take effect in any order.
 *
 * <p>A future fails with the {@link VarveException} of the blocking call. To cancel a future aborts its request; a
 * write may have been applied all the same. Close the {@link VarveClient}.
 */
public final class AsyncVarveClient {

    static final String THREAD_NAME = "varve-client";

    private final VarveClient client;
    private final Transport transport;

    AsyncVarveClient(VarveClient client, Transport transport) {
        this.client = client;
        this.transport = transport;
    }

    /** Does what {@link VarveClient#get} does. */
    public CompletableFuture<byte @Nullable []> get(byte[] key) {
        return start(() -> client.get(key));
    }

    /** Does what {@link VarveClient#getEntry} does. */
    public CompletableFuture<@Nullable Entry> getEntry(byte[] key) {
        return start(() -> client.getEntry(key));
    }

    /** Does what {@link VarveClient#refresh} does. */
    public CompletableFuture<@Nullable Entry> refresh(Entry known) {
        return start(() -> client.refresh(known));
    }

    /** See {@link VarveClient#collection}. */
    public CompletableFuture<@Nullable CollectionInfo> collection(byte[] key) {
        return start(() -> client.collection(key));
    }

    /** Does what {@link VarveClient#put(byte[], byte[])} does. */
    public CompletableFuture<@Nullable Void> put(byte[] key, byte[] value) {
        return run(() -> client.put(key, value));
    }

    /** Does what {@link VarveClient#put(byte[], byte[], PutOptions)} does. */
    public CompletableFuture<String> put(byte[] key, byte[] value, PutOptions options) {
        return start(() -> client.put(key, value, options));
    }

    /** Does what {@link VarveClient#put(byte[], Path, PutOptions)} does. Errors of the file are unchecked here. */
    public CompletableFuture<String> put(byte[] key, Path file, PutOptions options) {
        return start(() -> {
            try {
                return client.put(key, file, options);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    /** Does what {@link VarveClient#delete(byte[])} does. */
    public CompletableFuture<@Nullable Void> delete(byte[] key) {
        return run(() -> client.delete(key));
    }

    /** Does what {@link VarveClient#delete(byte[], String)} does. */
    public CompletableFuture<String> delete(byte[] key, String revision) {
        return start(() -> client.delete(key, revision));
    }

    /** Does what {@link VarveClient#increment(byte[], long)} does. */
    public CompletableFuture<Long> increment(byte[] key, long by) {
        return start(() -> client.increment(key, by));
    }

    /** Does what {@link VarveClient#increment(byte[], long, Duration)} does. */
    public CompletableFuture<Long> increment(byte[] key, long by, @Nullable Duration ttl) {
        return start(() -> client.increment(key, by, ttl));
    }

    /** Does what {@link VarveClient#read(List, List)} does. */
    public CompletableFuture<ReadResult> read(List<byte[]> keys, List<RangeQuery> ranges) {
        return start(() -> client.read(keys, ranges));
    }

    /** Does what {@link VarveClient#write} does. */
    public CompletableFuture<BatchResult> write(WriteBatch batch) {
        return start(() -> client.write(batch));
    }

    /** Does what {@link VarveClient#deletePrefix} does. */
    public CompletableFuture<@Nullable Void> deletePrefix(byte[] prefix) {
        return run(() -> client.deletePrefix(prefix));
    }

    /** Does what {@link VarveClient#deleteRange} does. */
    public CompletableFuture<@Nullable Void> deleteRange(byte[] start, byte[] end) {
        return run(() -> client.deleteRange(start, end));
    }

    /** Does what {@link VarveClient#list} does. */
    public CompletableFuture<EntryPage> list(RangeQuery range) {
        return start(() -> client.list(range));
    }

    /** Does what {@link VarveClient#count} does. */
    public CompletableFuture<Long> count(RangeQuery range) {
        return start(() -> client.count(range));
    }

    /**
     * Reads a range of any length, which is a consistent snapshot, and gives each entry to the action as it arrives.
     * The action may block: the server then waits.
     *
     * @return completes with the revision of the state that the range shows, after the last entry
     */
    public CompletableFuture<String> forEach(RangeQuery range, Consumer<? super Entry> action) {
        return start(() -> {
            try (RangeReader reader = client.entries(range)) {
                for (Entry entry = reader.nextEntry(); entry != null; entry = reader.nextEntry()) {
                    action.accept(entry);
                }
                return reader.revision();
            }
        });
    }

    /**
     * Follows the changes of the keys with a prefix, as {@link Watch} does, and gives each write to the action.
     *
     * <p>A watch that starts now reports every write that this client is given after the call: these writes wait until
     * the watch has started. If it cannot start within the time for retries, it fails. To be sure of the writes of
     * other clients too, wait for {@link #watch(byte[], String)}.
     *
     * @param after the revision after which the watch starts, or null to start now
     * @return fails when the watch does, for example with a {@link PositionLostException}. Cancel it to end the watch
     */
    public CompletableFuture<@Nullable Void> watch(
            byte[] prefix, @Nullable String after, Consumer<? super Changes> action) {
        Supplier<Watch> starter = starter(prefix, after);
        return run(() -> report(starter.get(), action));
    }

    /**
     * Does what {@link VarveClient#watch} does, so the future completes when the watch has started. A watch that starts
     * now holds back this client's writes, as in {@link #watch(byte[], String, Consumer)}. Give the watch to
     * {@link #follow}, or close it.
     */
    public CompletableFuture<Watch> watch(byte[] prefix, @Nullable String after) {
        return start(starter(prefix, after), Watch::close);
    }

    /**
     * Gives each write of a watch to the action, and closes the watch in the end.
     *
     * @return fails when the watch does. Cancel it to end the watch
     */
    public CompletableFuture<@Nullable Void> follow(Watch watch, Consumer<? super Changes> action) {
        return run(() -> report(watch, action));
    }

    /** Returns what starts a watch. It must be called, since the writes of the client may be waiting for it. */
    private Supplier<Watch> starter(byte[] prefix, @Nullable String after) {
        Watch watch = new Watch(transport, prefix, after);
        if (after != null) {
            return watch::start;
        }
        Runnable release = transport.holdWrites();
        return () -> {
            try {
                return watch.startSoon();
            } finally {
                release.run();
            }
        };
    }

    private static void report(Watch watch, Consumer<? super Changes> action) {
        try (watch) {
            for (Changes changes = watch.next(); changes != null; changes = watch.next()) {
                action.accept(changes);
            }
        }
    }

    private static CompletableFuture<@Nullable Void> run(Runnable call) {
        return start(() -> {
            call.run();
            return null;
        });
    }

    private static <T extends @Nullable Object> CompletableFuture<T> start(Supplier<T> call) {
        return start(call, unwanted -> {});
    }

    /** @param unwanted receives a result that comes after the future was cancelled */
    @SuppressWarnings("FutureReturnValueIgnored") // The callback cannot fail.
    private static <T extends @Nullable Object> CompletableFuture<T> start(Supplier<T> call, Consumer<T> unwanted) {
        CompletableFuture<T> result = new CompletableFuture<>();
        Thread thread = Thread.ofVirtual().name(THREAD_NAME).unstarted(() -> {
            try {
                T value = call.get();
                if (!result.complete(value)) {
                    unwanted.accept(value);
                }
            } catch (Throwable failure) {
                result.completeExceptionally(failure);
            }
        });
        result.whenComplete((value, failure) -> {
            if (failure instanceof CancellationException) {
                thread.interrupt();
            }
        });
        thread.start();
        return result;
    }
}
