package dev.varve.storage;

import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.io.CallbackThread;
import dev.varve.storage.io.Environment;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The store that a program gets from {@link Store#open(Path, StoreOptions)}. It hides keys that have expired, and keeps
 * the program's callbacks off the thread that commits.
 *
 * <p>No write of this store can renew a key, so the clock alone decides what has expired. The keys stay on the disk
 * until a server or an {@code EmbeddedStore} deletes them. Thread-safe.
 */
final class PlainStore extends Store {

    private final CallbackThread callbacks;

    PlainStore(Path directory, StoreOptions options, Environment environment) {
        super(directory, options, environment);
        try {
            writer().raiseLevel();
            this.callbacks = new CallbackThread(options.maxPendingBytes());
        } catch (RuntimeException | Error e) { // The system may refuse to start a thread.
            super.close();
            throw e;
        }
    }

    @Override
    public void submit(WriteBatch batch, Durability durability, WriteCallback callback) {
        if (callbacks.isBehind()) {
            callback.completed(-1, callbacksBehind());
            return;
        }
        callbacks.submitting();
        long bytes = batch.sizeBytes();
        super.submit(batch, durability, (revision, failure) -> {
            if (revision < 0) { // Refused within this call.
                callback.completed(revision, failure);
            } else {
                callbacks.execute(bytes, () -> callback.completed(revision, failure));
            }
        });
    }

    @Override
    protected <T> CompletableFuture<T> newFuture() {
        return callbacks.newFuture();
    }

    private long nowMicros() {
        return state().log().clock().micros();
    }

    private boolean hasPassed(long deadlineMicros) {
        return deadlineMicros != 0 && deadlineMicros <= nowMicros();
    }

    @Override
    public Snapshot snapshot() {
        long now = nowMicros();
        return reader().snapshot((deadlineMicros, _) -> deadlineMicros <= now);
    }

    @Override
    public Cursor range(KeyRange range, Order order) {
        try (Snapshot now = snapshot()) {
            return now.range(range, order);
        }
    }

    @Override
    public @Nullable Entry getEntry(byte[] key) {
        return find(key).entry();
    }

    @Override
    public Lookup find(byte[] key) {
        Lookup found = unlessOverdue(key, false);
        if (found.state() != Lookup.State.COLD) {
            return found;
        }
        try (Snapshot now = snapshot()) {
            Stored live = StoredKeys.of(now).find(key, false);
            return live == null
                    ? Lookup.ABSENT
                    : new Lookup(Lookup.State.FOUND, now.getEntry(key), live.deadlineMicros());
        }
    }

    @Override
    public Lookup lookup(byte[] key) {
        return unlessOverdue(key, true);
    }

    /** Reads a key, or returns {@link Lookup#COLD} if it may have expired. */
    private Lookup unlessOverdue(byte[] key, boolean resident) {
        try {
            Lookup found = reader().lookup(key, resident);
            return hasPassed(found.deadlineMicros()) ? Lookup.COLD : found;
        } catch (StoreException e) {
            if (e.isWrongType()
                    && (!resident || lookupKeyVersion(key).isEmpty())) { // A collection may have expired, too.
                return Lookup.COLD;
            }
            throw e;
        }
    }

    @Override
    public KeyVersion keyVersion(byte[] key) {
        KeyVersion version = super.keyVersion(key);
        if (!hasPassed(version.deadlineMicros())) {
            return version;
        }
        try (Snapshot now = snapshot()) {
            Stored live = StoredKeys.of(now).find(key, false);
            return live == null ? KeyVersion.ABSENT : new KeyVersion(live.revision(), live.deadlineMicros());
        }
    }

    @Override
    public Optional<KeyVersion> lookupKeyVersion(byte[] key) {
        return super.lookupKeyVersion(key).filter(version -> !hasPassed(version.deadlineMicros()));
    }

    @Override
    public OptionalLong lookupKeyRevision(byte[] key) {
        return lookupKeyVersion(key)
                .map(version -> OptionalLong.of(version.revision()))
                .orElse(OptionalLong.empty());
    }

    @Override
    public int valueLength(byte[] key) {
        return keyRevision(key) == 0 ? 0 : super.valueLength(key);
    }

    @Override
    public Changes changes(long after, Predicate<byte[]> keys) {
        return super.changes(after, keys).expiring(this::awaitsDeletion);
    }

    /** Returns whether the key of a put has expired since, although no later write says so. */
    private boolean awaitsDeletion(FrameCursor put) {
        return hasPassed(put.deadlineMicros())
                && super.keyVersion(put.key()).deadlineMicros() == put.deadlineMicros()
                && keyRevision(put.key()) == 0;
    }

    /** Also waits for the callbacks. */
    @Override
    public void close() {
        try {
            super.close();
        } finally {
            callbacks.close();
        }
    }
}
