package dev.varve.server.resp;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.operations.Operation;
import dev.varve.redis.Database;
import dev.varve.server.net.PendingAnswer;
import dev.varve.service.Caller;
import dev.varve.service.ServiceException;
import dev.varve.service.waits.Tracking;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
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

    /** Stands for all keys. No key is empty. */
    private static final byte[] ALL = {};

    /** @param after the number of {@link #answered} commands from which it may be sent */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Held(byte[] key, long after) {}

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

    /** Whether database 0 has read a key of another database by its full name. */
    private boolean usesFullNames;

    /** The commands that invalidations must not overtake, in order. */
    private final Deque<PipedCommand> unanswered = new ArrayDeque<>(2);

    private long answered;
    private final Deque<Held> held = new ArrayDeque<>(2);
    private long heldBytes;
    private boolean closed;

    /** What other threads have reported. */
    @GuardedBy("this")
    private List<byte[]> reported = new ArrayList<>();

    @GuardedBy("this")
    private int reportedBytes;

    TrackingClient(RespConnection connection, TrackingOptions options) {
        this.connection = connection;
        this.options = options;
        this.caller = connection.login().caller();
        this.tracker = connection.server().services().waits().tracking().open(caller, this);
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
     * log would report them only a moment later.
     */
    void runs(PipedCommand command) {
        use(command.caller);
        boolean tracks = switch (options.mode()) {
            case DEFAULT -> true;
            case BCAST -> false;
            case OPTIN -> isException;
            case OPTOUT -> !isException;
        };
        long after = answered + unanswered.size() + 1;
        boolean matters = false;
        for (Operation operation : command.direct.operations()) {
            List<byte[]> changed = operation.onlyReads() ? List.of() : operation.changedKeys();
            for (byte[] key : changed.isEmpty() ? operation.keys() : List.<byte[]>of()) {
                matters = true;
                usesFullNames |=
                        connection.database().number() == 0 && databaseOf(key).number() != 0;
                if (tracks) {
                    tracker.track(key);
                }
            }
            for (byte[] key : changed) {
                if (!options.noLoop() && tracker.forget(key)) {
                    matters = true;
                    hold(key, after);
                }
            }
        }
        if (matters) {
            unanswered.add(command);
        }
    }

    /** Called after each command. An exception lasts for the next command or transaction. */
    void dispatched(RespCommand command) {
        isException &= connection.queue().isOpen() || command.name().equals("client");
    }

    /** Called after each reply. */
    void replied(PendingAnswer answer) {
        if (answer.equals(unanswered.peek())) {
            unanswered.remove();
            answered++;
            sendHeld();
        }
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
    public synchronized void changed(byte[] key) {
        if (reported.isEmpty()) {
            connection.later(this::takeReported);
        }
        reportedBytes += KEY_BYTES + key.length;
        if (reportedBytes > WAITING_BYTES_MAX || key.length == 0) {
            reported.clear();
            reportedBytes = 0;
            reported.add(ALL);
        } else {
            reported.add(key);
        }
    }

    @Override
    public void allChanged() {
        changed(ALL);
    }

    @Override
    public void lost(String reason) {
        connection.later(() -> disconnect(reason));
    }

    // ---- Invalidations ----

    private void takeReported() {
        List<byte[]> keys;
        synchronized (this) {
            keys = reported;
            reported = new ArrayList<>();
            reportedBytes = 0;
        }
        if (!closed) {
            keys.forEach(key -> hold(key, answered + unanswered.size()));
            sendHeld();
            connection.flush();
        }
    }

    private void hold(byte[] key, long after) {
        boolean overflows = heldBytes > WAITING_BYTES_MAX;
        if (overflows) {
            held.clear();
            heldBytes = 0;
        }
        held.add(new Held(overflows ? ALL : key, after));
        heldBytes += KEY_BYTES + held.getLast().key.length;
    }

    private void sendHeld() {
        if (held.isEmpty()) {
            return;
        }
        tick();
        List<byte[]> names = new ArrayList<>();
        while (!held.isEmpty() && held.getFirst().after <= answered) {
            byte[] key = held.remove().key;
            heldBytes -= KEY_BYTES + key.length;
            if (key.length == 0) {
                names.add(ALL);
            } else if (caller.mayReadUnder(key)) {
                Database database = databaseOf(key);
                byte[] name = database.name(key);
                names.addAll(
                        name.length == 0
                                ? List.of(key)
                                : usesFullNames && database.number() != 0 ? List.of(name, key) : List.of(name));
            }
        }
        connection.holdInvalidations(heldBytes);
        if (!names.isEmpty()) {
            send(names);
        }
    }

    private Database databaseOf(byte[] key) {
        return Database.ofKey(key, connection.database().count());
    }

    private void send(List<byte[]> names) {
        RespConnection receiver = target;
        if (receiver == null) {
            write(connection, names);
            return;
        }
        String user = Clients.property(connection, "login");
        receiver.later(() -> {
            if (receiver.channel().isActive()
                    && Clients.property(receiver, "login").equals(user)) {
                write(receiver, names);
                receiver.flush();
            } else {
                connection.later(this::targetLost);
            }
        });
    }

    /** Runs on the event loop of the receiver. As in Redis, RESP2 has invalidations only for subscribers. */
    private static void write(RespConnection receiver, List<byte[]> names) {
        boolean version3 = receiver.session().version3();
        if (receiver.unsentBytes() >= BEHIND_BYTES_MAX) {
            abort(receiver, "it is more than " + BEHIND_BYTES_MAX + " bytes behind");
        } else if (version3 || receiver.isSubscribed()) {
            names.forEach(name -> receiver.push(KEY_BYTES + name.length, out -> {
                out.push(version3 ? 2 : 3);
                (version3 ? List.of("invalidate") : List.of("message", Tracking.CHANNEL)).forEach(out::bulk);
                if (name.length == 0) {
                    out.nil();
                } else {
                    out.array(1);
                    out.bulk(name);
                }
            }));
        }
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
