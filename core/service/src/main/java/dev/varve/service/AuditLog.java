package dev.varve.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells who has changed the cluster, and who was refused: one JSON object a line, in the logger {@value #LOGGER}. All
 * refusals of a minute share one line, so that nobody can fill the log. Thread-safe.
 */
public final class AuditLog {

    /** The name of the logger. */
    public static final String LOGGER = "varve.audit";

    private static final Logger logger = LoggerFactory.getLogger(LOGGER);
    private static final int TEXT_CHARACTERS_MAX = 200;
    private static final long REFUSALS_MILLIS = TimeUnit.MINUTES.toMillis(1);

    private final Supplier<String> node;
    private final InstantSource clock;
    private final Listener listener;

    /** The first refusal of the present minute, without the end of its line; null if there is none. */
    @GuardedBy("this")
    private @Nullable String refused;

    @GuardedBy("this")
    private long refusals;

    /** When the line about the refusals is written; the largest number if there are none. */
    private volatile long dueMillis = Long.MAX_VALUE;

    /** Learns of each task that succeeded. Must not block. */
    @FunctionalInterface
    public interface Listener {
        void done(String user, String action, String target);
    }

    /** @param node returns the name of this node */
    public AuditLog(Supplier<String> node, InstantSource clock) {
        this(node, clock, (user, action, target) -> {});
    }

    public AuditLog(Supplier<String> node, InstantSource clock, Listener listener) {
        this.listener = listener;
        this.node = node;
        this.clock = clock;
    }

    /**
     * Notes a change, or another task that needs a right.
     *
     * @param action what was done, such as {@code user-add}
     * @param target to what
     * @param failure why it was not done; null if it was
     */
    public void done(Caller caller, String action, String target, @Nullable ServiceException failure) {
        done(caller.name(), caller.address(), action, target, failure);
    }

    /** Like the other method, for a task that no request has asked for. */
    public void done(
            String user, @Nullable String address, String action, String target, @Nullable ServiceException failure) {
        String outcome = failure == null ? "ok" : label(failure.kind().name());
        logger.info("{}}", begin(user, address, action, target, outcome));
        if (failure == null) {
            listener.done(user, action, target);
        }
    }

    /**
     * Notes that a request was refused.
     *
     * @param user the name of the user; null if the request has no valid secret
     * @param outcome the code of the error
     */
    public void refused(@Nullable String user, String address, String action, String target, String outcome) {
        synchronized (this) {
            refusals++;
            if (refused == null) {
                refused = begin(user, address, action, target, outcome);
                dueMillis = clock.millis() + REFUSALS_MILLIS;
            }
        }
        writeDue();
    }

    /** Writes the line about the refusals of the last minute, if it is due. To be called from time to time. */
    public void writeDue() {
        if (dueMillis != Long.MAX_VALUE && clock.millis() >= dueMillis) {
            close();
        }
    }

    /** Writes the line about the refusals so far. */
    public synchronized void close() {
        if (refused != null) {
            logger.info("{},\"count\":{}}", refused, refusals);
            refused = null;
            refusals = 0;
            dueMillis = Long.MAX_VALUE;
        }
    }

    private String begin(
            @Nullable String user, @Nullable String address, String action, String target, String outcome) {
        Instant now = clock.instant().truncatedTo(ChronoUnit.MILLIS);
        StringBuilder line =
                new StringBuilder(200).append("{\"time\":\"").append(now).append('"');
        add(line, "node", node.get());
        add(line, "user", user);
        add(line, "address", address);
        add(line, "action", action);
        add(line, "target", target);
        add(line, "outcome", outcome);
        return line.toString();
    }

    private static void add(StringBuilder line, String name, @Nullable String text) {
        line.append(",\"").append(name).append("\":");
        if (text == null) {
            line.append("null");
            return;
        }
        line.append('"');
        for (int i = 0; i < text.length() && i < TEXT_CHARACTERS_MAX; i++) {
            char c = text.charAt(i);
            if (c == '"' || c == '\\') {
                line.append('\\').append(c);
            } else if (c >= ' ' && c < 0x7f) {
                line.append(c);
            } else {
                line.append("\\u%04x".formatted((int) c));
            }
        }
        line.append('"');
    }

    private static String label(String name) {
        return name.toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
