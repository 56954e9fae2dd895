package dev.varve.commands;

import dev.varve.commands.operations.ValueLimits;
import dev.varve.commands.users.User;
import dev.varve.commands.users.Users;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Lookup;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The applied state: the result of all committed writes, as {@link Store} provides it. Most conditions need only the
 * revision of a key, so no value is read for them. Thread-safe. Each method may throw a
 * {@link dev.varve.storage.StoreException}, which fails the command that needed the read.
 */
public interface StateReader {

    /**
     * Returns the revision of a key, or 0 if the key does not exist. Returns empty if that needs a read from disk.
     * Called under the sequencer's lock: must not block.
     */
    OptionalLong lookupRevision(byte[] key);

    /**
     * Returns the revision of a key, or 0 if the key does not exist. Reads from disk if needed. Called only on the
     * cold-read executor.
     */
    long revision(byte[] key);

    /** Looks up a key and its value without reading the disk. Called under the sequencer's lock: must not block. */
    Lookup lookup(byte[] key);

    /** Looks up a key and its value. Reads from disk if needed. Called only on the cold-read executor. */
    Lookup find(byte[] key);

    /**
     * Returns the revision and the deadline of a key. Returns empty if that needs a read from disk. Called under the
     * sequencer's lock: must not block.
     */
    Optional<KeyVersion> lookupVersion(byte[] key);

    /** Returns the revision and the deadline of a key. Reads from disk if needed. Never called under a lock. */
    KeyVersion version(byte[] key);

    /** Returns the length of a value without reading it, 0 if there is none. Called only on the cold-read executor. */
    int valueLength(byte[] key);

    /**
     * Looks up a row of the system keyspace without reading the disk. Called under the sequencer's lock: must not
     * block.
     */
    Lookup lookupNote(byte[] key);

    /**
     * Returns a row of the system keyspace, or null if it does not exist. Reads from disk if needed. Called only on the
     * cold-read executor.
     */
    @Nullable
    Entry note(byte[] key);

    /**
     * Returns the keys of the first rows from one key (inclusive) to another (exclusive), in order. Reads from disk if
     * needed. Never called under a lock.
     */
    List<byte[]> noteKeys(byte[] from, byte[] to, int limit);

    /**
     * Passes the rows from one key (inclusive) to another (exclusive) to the consumer, in order. Called only on the
     * cold-read executor.
     */
    void forEachNote(byte[] from, byte[] to, Consumer<Entry> rows);

    /** Returns the cluster time in microseconds since 1970, with which deadlines are compared. */
    long clusterMicros();

    /** Returns the limits for the values of a write. */
    default ValueLimits limits() {
        return ValueLimits.of(StoreOptions.defaults());
    }

    /** Returns the wall clock in microseconds since 1970, to convert times that clients give. */
    default long wallMicros() {
        return clusterMicros();
    }

    /**
     * Returns the leader's time in microseconds, less all jumps of cluster time. It never goes back while the node
     * leads. On a node that no longer leads, this is the time of the log, which may be behind.
     */
    long timeMicros();

    /** Returns the revision of the present table of users. It grows with each change of a user. */
    default long usersRevision() {
        return 0;
    }

    /** Returns why the sender of a command may not send it, according to the present table of users; or null. */
    default @Nullable StoreException refusal(Command command) {
        return null;
    }

    /**
     * Returns the state of a store.
     *
     * @param timeMicros the time of its log
     * @param users the users of the store
     */
    static StateReader of(Store store, LongSupplier timeMicros, Users users) {
        NoteReader notes = new NoteReader(store);
        ValueLimits limits = ValueLimits.of(store.options());
        return new StateReader() {
            @Override
            public OptionalLong lookupRevision(byte[] key) {
                return store.lookupKeyRevision(key);
            }

            @Override
            public long revision(byte[] key) {
                return store.keyRevision(key);
            }

            @Override
            public Lookup lookup(byte[] key) {
                return store.lookup(key);
            }

            @Override
            public Lookup find(byte[] key) {
                return store.find(key);
            }

            @Override
            public Optional<KeyVersion> lookupVersion(byte[] key) {
                return store.lookupKeyVersion(key);
            }

            @Override
            public KeyVersion version(byte[] key) {
                return store.keyVersion(key);
            }

            @Override
            public Lookup lookupNote(byte[] key) {
                return notes.lookup(key);
            }

            @Override
            public @Nullable Entry note(byte[] key) {
                return notes.read(key);
            }

            @Override
            public List<byte[]> noteKeys(byte[] from, byte[] to, int limit) {
                return notes.keys(from, to, limit);
            }

            @Override
            public void forEachNote(byte[] from, byte[] to, Consumer<Entry> rows) {
                notes.forEach(from, to, rows);
            }

            @Override
            public long clusterMicros() {
                return store.state().log().clock().micros();
            }

            @Override
            public ValueLimits limits() {
                return limits;
            }

            @Override
            public int valueLength(byte[] key) {
                return store.valueLength(key);
            }

            @Override
            public long wallMicros() {
                return store.state().environment().wallMicros();
            }

            @Override
            public long timeMicros() {
                return timeMicros.getAsLong();
            }

            @Override
            public long usersRevision() {
                return users.table().revision();
            }

            @Override
            public @Nullable StoreException refusal(Command command) {
                Sender sender = command.sender();
                String trouble = sender.user().equals(User.ADMIN_SECRET) ? null : users.trouble();
                return trouble == null
                        ? CommandRights.refusal(users.find(sender.user(), sender.secretId()), command)
                        : new StoreException(StoreException.Kind.BLOCKED, trouble + "; nothing was written");
            }
        };
    }
}
