package dev.varve.redisserver.resp;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.http.net.PendingAnswer;
import dev.varve.redis.Plan;
import dev.varve.redis.script.UndeclaredReads;
import dev.varve.redisserver.waits.Tracking;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.Operation;
import dev.varve.service.Caller;
import dev.varve.service.ServiceException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SequencedSet;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The client-side cache of a connection, as the server sees it. An invalidation is held until the reads before it are
 * answered. Otherwise the client would cache an old value after its invalidation, and keep it for ever.
 *
 * <p>Used only on the connection's event loop, except for the methods of {@link Tracking.Cache}.
 */
final class TrackingClient implements Tracking.Cache {

    private static final Logger logger = LoggerFactory.getLogger(TrackingClient.class);

    /** More invalidations that wait are replaced by one for all keys. */
    private static final int WAITING_BYTES_MAX = 256 << 10;

    /** A receiver that has so many unsent bytes is disconnected. */
    private static final long BEHIND_BYTES_MAX = 32 << 20;

    private static final int KEY_BYTES = 64;
    private static final int NAME_HEAD_BYTES = 16;

    /** Stands for all keys. No key is empty. */
    private static final byte[] ALL = {};

    /** So many changes of the client's own are remembered until the log reports them. */
    private static final int OWN_MAX = 256;

    /**
     * An invalidation that waits.
     *
     * @param revision see {@link Tracking.Change}
     * @param after the number of {@link #answered} commands from which it may be sent
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Held(byte[] key, long revision, long after) {}

    /** A change that the client has made. Two shards can have writes with the same revision. */
    private record Own(int keyHash, long revision) {

        static Own of(byte[] key, long revision) {
            return new Own(Arrays.hashCode(key), revision);
        }
    }

    /** The invalidations of one write and one prefix share a message. */
    private record Group(long revision, long after, String prefix) {}

    private final RespConnection connection;
    private final Tracking.Tracker tracker;
    private Caller caller;
    private TrackingOptions options;
    private boolean isConfigured;

    /** Null without {@code REDIRECT}. */
    private @Nullable RespConnection target;

    private boolean isTargetLost;

    /** Whether {@code CLIENT CACHING} concerns the next command. */
    private boolean isException;

    /** The same before the present command. An {@code EXEC} may make an exception after some of its reads. */
    private boolean wasException;

    /** Whether a read was tracked since the last script. */
    private boolean hasRead;

    /** Whether database 0 has read a key of another database by its full name. */
    private boolean usesFullNames;

    /** The commands that invalidations must not overtake, in order. */
    private final Deque<PipedCommand> unanswered = new ArrayDeque<>(2);

    /** The changes whose reports need no invalidation, with the oldest one first. */
    private final SequencedSet<Own> own = new LinkedHashSet<>();

    private long answered;
    private final Deque<Held> held = new ArrayDeque<>(2);
    private long heldBytes;
    private boolean closed;

    /** What other threads have reported. */
    @GuardedBy("this")
    private List<Tracking.Change> reported = new ArrayList<>();

    @GuardedBy("this")
    private int reportedBytes;

    TrackingClient(RespConnection connection, TrackingOptions options) {
        this.connection = connection;
        this.options = options;
        this.caller = connection.login().caller();
        this.tracker = connection.server().redis().waits().tracking().open(caller, this);
    }

    // ---- Commands of CLIENT ----

    void start(Consumer<@Nullable ServiceException> then) {
        tracker.start(connection.requestNanos(), then);
    }

    /** @throws ServiceException if the tracking has ended, or there is no memory for the new prefixes */
    void configure(TrackingOptions wanted, @Nullable RespConnection receiver) {
        if (closed) {
            throw new ServiceException(ServiceException.Kind.NOT_READY, "tracking could not start; try again");
        }
        List<String> prefixes = wanted.prefixes();
        tracker.addPrefixes(prefixes.subList(isConfigured ? options.prefixes().size() : 0, prefixes.size()));
        isConfigured = true;
        options = wanted;
        target = receiver;
        isTargetLost = false;
    }

    /** Gives up a start that has failed. Tracking that was on before stays. */
    void closeUnlessConfigured() {
        if (!isConfigured) {
            close();
        }
    }

    TrackingOptions options() {
        return options;
    }

    void makeException() {
        isException = true;
    }

    /** The words of {@code CLIENT TRACKINGINFO}. */
    List<String> flags() {
        TrackingOptions.Mode mode = options.mode();
        return Stream.of(
                        "on",
                        mode == TrackingOptions.Mode.DEFAULT ? "" : mode.name().toLowerCase(Locale.ROOT),
                        !isException ? "" : mode == TrackingOptions.Mode.OPTIN ? "caching-yes" : "caching-no",
                        options.noLoop() ? "noloop" : "",
                        isTargetLost ? "broken_redirect" : "")
                .filter(flag -> !flag.isEmpty())
                .toList();
    }

    // ---- Other commands ----

    /**
     * Tracks what a command reads, before it runs. The keys that it changes are invalidated with its reply, since the
     * log would report them only a moment later. With {@code NOLOOP} they stay tracked.
     */
    void runs(PipedCommand command) {
        use(command.caller);
        boolean tracks = tracksReads();
        long after = answered + unanswered.size() + 1;
        boolean matters = false;
        int keyBytesMax = connection.server().limits().keyBytesMax();
        List<byte[]> read = new ArrayList<>();
        for (Operation operation : command.direct.operations()) {
            matters |= !operation.deletedRanges().isEmpty();
            List<byte[]> changed = operation.onlyReads() ? List.of() : operation.changedKeys();
            if (changed.isEmpty() && !operation.onlyReads()) {
                beforeScript(command, read, after);
            }
            for (byte[] key : changed.isEmpty() ? operation.keys() : List.<byte[]>of()) {
                matters = true;
                usesFullNames |=
                        connection.database().number() == 0 && databaseOf(key).number() != 0;
                if (tracks && key.length > 0 && key.length <= keyBytesMax) {
                    tracker.track(key, operation.onlyReads() ? after : 0);
                    if (operation.onlyReads()) {
                        read.add(key);
                    }
                }
            }
            for (byte[] key : changed) {
                if (!options.noLoop() && tracker.forget(key)) {
                    matters = true;
                    hold(key, 0, after);
                }
            }
            if (options.noLoop() && !operation.onlyReads()) {
                matters = true;
                knownChanges(operation).forEach(tracker::keep);
            }
        }
        hasRead |= !read.isEmpty();
        if (matters) {
            command.isTracked = true;
            unanswered.add(command);
        }
    }

    private boolean tracksReads() {
        return switch (options.mode()) {
            case DEFAULT -> true;
            case BCAST -> false;
            case OPTIN -> isException;
            case OPTOUT -> !wasException;
        };
    }

    /** Completes the plan of a script. If it reads an undeclared key, all keys are invalidated after its reply. */
    static Plan script(RespConnection connection, Plan call) {
        TrackingClient client = connection.tracking();
        return client == null || !client.tracksReads() ? call : UndeclaredReads.reporting(call, client::readUndeclared);
    }

    private void readUndeclared() {
        if (!closed) {
            hold(ALL, 0, answered + unanswered.size());
        }
    }

    /**
     * The log does not name a key that one write creates, reads and deletes, and a script does not name what it
     * deletes. So it shares no write with earlier reads, except those of its transaction, which are invalidated.
     */
    private void beforeScript(PipedCommand command, List<byte[]> readInTransaction, long after) {
        command.alone |= hasRead;
        hasRead = false;
        for (byte[] key : readInTransaction) {
            if (tracker.forget(key)) {
                hold(key, 0, after);
            }
        }
        readInTransaction.clear();
    }

    /** Returns the keys of a write for which the log's report is needless, or unwanted. A script only names keys. */
    private List<byte[]> knownChanges(Operation operation) {
        if (operation.onlyReads()) {
            return List.of();
        } else if (options.noLoop()) {
            return operation.changedKeys().isEmpty() ? operation.keys() : operation.changedKeys();
        }
        return options.mode() == TrackingOptions.Mode.BCAST ? operation.changedKeys() : List.of();
    }

    /** Called with the revision of a command whose pipeline has changed something, before the replies. */
    void wrote(PipedCommand command, long revision) {
        // A blocking command has not passed through runs().
        List<Operation> operations = command.isTracked ? command.direct.operations() : List.of();
        for (Operation operation : operations) {
            for (byte[] key : knownChanges(operation)) {
                if (own.add(Own.of(key, revision)) && own.size() > OWN_MAX) {
                    own.removeFirst();
                }
            }
        }
    }

    /** Called after the reply of a blocking read. Its keys were not tracked, so the client must not keep the reply. */
    void readUntracked(List<byte[]> keys) {
        keys.forEach(key -> hold(key, 0, answered + unanswered.size()));
        sendHeld();
    }

    /** Called after each command. An exception lasts for the next command or transaction. */
    void dispatched(RespCommand command) {
        isException &= connection.queue().isOpen() || command.name().equals("client");
        wasException = isException;
    }

    /** Called after each reply. */
    void replied(PendingAnswer answer) {
        if (answer.equals(unanswered.peek())) {
            answered++;
            for (Operation operation : unanswered.remove().direct.operations()) {
                if (operation.onlyReads()) {
                    tracker.answered(operation.keys(), answered);
                }
            }
        }
        sendHeld();
    }

    /** Called some times a second. */
    void tick() {
        try {
            use(connection.login().caller());
        } catch (ServiceException e) {
            disconnect(String.valueOf(e.getMessage()));
        }
    }

    private void use(Caller present) {
        if (!present.equals(caller)) {
            caller = present;
            tracker.setCaller(present);
        }
    }

    // ---- From any thread ----

    @Override
    public synchronized void changed(List<Tracking.Change> changes) {
        if (reported.isEmpty()) {
            connection.later(this::takeReported);
        }
        for (Tracking.Change change : changes) {
            reportedBytes += KEY_BYTES + change.key().length;
            if (reportedBytes > WAITING_BYTES_MAX || change.key().length == 0) {
                reported.clear();
                reportedBytes = 0;
                reported.add(new Tracking.Change(ALL, 0));
            } else {
                reported.add(change);
            }
        }
    }

    @Override
    public void allChanged() {
        changed(List.of(new Tracking.Change(ALL, 0)));
    }

    @Override
    public void lost(String reason) {
        connection.later(() -> disconnect(reason));
    }

    // ---- Invalidations ----

    private void takeReported() {
        List<Tracking.Change> changes;
        synchronized (this) {
            changes = reported;
            reported = new ArrayList<>();
            reportedBytes = 0;
        }
        if (!closed) {
            changes.forEach(change -> hold(change.key(), change.revision(), answered + unanswered.size()));
            sendHeld();
            connection.flush();
        }
    }

    private void hold(byte[] key, long revision, long after) {
        boolean overflows = heldBytes > WAITING_BYTES_MAX;
        if (overflows) {
            held.clear();
            heldBytes = 0;
        }
        held.add(overflows ? new Held(ALL, 0, after) : new Held(key, revision, after));
        heldBytes += KEY_BYTES + held.getLast().key.length;
    }

    private void sendHeld() {
        if (held.isEmpty()) {
            return;
        }
        tick();
        List<List<byte[]>> messages = new ArrayList<>();
        Map<Group, List<byte[]>> groups = new LinkedHashMap<>();
        while (!held.isEmpty() && held.getFirst().after <= answered) {
            Held next = held.remove();
            heldBytes -= KEY_BYTES + next.key.length;
            if (next.key.length == 0) {
                messages.add(List.of());
            } else if (caller.mayReadUnder(next.key) && !own.contains(Own.of(next.key, next.revision))) {
                for (byte[] name : names(next.key)) {
                    if (options.mode() == TrackingOptions.Mode.BCAST) {
                        Group group = new Group(next.revision, next.after, options.prefixOf(name));
                        groups.computeIfAbsent(group, _ -> new ArrayList<>()).add(name);
                    } else {
                        messages.add(List.of(name));
                    }
                }
            }
        }
        messages.addAll(groups.values());
        connection.holdInvalidations(heldBytes);
        if (!messages.isEmpty()) {
            send(messages);
        }
    }

    /** Returns the names under which the client may have cached a key. */
    private List<byte[]> names(byte[] key) {
        Database database = databaseOf(key);
        byte[] name = database.name(key);
        if (name.length == 0) {
            return List.of(key);
        }
        return usesFullNames && database.number() != 0 ? List.of(name, key) : List.of(name);
    }

    private Database databaseOf(byte[] key) {
        return Database.ofKey(key, connection.database().count());
    }

    /** @param messages the names in each message; none for all keys */
    private void send(List<List<byte[]>> messages) {
        RespConnection receiver = target;
        if (receiver == null) {
            write(connection, messages);
            return;
        }
        String user = Clients.property(connection, "login");
        receiver.later(() -> {
            if (!receiver.isEnding() && Clients.property(receiver, "login").equals(user)) {
                write(receiver, messages);
                receiver.flush();
            } else {
                connection.later(this::targetLost);
            }
        });
    }

    /** Runs on the event loop of the receiver. As in Redis, RESP2 has invalidations only for subscribers. */
    private static void write(RespConnection receiver, List<List<byte[]>> messages) {
        boolean version3 = receiver.session().version3();
        if (receiver.unsentBytes() >= BEHIND_BYTES_MAX) {
            abort(receiver, "it is more than " + BEHIND_BYTES_MAX + " bytes behind");
        } else if (version3 || receiver.isSubscribed()) {
            messages.forEach(names -> receiver.push(sizeBytes(names), out -> {
                out.push(version3 ? 2 : 3);
                (version3 ? List.of("invalidate") : List.of("message", Tracking.CHANNEL)).forEach(out::bulk);
                if (names.isEmpty()) {
                    out.nil();
                } else {
                    out.array(names.size());
                    names.forEach(out::bulk);
                }
            }));
        }
    }

    private static int sizeBytes(List<byte[]> names) {
        return KEY_BYTES
                + names.stream().mapToInt(name -> NAME_HEAD_BYTES + name.length).sum();
    }

    private void targetLost() {
        isTargetLost = true;
        if (!closed && connection.session().version3()) {
            connection.push(KEY_BYTES, out -> {
                out.push(2);
                out.bulk("tracking-redir-broken");
                out.integer(options.redirect());
            });
            connection.flush();
        }
    }

    // ---- The end ----

    /** Clients empty their cache when they lose either connection. */
    private void disconnect(String reason) {
        RespConnection receiver = target;
        if (!closed) {
            close();
            abort(connection, reason);
            if (receiver != null) {
                receiver.later(receiver::abort);
            }
        }
    }

    private static void abort(RespConnection closing, String reason) {
        logger.info(
                "Closing the connection of a caching client from {}: {}",
                closing.login().client().address(),
                reason);
        closing.abort();
    }

    /** Ends the tracking. No further invalidation is sent. */
    void close() {
        if (!closed) {
            closed = true;
            tracker.close();
            held.clear();
            connection.holdInvalidations(0);
            connection.setTracking(null);
        }
    }
}
