package dev.varve.client;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.ReceivedProblem;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import java.io.InputStream;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reports the changes of keys as they are made: each write once, in the order of revisions. If the connection breaks or
 * is silent for too long, or if the server loses its leader, the watch continues at its place on the next server. If no
 * server takes it, the watch logs a warning and keeps trying. For one thread at a time, but any thread may close it or
 * call {@link #isConnected}.
 */
public final class Watch implements AutoCloseable {

    private static final Duration HEARTBEAT_MIN = Duration.ofSeconds(1);
    private static final Duration HEARTBEAT_MAX = Duration.ofSeconds(10);

    /** A server that has sent nothing for so many heartbeats is given up. */
    private static final int HEARTBEATS_MISSED = 3;

    private static final System.Logger logger = System.getLogger(Watch.class.getName());

    private final Transport transport;

    private RequestTarget target;

    private final Duration patience;

    /** Everything up to this revision was reported; null until the first server has said where the watch starts. */
    private volatile @Nullable String revision;

    /** The index of the server that is asked next, or that sends the changes. */
    private int server;

    /** The lines of the server; null while there is no connection. */
    private volatile @Nullable LineReader lines;

    /** The number of servers in a row that no longer had the next changes. */
    private int without;

    /** The number of failures in a row. */
    private int failures;

    /** Whether a server has ever taken this watch. */
    private boolean begun;

    /** The time after which {@link #startSoon} gives up; null at other times. */
    private @Nullable Long startByNanos;

    /** The collections that the last reported write has changed. */
    private List<CollectionInfo> collections = List.of();

    /** Runs after each further connection. */
    private Runnable onConnected = () -> {};

    private volatile boolean closed;

    Watch(Transport transport, byte[] prefix, @Nullable String after) {
        this.transport = transport;
        this.revision = after;
        this.server = transport.preferred();
        Duration third = transport.requestTimeout().dividedBy(HEARTBEATS_MISSED);
        Duration heartbeat = third.compareTo(HEARTBEAT_MIN) < 0
                ? HEARTBEAT_MIN
                : third.compareTo(HEARTBEAT_MAX) > 0 ? HEARTBEAT_MAX : third;
        this.patience = heartbeat.multipliedBy(HEARTBEATS_MISSED);
        this.target = new RequestTarget(Routes.WATCH)
                .with(QueryParameters.PREFIX, prefix.length == 0 ? null : prefix)
                .with(QueryParameters.HEARTBEAT, heartbeat.toMillis() + "ms")
                .with(QueryParameters.TYPES, "true"); // Not the default in 0.6.0.
    }

    /** Follows only one key. The prefix must be empty. */
    Watch ofKey(byte[] key) {
        target = target.with(QueryParameters.KEY, Keys.require(key));
        return this;
    }

    Watch withSizes() {
        target = target.with(QueryParameters.LARGE, "size");
        return this;
    }

    /** Lets {@link #next} run a task after each reconnection. If it finds no server, the watch connects again. */
    void whenReconnected(Runnable task) {
        onConnected = task;
    }

    /** Connects. If the watch starts now, waits until the server has said at which revision that is. */
    Watch start() {
        while (!closed && (lines == null || revision == null)) {
            step();
        }
        return this;
    }

    /** Like {@link #start}, but fails if no server takes the watch within the client's time for retries. */
    Watch startSoon() {
        startByNanos = transport.nanoTime() + TimeUnit.NANOSECONDS.convert(transport.retryFor());
        try {
            return start();
        } finally {
            startByNanos = null;
        }
    }

    /**
     * Waits for the next write and returns it, or null after the watch was closed. While all servers are away, it waits
     * for them.
     *
     * @throws PositionLostException if the changes after {@link #revision} are lost. Read the keys again, and start
     *     another watch from the revision of that read
     * @throws RefusedException if the user may not read the keys any more
     * @throws UnreachableException if the client is closed
     * @throws CallInterruptedException if the thread is interrupted. A later call continues at the same place
     */
    public @Nullable Changes next() {
        while (!closed) {
            WatchLine line = step();
            String at = line == null ? null : line.revision();
            if (line != null
                    && at != null
                    && !(line.changes().isEmpty() && line.collections().isEmpty())) {
                collections = line.collections();
                return new Changes(at, line.changes(), collections);
            }
        }
        return null;
    }

    /** Returns the {@link Changes#collections} of the last write from {@link #next}. */
    public List<CollectionInfo> collections() {
        return collections;
    }

    /** Returns the revision up to which everything was reported. Another watch can continue after it. */
    public String revision() {
        String at = revision;
        return at == null ? "" : at;
    }

    /**
     * Returns whether a server sends the changes, as far as {@link #next} has found out. If not, the watch is closed or
     * is waiting for a server, and there may be writes that it has not reported yet.
     */
    public boolean isConnected() {
        return lines != null && !closed && !transport.isClosed();
    }

    /** Reads a line, or connects to a server if there is no connection. Returns null if there is no line. */
    private @Nullable WatchLine step() {
        transport.requireOpen();
        String text;
        try {
            LineReader from = lines;
            if (from == null) {
                connect();
                return null;
            }
            text = from.next();
            if (text == null) {
                throw new InterruptedAnswerException("The answer to a watch has ended.", null);
            }
        } catch (UnreachableException | OverloadedException | InterruptedAnswerException e) {
            disconnect();
            pauseOrThrow(e);
            return null;
        } catch (PositionLostException e) {
            disconnect();
            askOthersOrThrow(e);
            return null;
        } catch (RefusedException e) {
            if (!begun || !ErrorResponses.isNoRoute(e)) {
                throw e;
            }
            disconnect();
            pauseOrThrow(e);
            return null;
        }
        return take(text);
    }

    private WatchLine take(String text) {
        WatchLine line;
        try {
            line = WatchLine.parse(text);
        } catch (InterruptedAnswerException e) {
            disconnect(); // The next call must not skip the line.
            throw e;
        }
        if (line.end() != null) {
            disconnect();
            end(line.end());
            return line;
        }
        if (line.revision() != null) {
            revision = line.revision();
            without = 0;
        }
        if (failures > transport.servers().size()) {
            logger.log(System.Logger.Level.INFO, "The watch is connected again.");
        }
        failures = 0;
        return line;
    }

    private void connect() {
        Call call =
                Call.get(target.with(QueryParameters.AFTER, revision).text()).withPatience(patience);
        Transport.Answer<InputStream> answer = transport.sendOnce(
                call, BodyHandlers.ofInputStream(), server, transport.servers().size() > 1);
        begun = true;
        server = answer.server();
        lines = new LineReader(answer.body());
        if (closed) {
            disconnect();
        } else {
            onConnected.run();
        }
    }

    /** Closes the connection. The next one is to another server. */
    private void disconnect() {
        LineReader from = lines;
        lines = null;
        server = transport.next(server);
        if (from != null) {
            from.close();
        }
    }

    private void end(String code) {
        if (code.equals(ErrorCode.COMPACTED.code())) {
            askOthersOrThrow(new PositionLostException(
                    ErrorCode.COMPACTED.status(),
                    problem(
                            code,
                            "The log no longer has the next changes, or lacks the value of a large string."
                                    + " watchWithSizes does not need such values.")));
        } else if (code.equals(ErrorCode.NOT_ALLOWED.code())) {
            String why = "The user may no longer read these keys, or the secret has expired.";
            throw new RefusedException(ErrorCode.NOT_ALLOWED.status(), problem(code, why), null);
        }
    }

    private static ReceivedProblem problem(String code, String detail) {
        return new ReceivedProblem(code, "", detail, "", -1);
    }

    private void askOthersOrThrow(PositionLostException lost) {
        without++;
        if (without >= transport.servers().size() || !lost.code().equals(ErrorCode.COMPACTED.code())) {
            throw lost;
        }
    }

    private void pauseOrThrow(VarveException failure) {
        if (closed) {
            return;
        }
        transport.requireOpen();
        int servers = transport.servers().size();
        boolean triedAll = failure instanceof UnreachableException || failures + 1 >= servers;
        boolean late = startByNanos != null && transport.nanoTime() - startByNanos >= 0;
        if (Thread.currentThread().isInterrupted()) {
            throw new CallInterruptedException("The watch", failure);
        } else if (triedAll && (late || !transport.wasReached())) {
            throw failure;
        }
        if (failures == servers) {
            logger.log(
                    System.Logger.Level.WARNING,
                    "No server takes the watch, so it reports no changes until one does. " + failure.getMessage());
        }
        transport.pauseAfter(failure, failures, () -> closed);
        failures++;
    }

    /** Ends the watch. A thread that waits in {@link #next} returns from it. */
    @Override
    public void close() {
        closed = true;
        transport.wake();
        LineReader from = lines;
        if (from != null) {
            from.close();
        }
    }
}
