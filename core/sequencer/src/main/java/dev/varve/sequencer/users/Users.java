package dev.varve.sequencer.users;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.sequencer.functions.Library;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.quotas.NodeQuotas;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.Quotas;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.UserRows;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.io.Environment;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The users of a store, and its libraries. The thread that applies a change of either replaces the table before it
 * reports the change. Thread-safe.
 */
public final class Users {

    private static final Logger logger = LoggerFactory.getLogger(Users.class);
    private static final long RETRY_MICROS = 1_000_000;

    private static final User ADMINISTRATOR = User.administrator(User.ADMIN_SECRET);

    private final StateMachine state;
    private final LongSupplier clusterMicros;
    private final Executor coldReads;
    private final SecretUses uses;
    private final NodeQuotas nodeQuotas;
    private volatile UserTable table = new UserTable(0, List.of());
    private volatile EventSetting events = EventSetting.DEFAULT;
    private volatile boolean changed;

    @GuardedBy("this")
    private long retriedMicros;

    /**
     * Reads the users, and from now on each change of them.
     *
     * @param clusterMicros the cluster time, in microseconds since 1970. It decides which secrets have expired
     * @param coldReads runs another attempt if the users cannot be read
     */
    @SuppressWarnings("exports") // StateMachine is exported only to some modules.
    public Users(StateMachine state, LongSupplier clusterMicros, Executor coldReads) {
        this.state = state;
        this.clusterMicros = clusterMicros;
        this.coldReads = coldReads;
        this.nodeQuotas = NodeQuotas.of(state);
        this.uses = new SecretUses(state.environment()::wallMicros, this::table);
        state.users().listen(this::changed); // First, so that no change is missed.
        refresh();
    }

    private void changed() {
        changed = true;
        refresh();
    }

    /** Returns all users, as far as this node has applied its log. */
    public UserTable table() {
        state.users().awaitReported(); // Otherwise the table could be older than what a read sees.
        return table;
    }

    /** Returns false if there is no user, library or quota, and this object has seen no change. */
    public boolean areUsed() {
        UserTable now = table;
        return changed
                || !now.isEmpty()
                || !now.libraries().all().isEmpty()
                || !now.quotas().all().isEmpty();
    }

    /** Returns when the secrets were last used. */
    public SecretUses uses() {
        return uses;
    }

    /** Like {@link UserTable#get(String, long, LongSupplier)}, but finds the user of the admin secret, too. */
    public @Nullable User find(String name, long secretId) {
        return name.equals(User.ADMIN_SECRET) ? ADMINISTRATOR : table.get(name, secretId, clusterMicros);
    }

    /** Returns the user of this name, whatever its secrets; null if there is none. Never waits. */
    public @Nullable User named(String name) {
        return name.equals(User.ADMIN_SECRET) ? ADMINISTRATOR : table.get(name);
    }

    /** Returns the cluster time in microseconds since 1970. */
    public long nowMicros() {
        return clusterMicros.getAsLong();
    }

    /** Returns the time by a clock of the root or of a shard. All stores of a node have the offset of its root. */
    public Times times(LongSupplier storeMicros) {
        Times read = Times.read(state.environment(), _ -> storeMicros.getAsLong(), Environment::wallMicros);
        long offset = state.clockLag().offsetMicros(read.clusterMicros(), read.wallMicros());
        return new Times(read.clusterMicros(), read.wallMicros(), offset);
    }

    /**
     * Returns why this node does not know all users, although it has applied all changes of them; null if it does.
     * Starts another attempt to read them.
     */
    public @Nullable String trouble() {
        return trouble(table);
    }

    /** Like {@link #trouble()}, for a table that this object has returned. */
    public @Nullable String trouble(UserTable of) {
        retryAfter(of.trouble());
        return of.trouble();
    }

    /** Returns the libraries of Redis functions. Starts another attempt if they could not be read. */
    public Libraries libraries() {
        Libraries libraries = table.libraries();
        retryAfter(libraries.trouble());
        return libraries;
    }

    /** Returns the setting for keyspace events. Never waits. */
    public EventSetting events() {
        return events;
    }

    /** Like {@link #events}, but never older than what a read sees. */
    public EventSetting reportedEvents() {
        state.users().awaitReported();
        return events;
    }

    /** Returns the quotas. Starts another attempt if they could not be read. */
    public Quotas quotas() {
        Quotas quotas = table.quotas();
        retryAfter(quotas.trouble());
        return quotas;
    }

    /** Returns the meters of this node, which follow these quotas. */
    public NodeQuotas nodeQuotas() {
        return nodeQuotas;
    }

    private void retryAfter(@Nullable String trouble) {
        if (trouble != null && isRetryDue()) {
            try {
                coldReads.execute(this::refresh);
            } catch (RejectedExecutionException e) {
                logger.debug("no thread is free to read the users; retrying soon", e);
            }
        }
    }

    private synchronized boolean isRetryDue() {
        long now = nowMicros();
        boolean due = now - retriedMicros >= RETRY_MICROS;
        if (due) {
            retriedMicros = now;
        }
        return due;
    }

    private synchronized void refresh() {
        try {
            table = read();
            nodeQuotas.define(table.quotas());
        } catch (IOException | RuntimeException e) { // Such as damage, which another replica may repair.
            logger.error("cannot read the users; only the admin secret is accepted until that succeeds", e);
            // A new table, so that users who were found in the last one are looked up again.
            table = table.unread(state.visibleRevision(), "the users cannot be read: " + e.getMessage());
        }
    }

    private UserTable read() throws IOException {
        long revision = state.openSnapshot();
        try {
            readEvents(revision);
            return new UserTable(
                    revision,
                    rows(UserRows.KIND, revision, Users::decode),
                    readLibraries(revision),
                    readQuotas(revision),
                    null);
        } finally {
            state.releaseSnapshot(revision);
        }
    }

    /** A setting that cannot be read stays as it was, and locks no user out. */
    private void readEvents(long revision) {
        try {
            List<EventSetting> rows = rows(UserRows.EVENTS, revision, row -> EventSetting.ofRow(row.value()));
            events = rows.isEmpty() ? EventSetting.DEFAULT : rows.getFirst();
        } catch (IOException | RuntimeException e) {
            logger.error("cannot read notify-keyspace-events; set it again with CONFIG SET", e);
        }
    }

    /** A library that cannot be read stops the functions, but locks no user out. */
    private Libraries readLibraries(long revision) {
        try {
            return new Libraries(rows(UserRows.LIBRARIES, revision, row -> Library.decode(row.value())));
        } catch (IOException | RuntimeException e) {
            if (table.libraries().trouble() == null) {
                logger.error("cannot read the libraries of Redis functions; no function runs until that succeeds", e);
            }
            return Libraries.unknown("the libraries cannot be read: " + e.getMessage()
                    + ". Unless another node repairs them, send FUNCTION FLUSH and load them again");
        }
    }

    /** While the quotas cannot be read, the former ones hold. */
    private Quotas readQuotas(long revision) {
        try {
            return new Quotas(rows(UserRows.QUOTAS, revision, row -> Quota.decode(row.key(), row.value())), null);
        } catch (IOException | RuntimeException e) {
            if (table.quotas().trouble() == null) {
                logger.error("cannot read the quotas; those that were read before hold until that succeeds", e);
            }
            return table.quotas().unread("the quotas cannot be read: " + e.getMessage());
        }
    }

    private <T> List<T> rows(byte kind, long revision, Function<RangeItem, T> decoder) throws IOException {
        try (RangeReader rows = state.range(
                IndexKey.of(Frames.SYSTEM, new byte[] {kind}),
                IndexKey.of(Frames.SYSTEM, new byte[] {(byte) (kind + 1)}),
                true,
                revision)) {
            List<T> all = new ArrayList<>();
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                all.add(decoder.apply(row));
            }
            return all;
        }
    }

    private static User decode(RangeItem row) {
        try {
            return UserRow.decode(row.key(), row.value(), row.revision());
        } catch (IllegalArgumentException e) {
            String name = UserRow.name(row.key());
            logger.error("user '{}' is refused, because this version cannot read it: {}", name, e.getMessage());
            return new User(name, true, List.of(), List.of(), row.revision());
        }
    }
}
