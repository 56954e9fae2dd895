package dev.varve.commands;

import dev.varve.storage.Entry;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Lookup;
import dev.varve.storage.StoreException;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The state before a command, as one {@link Run} reads it: the {@link Overlay} first, then the applied state. It stops
 * the run when the command has to wait for something, and notes on what the run depends. Not thread-safe.
 */
final class PriorState {

    /** Stands for a deadline that cannot be read without waiting. */
    static final long UNKNOWN = -1;

    /** Copying or encoding so many bytes takes about as long as a read from memory, which is one step. */
    private static final int STEP_BYTES = 256;

    /** For what a stopped command waits. */
    enum Wait {
        /** Its turn: another command is queued on a key that the run uses. */
        TURN,
        /** The commit of a pending write, which gives it its revision. */
        COMMIT,
        /** A thread of the read pool: the run needs the disk, or has spent its budget. */
        THREAD,
        /** Memory for its values. */
        MEMORY
    }

    /** What a run needs from the sequencer. */
    interface Host {
        /** See {@link Overlay#use}. */
        boolean use(PendingCommand command, HeldKey key, boolean slow);

        /** Called when a slow run reads a key from disk, and whether that is its first one. */
        void readsDisk(PendingCommand command, boolean first);
    }

    /** Ends a run. It is an error, so that operations and scripts do not catch it. */
    static final class Stop extends Error {
        private static final long serialVersionUID = 1L;

        private Stop() {
            super("the run has to wait", null, false, false);
        }
    }

    /** A key that the run has used. It has a copy of what the overlay held then. */
    static final class Key extends HeldKey {
        boolean exists;

        /** The deadline that is stored, also if it has passed. */
        long deadlineMicros;

        /** Meaningless if the key has a pending write. */
        private long revision;

        private byte @Nullable [] value;
        private boolean counted;
        private boolean cold;

        private Key(byte[] key) {
            super(key);
        }

        /** Returns the committed revision; 0 if the key does not exist or has a pending write. */
        long committedRevision() {
            return exists && writer == null ? revision : 0;
        }
    }

    private final PendingCommand command;
    private final StateReader state;
    private final Host host;
    private final ValueMemory memory;
    private final boolean slow;
    private final Map<Key, Key> keys = new HashMap<>(4);
    private long stepsLeft;
    private boolean readDisk;

    /** The time by which the run judges all deadlines; 0 until it meets one. */
    private long nowMicros;

    /** Why the run has stopped, or null. */
    @Nullable
    Wait wait;

    /** The latest pending write that the run has seen, or null. */
    @Nullable
    PendingCommand basis;

    /** The latest deadline that the run has taken as passed, or 0. The log must say so before the run takes effect. */
    long passedMicros;

    /** The earliest deadline that the run has taken as not passed. */
    long pendingMicros = Long.MAX_VALUE;

    /** The size of the values that the run keeps. */
    long readBytes;

    /** @param steps the budget of a quick run */
    PriorState(PendingCommand command, StateReader state, Host host, ValueMemory memory, boolean slow, int steps) {
        this.command = command;
        this.state = state;
        this.host = host;
        this.memory = memory;
        this.slow = slow;
        this.stepsLeft = steps;
    }

    /** Returns the keys that the run has used. */
    Collection<Key> used() {
        return keys.keySet();
    }

    /** Returns a key. If its value will be needed, one read fetches both. */
    Key key(byte[] name, boolean withValue) {
        Key key = new Key(name);
        Key known = keys.putIfAbsent(key, key);
        if (known != null) {
            return known;
        }
        use(key);
        spend(1, 0);
        if (key.writer == null) {
            readApplied(key, withValue);
        } else if (key.last != null) {
            key.exists = true;
            key.deadlineMicros = key.last.deadlineMicros();
            key.value = key.last.value();
        }
        key.exists = key.exists && !hasExpired(key);
        return key;
    }

    private void use(HeldKey key) {
        if (!host.use(command, key, slow)) {
            throw stop(Wait.TURN);
        }
        basis = PendingCommand.later(basis, key.writer);
    }

    private void readApplied(Key key, boolean withValue) {
        Lookup found = withValue ? state.lookup(key.key, true) : Lookup.COLD;
        Entry entry = found.entry();
        if (entry != null) {
            key.revision = entry.revision();
            key.deadlineMicros = found.deadlineMicros();
            key.value = entry.value();
        } else if (found.state() == Lookup.State.COLD) {
            KeyVersion version = withValue ? null : state.version(key.key, true);
            if (version == null) {
                needDisk(key);
                version = Objects.requireNonNull(state.version(key.key, false));
            }
            key.revision = version.revision();
            key.deadlineMicros = version.deadlineMicros();
        }
        key.exists = key.revision != 0;
    }

    private boolean hasExpired(Key key) {
        long deadline = key.deadlineMicros;
        if (deadline == 0) {
            return false;
        }
        if (deadline > nowMicros() || !state.hidesOverdue()) {
            pendingMicros = Math.min(pendingMicros, deadline);
            return false;
        }
        requireCommitted(key); // The overlay has no deadline rows.
        if (systemRow(DeadlineRow.of(deadline, key.key)) == null) {
            return false; // A program has set this deadline itself, and the key never expires.
        }
        passedMicros = Math.max(passedMicros, deadline);
        return true;
    }

    /** Returns the time by which the run judges deadlines. */
    long nowMicros() {
        if (nowMicros == 0) {
            nowMicros = state.clusterMicros();
        }
        return nowMicros;
    }

    /** Takes the deadlines up to a time as passed, as far as they have. */
    void passTime(long micros) {
        passedMicros = Math.max(passedMicros, Math.min(micros, nowMicros()));
    }

    /** Stops the run if a key has a pending write, whose revision is not known yet. */
    void requireCommitted(HeldKey key) {
        if (key.writer != null) {
            throw stop(Wait.COMMIT);
        }
    }

    /**
     * Returns the value of a key that exists, or null if it is longer than asked.
     *
     * @param keeps whether the run keeps the value, which then counts against its limit and its memory
     */
    byte @Nullable [] value(Key key, int lengthMax, boolean keeps) {
        byte[] value = key.value;
        Entry resident =
                value != null || key.cold ? null : state.lookup(key.key, true).entry();
        if (resident != null) {
            value = resident.value();
        } else if (value == null) {
            needDisk(key);
            int length = state.valueLength(key.key);
            if (length > lengthMax) {
                return null;
            }
            count(key, length, keeps);
            value = Objects.requireNonNull(state.lookup(key.key, false).entry()).value();
        }
        boolean wanted = value.length <= lengthMax;
        count(key, value.length, keeps && wanted);
        key.value = key.counted || key.writer != null ? value : null;
        return wanted ? value : null;
    }

    private void count(Key key, int length, boolean keeps) {
        if (keeps && !key.counted) {
            key.counted = true;
            readBytes += length;
            state.limits().check("read", readBytes);
            spend(0, length);
            hold(readBytes);
        }
    }

    /** Returns the stored deadline of a key, 0 if there is none, or {@link #UNKNOWN}. Never stops the run. */
    long storedDeadline(byte[] name) {
        HeldKey key = new HeldKey(name);
        if (!host.use(command, key, slow)) {
            return UNKNOWN;
        }
        if (key.writer != null) {
            return key.last == null ? 0 : key.last.deadlineMicros();
        }
        try {
            KeyVersion version = state.version(name, !slow);
            return version == null ? UNKNOWN : version.deadlineMicros();
        } catch (StoreException e) {
            return UNKNOWN; // A damaged table must not keep other keys alive.
        }
    }

    /** Makes sure that the applied state has the last write of a request's row, or of the rows of a slot. */
    void useRow(HeldKey row) {
        use(row);
        requireCommitted(row);
    }

    /** Returns a row of the system keyspace in the applied state, or null. */
    @Nullable
    Entry systemRow(byte[] key) {
        Lookup found = state.lookupNote(key, true);
        if (found.state() == Lookup.State.COLD) {
            needDisk();
            found = state.lookupNote(key, false);
        }
        return found.entry();
    }

    private void needDisk(Key key) {
        if (!key.cold) {
            needDisk();
            key.cold = true;
        }
    }

    /** Stops a quick run before a read from disk. */
    void needDisk() {
        needThread();
        host.readsDisk(command, !readDisk);
        readDisk = true;
    }

    /** Stops a quick run. */
    void needThread() {
        if (!slow) {
            throw stop(Wait.THREAD);
        }
    }

    /** Counts work against the budget of a quick run: some steps, and bytes that are copied. */
    void spend(int steps, long bytes) {
        stepsLeft -= steps + bytes / STEP_BYTES;
        if (stepsLeft < 0) {
            needThread();
        }
    }

    /** Lets the command hold at least so much memory for values, or stops the run. */
    void hold(long bytes) {
        if (!memory.tryHold(Objects.requireNonNull(command.valueShare), bytes)) {
            throw stop(Wait.MEMORY);
        }
    }

    /** Lets the command hold just so much memory for values, or stops the run. */
    void holdExactly(long bytes) {
        memory.reduce(command, bytes);
        hold(bytes);
    }

    private Stop stop(Wait reason) {
        wait = wait == null ? reason : wait;
        return new Stop();
    }
}
