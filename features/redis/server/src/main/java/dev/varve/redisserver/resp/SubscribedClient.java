package dev.varve.redisserver.resp;

import dev.varve.redisserver.waits.Channels;
import dev.varve.redisserver.waits.Message;
import dev.varve.redisserver.waits.Subscriber;
import dev.varve.redisserver.waits.SubscriptionKind;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.Caller;
import dev.varve.service.ServiceException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The subscriptions of a connection, and its messages that are not sent yet. Used only on its event loop. */
final class SubscribedClient implements Subscriber {

    private static final Logger logger = LoggerFactory.getLogger(SubscribedClient.class);

    /** A client that has so many unsent bytes when a message arrives is disconnected. */
    private static final long BEHIND_BYTES_MAX = 32 << 20;

    private static final int PUSH_BYTES = 64;

    /** @param chargedBytes the result of {@link Message#retain} */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Push(int bytes, byte @Nullable [] pattern, Message message, long chargedBytes) {}

    private final RespConnection connection;
    private final Channels.Subscriptions subscriptions;
    private final Map<SubscriptionKind, Integer> counts = new EnumMap<>(SubscriptionKind.class);

    /** Messages that wait for the reply to a write. A client that publishes to itself gets that reply first. */
    private final List<Push> held = new ArrayList<>();

    private long heldBytes;
    private int repliesSinceHeld;

    /** The user whose rights were last compared with the subscriptions. */
    private @Nullable Caller checked;

    /** The tenant of the connection, for other threads. */
    private volatile Tenant tenant;

    private boolean closed;

    SubscribedClient(RespConnection connection) {
        this.connection = connection;
        this.subscriptions = connection.server().redis().waits().channels().open(this);
        this.tenant = connection.tenant();
    }

    /** The number of subscriptions of a kind. */
    int count(SubscriptionKind kind) {
        return counts.getOrDefault(kind, 0);
    }

    boolean hasSubscriptions() {
        return !counts.isEmpty();
    }

    // ---- Commands ----

    /** Subscribes, when all earlier commands are answered. */
    void subscribe(Request request, SubscriptionKind kind, List<byte[]> names) {
        Caller caller = connection.login().caller();
        names.forEach(name -> Channels.requireRight(caller, kind, name));
        Confirmations then = new Confirmations(request, kind, caller);
        tenant = caller.tenant();
        connection
                .reader()
                .whenFirst(() -> subscriptions.add(
                        caller.name(), caller.tenant(), kind, names, connection.requestNanos(), then));
    }

    /** Unsubscribes, when all earlier commands are answered. */
    void unsubscribe(Request request, SubscriptionKind kind, List<byte[]> names) {
        connection.reader().whenFirst(() -> subscriptions.remove(kind, names, new Confirmations(request, kind, null)));
    }

    /** Sends the replies to one command. They are pushes, so {@code CLIENT REPLY OFF} does not suppress them. */
    private final class Confirmations implements Channels.Confirmations {
        private final Request request;
        private final SubscriptionKind kind;

        /** The user whose rights were checked for new subscriptions; null if subscriptions end. */
        private final @Nullable Caller caller;

        Confirmations(Request request, SubscriptionKind kind, @Nullable Caller caller) {
            this.request = request;
            this.kind = kind;
            this.caller = caller;
        }

        @Override
        public void confirmed(byte @Nullable [] name, int count) {
            counts.compute(kind, (same, before) -> count == 0 ? null : count);
            int shown = kind == SubscriptionKind.SHARD_CHANNEL
                    ? count
                    : count(SubscriptionKind.CHANNEL) + count(SubscriptionKind.PATTERN);
            step(() -> {
                sendHeld();
                connection.push(PUSH_BYTES + (name == null ? 0 : name.length), out -> {
                    out.push(3);
                    out.bulk(request.command());
                    out.bulkOrNil(name);
                    out.integer(shown);
                });
            });
        }

        @Override
        public void done() {
            if (caller != null && !caller.equals(checked)) {
                checked = null; // The rights may have changed since the command was checked.
            }
            step(() -> connection.send(request, 0, out -> {}));
        }

        @Override
        public void failed(ServiceException failure) {
            step(() -> connection.fail(request, failure));
        }
    }

    // ---- Messages ----

    @Override
    public Executor thread() {
        return connection.loop().eventLoop();
    }

    @Override
    public boolean hasRoom() {
        return connection.loop().network().hasRoomForOutput(tenant);
    }

    @Override
    public void receive(byte @Nullable [] pattern, Message message) {
        step(() -> {
            Caller caller = caller();
            if (caller == null || !message.isFor(caller)) {
                return;
            }
            int bytes = PUSH_BYTES
                    + (pattern == null ? 0 : pattern.length)
                    + message.channel().length
                    + message.payload().length;
            if (keepsUp()) {
                held.add(new Push(bytes, pattern, message, message.retain()));
                setHeldBytes(heldBytes + bytes);
                if (connection.allAnswered()) {
                    sendHeld();
                }
            }
        });
    }

    /** A large payload is not copied, so its memory stays charged until the socket has taken it. */
    private void write(RespWriter out, Push push) {
        byte[] pattern = push.pattern;
        Message message = push.message;
        out.push(pattern == null ? 3 : 4);
        out.bulk(pattern != null ? "pmessage" : message.isSharded() ? "smessage" : "message");
        if (pattern != null) {
            out.bulk(pattern);
        }
        out.bulk(message.channel());
        if (push.chargedBytes == 0) {
            out.bulk(message.payload());
            return;
        }
        var _ = message.retain();
        connection.countMessages(push.chargedBytes);
        out.bulk(message.payload(), () -> {
            connection.countMessages(-push.chargedBytes);
            message.release();
        });
    }

    /** Disconnects the client and returns false if it is too far behind. */
    private boolean keepsUp() {
        long behind = connection.unsentBytes() + heldBytes;
        if (behind >= BEHIND_BYTES_MAX) {
            disconnect("it is " + behind + " bytes behind, the limit is " + BEHIND_BYTES_MAX);
        }
        return !closed;
    }

    /** Called after each reply. Sends the held messages once the commands that may have published them are done. */
    void replied() {
        if (hasSubscriptions() && !tenant.equals(connection.tenant())) {
            var _ = caller(); // The client has logged in as another user, whose messages it must get from now on.
        }
        if (!held.isEmpty() && (connection.allAnswered() || ++repliesSinceHeld >= connection.unansweredMax())) {
            sendHeld();
        }
    }

    private void sendHeld() {
        repliesSinceHeld = 0;
        for (int i = 0; i < held.size(); i++) {
            Push push = held.get(i);
            connection.push(push.bytes, out -> write(out, push));
        }
        dropHeld();
    }

    private void dropHeld() {
        for (int i = 0; i < held.size(); i++) {
            held.get(i).message.release();
        }
        held.clear();
        setHeldBytes(0);
    }

    private void setHeldBytes(long bytes) {
        heldBytes = bytes;
        connection.holdMessages(bytes);
    }

    @Override
    public void flush() {
        step(connection::flush);
    }

    /** Returns the user with the present rights. Disconnects the client and returns null if the user is gone. */
    private @Nullable Caller caller() {
        try {
            Caller caller = connection.login().caller();
            if (!caller.equals(checked)) {
                checked = caller;
                tenant = caller.tenant();
                subscriptions.check(caller);
            }
            return caller;
        } catch (ServiceException e) {
            disconnect(String.valueOf(e.getMessage()));
            return null;
        }
    }

    /** Called some times a second. */
    void tick(long now) {
        if (hasSubscriptions()) {
            var _ = caller();
        }
    }

    // ---- The end ----

    @Override
    public void disconnect(String reason) {
        if (!closed) {
            logger.info(
                    "Closing the connection of a subscriber from {}: {}",
                    connection.login().client().address(),
                    reason);
            close();
            connection.abort();
        }
    }

    /** Ends all subscriptions. No further message is sent. */
    void close() {
        closed = true;
        counts.clear();
        dropHeld();
        subscriptions.close();
    }

    /** Runs a call of the service, unless the subscriptions are closed. A failure closes only this connection. */
    private void step(Runnable call) {
        if (!closed) {
            connection.guard(call);
        }
    }
}
