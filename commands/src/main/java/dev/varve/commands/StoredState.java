package dev.varve.commands;

import dev.varve.commands.operations.ValueLimits;
import dev.varve.commands.users.Right;
import dev.varve.commands.users.User;
import dev.varve.commands.users.Users;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Lookup;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreReader;
import dev.varve.storage.engine.StateMachine;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The applied state of a store. It hides no key, also if the store is one that does. Thread-safe. */
public final class StoredState implements StateReader {

    private final StateMachine state;
    private final StoreReader keys;
    private final NoteReader notes;
    private final ValueLimits limits;
    private final Users users;
    private final OverdueKeys overdue;

    /** @param users the users of the store */
    public StoredState(Store store, Users users, OverdueKeys overdue) {
        this.state = store.state();
        this.keys = store.reader();
        this.notes = new NoteReader(store);
        this.limits = ValueLimits.of(store.options());
        this.users = users;
        this.overdue = overdue;
    }

    @Override
    public Lookup lookup(byte[] key, boolean resident) {
        return keys.lookup(key, resident);
    }

    @Override
    public @Nullable KeyVersion version(byte[] key, boolean resident) {
        return keys.version(key, resident);
    }

    @Override
    public int valueLength(byte[] key) {
        return keys.valueLength(key);
    }

    @Override
    public Lookup lookupNote(byte[] key, boolean resident) {
        return notes.lookup(key, Long.MAX_VALUE, resident);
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
    public long revision() {
        return state.visibleRevision();
    }

    @Override
    public long clusterMicros() {
        return state.log().clock().micros();
    }

    @Override
    public long wallMicros() {
        return state.environment().wallMicros();
    }

    @Override
    public long timeMicros() {
        return state.log().clock().steadyMicros();
    }

    @Override
    public boolean hidesOverdue() {
        return overdue.areHidden();
    }

    @Override
    public boolean lacksSpace() {
        return state.lacksSpace();
    }

    @Override
    public ValueLimits limits() {
        return limits;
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

    @Override
    public @Nullable StoreException refusal(Sender sender, Right.Kind right, byte[] key) {
        return sender.equals(Sender.SYSTEM)
                ? null
                : CommandRights.refusal(users.find(sender.user(), sender.secretId()), right, key);
    }
}
