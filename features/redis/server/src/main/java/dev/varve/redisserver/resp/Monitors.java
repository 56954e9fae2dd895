package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.http.net.EventLoopContext;
import dev.varve.redis.Arguments;
import dev.varve.redis.ReplyWriter;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * {@code MONITOR}: passes the commands of this node's Redis clients to the connections that listen. A sender formats a
 * command once, queues it for each event loop with listeners, and never waits. Thread-safe.
 */
final class Monitors {

    private static final Logger logger = LoggerFactory.getLogger(Monitors.class);

    /** Beyond this, the lines for a busy event loop are only counted. */
    private static final int QUEUED_BYTES_MAX = 2 << 20;

    /** A listener that has so many unsent bytes is disconnected. */
    private static final long BEHIND_BYTES_MAX = 32 << 20;

    /** Those with listeners. */
    private final List<LoopListeners> loops = new CopyOnWriteArrayList<>();

    /** @param sender the id of the connection */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Line(long sender, byte[] bytes) {}

    static void monitor(RespConnection connection, Request request, Arguments arguments) {
        connection.login().caller().require(Permission.ADMIN);
        connection.reader().whenFirst(() -> {
            connection.server().monitors().add(connection); // Its lines come in a later task, and so after the reply.
            connection.answer(request, ReplyWriter::ok);
        });
    }

    /** Shows a command that has passed the checks of its arity and its login. */
    void show(RespConnection sender, Arguments arguments) {
        if (loops.isEmpty()) {
            return;
        }
        byte[] bytes = MonitorLine.of(sender.server().wallMicros(), Clients.property(sender, "addr"), arguments);
        Line line = new Line(sender.session().id(), bytes);
        loops.forEach(loop -> loop.queue(line));
    }

    // ---- On the event loop of a listener ----

    private void add(RespConnection connection) {
        LoopListeners listeners = of(connection);
        if (listeners == null) {
            listeners = new LoopListeners(connection.loop(), connection.server());
            loops.add(listeners);
        }
        listeners.connections.add(connection);
    }

    void remove(RespConnection connection) {
        LoopListeners listeners = of(connection);
        if (listeners != null && listeners.connections.remove(connection) && listeners.connections.isEmpty()) {
            loops.remove(listeners);
        }
    }

    boolean has(RespConnection connection) {
        LoopListeners listeners = of(connection);
        return listeners != null && listeners.connections.contains(connection);
    }

    private @Nullable LoopListeners of(RespConnection connection) {
        for (LoopListeners listeners : loops) {
            if (listeners.loop.equals(connection.loop())) {
                return listeners;
            }
        }
        return null;
    }

    /** The listeners of one event loop, and the lines that it has yet to write. */
    private final class LoopListeners {
        private final EventLoopContext loop;
        private final RespServer server;

        /** Used only on the loop. */
        private final Set<RespConnection> connections = new LinkedHashSet<>();

        @GuardedBy("this")
        private List<Line> lines = new ArrayList<>();

        @GuardedBy("this")
        private int bytes;

        @GuardedBy("this")
        private long skipped;

        LoopListeners(EventLoopContext loop, RespServer server) {
            this.loop = loop;
            this.server = server;
        }

        synchronized void queue(Line line) {
            if (bytes >= QUEUED_BYTES_MAX) {
                skipped++;
                return;
            }
            lines.add(line);
            bytes += line.bytes.length;
            if (lines.size() == 1) {
                loop.later(this::deliver);
            }
        }

        private synchronized List<Line> take() {
            List<Line> taken = lines;
            if (skipped > 0) { // It has the form of a command, since libraries parse each line.
                byte[][] words = {
                    "(skipped)".getBytes(US_ASCII), Long.toString(skipped).getBytes(US_ASCII)
                };
                taken.add(new Line(0, MonitorLine.of(server.wallMicros(), "0.0.0.0:0", new Arguments(words))));
            }
            lines = new ArrayList<>();
            bytes = 0;
            skipped = 0;
            return taken;
        }

        private void deliver() {
            List<Line> taken = take();
            List.copyOf(connections).forEach(connection -> connection.guard(() -> deliver(connection, taken)));
        }

        private void deliver(RespConnection connection, List<Line> taken) {
            String refusal = refusal(connection);
            if (refusal != null) {
                logger.info(
                        "Closing the connection of a MONITOR from {}: {}",
                        connection.login().client().address(),
                        refusal);
                remove(connection);
                connection.abort();
                return;
            }
            for (Line line : taken) {
                if (line.sender != connection.session().id()) {
                    connection.push(line.bytes.length, out -> out.encoded(line.bytes));
                }
            }
            connection.flush();
        }
    }

    /** Returns why a listener gets no further line, or null. */
    private static @Nullable String refusal(RespConnection connection) {
        try {
            connection.login().caller().require(Permission.ADMIN);
        } catch (ServiceException e) {
            return String.valueOf(e.getMessage());
        }
        long behind = connection.unsentBytes();
        return behind < BEHIND_BYTES_MAX ? null : "it is " + behind + " bytes behind, the limit is " + BEHIND_BYTES_MAX;
    }
}
