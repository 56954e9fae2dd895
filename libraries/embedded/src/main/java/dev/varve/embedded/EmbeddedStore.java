package dev.varve.embedded;

import dev.varve.database.Database;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.LocalSequencer;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.OverdueKeys;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.SequencerLimits;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.WrongType;
import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Lookup;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.storage.io.CallbackThread;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.ReadThreads;
import dev.varve.storage.io.Ticker;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A store in this process with all commands of a server: besides the plain writes of {@link Store}, it has counters,
 * keys that expire, and changes that depend on conditions.
 *
 * <pre>{@code
 * try (EmbeddedStore store = EmbeddedStore.open(Path.of("data"), StoreOptions.defaults())) {
 *     store.put(key, value);                              // as in every Store
 *     store.put(session, user, Duration.ofMinutes(30));   // expires
 *     long hits = store.increment(page, 1);
 *     boolean mine = store.update(new Update().ifAbsent(name).put(name, me)).applied();
 * }
 * }</pre>
 *
 * <p>No read and no condition sees a key after its deadline, also if that passed while the store was closed. The
 * data are those of a server: {@code varve server} can open the directory when this program has closed it, and the
 * other way round.
 *
 * <p>The Redis clients of a server may have stored collections. Reading or incrementing such a key, and a condition on
 * its value, fail with an exception that {@linkplain StoreException#isWrongType says so}. Ranges have its
 * {@linkplain Cursor#type type}, and {@link #collections} also its size. Puts and deletes replace them like others.
 *
 * <p>A server may also have stored strings above {@link StoreOptions#maxValueBytes}. Reads return them whole;
 * {@link #valueLength} and {@link Cursor#longValueAhead} give their lengths before.
 *
 * <p>Thread-safe. Callbacks, and the stages that depend on a future, run on one thread of the store, one after the
 * other. {@link WriteCallback} says what they may do. An interrupt does not end a blocking method: it returns the true
 * result, and the thread's interrupt flag stays set.
 */
@SuppressWarnings("InvalidBlockTag") // Error Prone does not know that methods may be hidden.
public final class EmbeddedStore extends Store {

    /** Pause of a blocking writer before it tries again, while other writers are ahead of the disk. */
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** The sequencer never has so many commands in flight. */
    private static final int READS_MAX = 1 << 20;

    /** The copies of all blocking writers have no more bytes than the sequencer admits. */
    private static final int COPIED_BYTES_MAX =
            Math.toIntExact(SequencerLimits.defaults().maxBytes());

    private final Semaphore copiedBytes = new Semaphore(COPIED_BYTES_MAX, /* fair= */ true);
    private final ReadThreads reads = new ReadThreads(READS_MAX);
    private final CallbackThread callbacks = new CallbackThread(COPIED_BYTES_MAX);
    private final LocalSequencer sequencer;
    private final Ticker ticker;
    private volatile boolean closing;

    private EmbeddedStore(Path directory, StoreOptions options, Environment environment) {
        super(directory, options, environment);
        this.ticker = environment.ticker();
        reader().assembleWith(new ChunkReader(), options.maxValueBytes());
        try {
            this.sequencer = new LocalSequencer(this, reads);
        } catch (RuntimeException | Error e) {
            closeStore();
            throw e;
        }
    }

    /**
     * Opens the store in a directory. Creates the directory and the store if there are none.
     *
     * @throws StoreException as {@link Store#open(Path, StoreOptions)}
     */
    public static EmbeddedStore open(Path directory, StoreOptions options) {
        return open(directory, options.withDefaultRetention(), Environment.system());
    }

    /**
     * Opens a store with the given files, clock and threads.
     *
     * @hidden
     */
    @SuppressWarnings("exports") // The environment is exported to the modules of the server and to tests only.
    public static EmbeddedStore open(Path directory, StoreOptions options, Environment environment) {
        return new EmbeddedStore(directory, options, environment);
    }

    /** Returns tables, transactions and locks on this store. */
    public Database database() {
        return new EmbeddedBackend(this, ticker).database();
    }

    /**
     * Sets the value of a key that expires, durably. Another put removes the deadline, or sets a new one.
     *
     * @param timeToLive how long the key exists from now on, more than 0.
     * @return the revision of the write
     */
    public long put(byte[] key, byte[] value, Duration timeToLive) {
        return update(new Update().put(key, value, timeToLive)).revision();
    }

    /**
     * Adds to a counter, durably. A counter is a whole number of 64 bits, stored as decimal text such as {@code -17}. A
     * missing key counts as 0. The key keeps its deadline.
     *
     * @param by may be negative
     * @return the new value
     * @throws StoreException with kind {@code NOT_A_NUMBER} if the key has another value, or {@code OUT_OF_RANGE}
     */
    public long increment(byte[] key, long by) {
        return update(new Update().increment(key, by)).counters().getFirst();
    }

    /** Makes changes if all conditions hold, durably. */
    public UpdateResult update(Update update) {
        return update(update, Durability.MAJORITY);
    }

    /** Makes changes if all conditions hold, and waits until they are visible and as durable as asked. */
    public UpdateResult update(Update update, Durability durability) {
        return await(update.command(), durability);
    }

    /** Like {@link #update(Update, Durability)}, without waiting. The future fails with a {@link StoreException}. */
    public CompletableFuture<UpdateResult> updateAsync(Update update, Durability durability) {
        CompletableFuture<UpdateResult> future = newFuture();
        Command command;
        try {
            command = CommandCopy.of(update.command(), options());
        } catch (StoreException e) {
            future.completeExceptionally(e);
            return future;
        }
        submitAsync(command, durability, outcome -> complete(future, command, outcome));
        return future;
    }

    @Override
    protected <T> CompletableFuture<T> newFuture() {
        return callbacks.newFuture();
    }

    @Override
    public long write(WriteBatch batch, Durability durability) {
        return await(command(batch), durability).revision();
    }

    @Override
    public void submit(WriteBatch batch, Durability durability, WriteCallback callback) {
        submitAsync(CommandCopy.of(command(batch), options()), durability, outcome -> {
            if (outcome instanceof Outcome.Committed done) {
                callback.completed(done.revision(), null);
            } else {
                callback.completed(-1, ((Outcome.Failed) outcome).failure()); // A batch has no conditions.
            }
        });
    }

    /** Submits a command whose outcome goes to the program's code. */
    private void submitAsync(Command command, Durability durability, Consumer<Outcome> callback) {
        if (callbacks.isBehind()) {
            callback.accept(new Outcome.Failed(callbacksBehind()));
            return;
        }
        callbacks.submitting();
        long bytes = command.sizeBytes();
        submit(command, durability, outcome -> callbacks.execute(bytes, () -> callback.accept(outcome)));
    }

    private static Command command(WriteBatch batch) {
        return new Command(List.of(), batch, List.of(), Command.OnFailure.ABORT, 0, null, Sender.SYSTEM, null);
    }

    private void submit(Command command, Durability durability, Consumer<Outcome> callback) {
        if (closing) {
            callback.accept(new Outcome.Failed(new StoreException(
                    StoreException.Kind.CLOSED, "the store in " + directory() + " has been closed")));
        } else {
            sequencer.submit(command, durability, callback);
        }
    }

    /** Carries out a command. While too many are in flight, nothing is copied or written, and the caller waits. */
    private UpdateResult await(Command command, Durability durability) {
        int bytes = (int) Math.min(command.sizeBytes(), COPIED_BYTES_MAX);
        copiedBytes.acquireUninterruptibly(bytes);
        try {
            return awaitCopy(CommandCopy.of(command, options()), durability);
        } finally {
            copiedBytes.release(bytes);
        }
    }

    private UpdateResult awaitCopy(Command command, Durability durability) {
        while (true) {
            CompletableFuture<UpdateResult> done = new CompletableFuture<>();
            submit(command, durability, outcome -> complete(done, command, outcome));
            try {
                return done.join();
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof StoreException failure)) {
                    throw e;
                }
                if (failure.kind() != StoreException.Kind.OVERLOADED) {
                    throw failure;
                }
                pause();
            }
        }
    }

    /** Waits before another attempt, also if the thread is interrupted. */
    private void pause() {
        boolean interrupted = Thread.interrupted();
        LockSupport.parkNanos(this, RETRY_NANOS);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private static void complete(CompletableFuture<UpdateResult> future, Command command, Outcome outcome) {
        switch (outcome) {
            case Outcome.Committed done -> {
                long[] counters = command.counters(done.results());
                future.complete(new UpdateResult(
                        done.revision(),
                        counters.length == 0
                                ? List.of()
                                : Arrays.stream(counters).boxed().toList(),
                        -1,
                        0));
            }
            case Outcome.ConditionFailed unmet ->
                future.complete(new UpdateResult(0, List.of(), unmet.condition(), unmet.keyRevision()));
            case Outcome.Failed failed -> future.completeExceptionally(failed.failure());
        }
    }

    // ---- Reads, which hide the keys that have expired ----

    @Override
    public @Nullable Entry getEntry(byte[] key) {
        return find(key).entry();
    }

    @Override
    public Lookup find(byte[] key) {
        while (true) {
            Lookup found = ofString(key, () -> super.find(key), Lookup.ABSENT);
            Entry entry = found.entry();
            if (entry == null || !mayBeOverdue(found.deadlineMicros())) {
                return found;
            }
            long live = liveRevision(key, found.deadlineMicros());
            if (live == 0 || live == entry.revision()) {
                return live == 0 ? Lookup.ABSENT : found;
            }
        }
    }

    @Override
    public Lookup lookup(byte[] key) {
        try {
            Lookup found = super.lookup(key);
            return mayBeOverdue(found.deadlineMicros()) ? Lookup.COLD : found;
        } catch (StoreException e) {
            if (!e.isWrongType()) {
                throw e;
            }
            return Lookup.COLD; // Its type, and whether it has expired, may need the disk.
        }
    }

    /** Reads a string. A collection fails with the name of its type, unless it has expired. */
    private <T> T ofString(byte[] key, Supplier<T> read, T absent) {
        while (true) {
            try {
                return read.get();
            } catch (StoreException e) {
                if (!e.isWrongType()) {
                    throw e;
                }
            }
            try (Snapshot now = snapshot()) {
                Stored stored = StoredKeys.of(now).key(key, -1, false);
                if (stored == null) {
                    return absent;
                }
                requireString(key, stored);
            }
        }
    }

    /**
     * Names the type of a collection in its error.
     *
     * @hidden
     */
    @Override
    protected byte @Nullable [] stringOf(Snapshot snapshot, byte[] key, Stored head) {
        requireString(key, head);
        return snapshot.get(key);
    }

    private static void requireString(byte[] key, Stored stored) {
        Head head = Head.of(stored);
        if (head != null && !head.isChunked()) {
            throw WrongType.of(key, head.type());
        }
    }

    /** Returns the type and size of a collection, or null if the key does not exist or holds a string. */
    public @Nullable StoredCollection collection(byte[] key) {
        List<StoredCollection> found = collections(KeyRange.closed(key, key), 1);
        return found.isEmpty() ? null : found.getFirst();
    }

    /**
     * Lists the collections of a range in the order of their keys, as of one revision. To continue a list, use
     * {@link KeyRange#after} with its last key.
     *
     * @param limit the maximum number of collections
     */
    public List<StoredCollection> collections(KeyRange range, int limit) {
        List<StoredCollection> found = new ArrayList<>();
        try (Snapshot now = snapshot();
                StoredCursor cursor = StoredKeys.of(now).keys(range, Order.ASCENDING, false)) {
            while (found.size() < limit && cursor.next()) {
                Head head = cursor.isHead() ? Head.decode(cursor.value()) : null;
                if (head != null && !head.isChunked()) {
                    found.add(new StoredCollection(cursor.key(), head.type().text(), head.size(), cursor.revision()));
                }
            }
        }
        return found;
    }

    @Override
    public KeyVersion keyVersion(byte[] key) {
        while (true) {
            KeyVersion version = super.keyVersion(key);
            long live = mayBeOverdue(version.deadlineMicros())
                    ? liveRevision(key, version.deadlineMicros())
                    : version.revision();
            if (live == 0 || live == version.revision()) {
                return live == 0 ? KeyVersion.ABSENT : version;
            }
        }
    }

    @Override
    public Optional<KeyVersion> lookupKeyVersion(byte[] key) {
        return super.lookupKeyVersion(key).filter(version -> !mayBeOverdue(version.deadlineMicros()));
    }

    @Override
    public OptionalLong lookupKeyRevision(byte[] key) {
        return lookupKeyVersion(key)
                .map(version -> OptionalLong.of(version.revision()))
                .orElse(OptionalLong.empty());
    }

    @Override
    public int valueLength(byte[] key) {
        return keyRevision(key) == 0 ? 0 : ofString(key, () -> super.valueLength(key), 0);
    }

    @Override
    public Cursor range(KeyRange range, Order order) {
        try (Snapshot now = snapshot()) {
            return now.range(range, order);
        }
    }

    @Override
    public Snapshot snapshot() {
        awaitTime(Long.MAX_VALUE);
        return sequencer.overdue().snapshot(this, Consistency.LINEARIZABLE);
    }

    /** Returns the time until the deadline of a key that a read has found, or null if it has none. */
    @Nullable
    Duration timeLeft(long deadlineMicros) {
        if (deadlineMicros == 0) {
            return null;
        }
        long leftMicros = deadlineMicros - sequencer.overdue().latestMicros(Consistency.LINEARIZABLE);
        return Duration.of(Math.max(1, leftMicros), ChronoUnit.MICROS);
    }

    private boolean mayBeOverdue(long deadlineMicros) {
        return sequencer.overdue().mayBeOverdue(deadlineMicros, Consistency.LINEARIZABLE);
    }

    private long liveRevision(byte[] key, long deadlineMicros) {
        awaitTime(deadlineMicros);
        return sequencer.overdue().revision(this, key, Consistency.LINEARIZABLE);
    }

    /** Waits until the log has decided the deadlines that have passed by now, and are not after a time. */
    private void awaitTime(long latestMicros) {
        OverdueKeys overdue = sequencer.overdue();
        long micros = Math.min(latestMicros, overdue.latestMicros(Consistency.LINEARIZABLE));
        while (!closing && overdue.mayNeedTime(micros) && overdue.needsTime(micros)) {
            CompletableFuture<Boolean> logged = new CompletableFuture<>();
            sequencer.passTime(failure -> logged.complete(failure == null));
            if (logged.join()) {
                return;
            }
            pause();
        }
    }

    /** Deletes the keys whose deadline has passed soon after this call, which matters to tests that move the clock. */
    void checkDeadlines() {
        sequencer.expiry().check();
    }

    /** See {@link KeyExpiry#stopSweeps}. */
    void stopSweeps() {
        sequencer.expiry().stopSweeps();
    }

    /** Returns whether the deadline of some keys has passed, and they are not deleted yet. */
    boolean hasDueKeys() {
        return sequencer.expiry().isBehind();
    }

    /** Deletes no more expired keys. Then does the same as {@link Store#close}, and waits for the callbacks. */
    @Override
    public void close() {
        closing = true;
        sequencer.close();
        while (sequencer.isBusy()) {
            pause(); // Some wait for the disk, or for each other.
        }
        closeStore();
    }

    private void closeStore() {
        reads.close();
        reads.join();
        try {
            super.close();
        } finally {
            callbacks.close();
        }
    }
}
