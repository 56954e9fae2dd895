package dev.varve.cli.bench;

import dev.varve.storage.io.Ticker;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.ChannelOption;
import io.netty.channel.ManualIoEventLoop;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/** Sends requests over many connections from the calling thread, and measures their answers. */
final class LoadGenerator implements BenchConnection.Listener, AutoCloseable {

    /** The limit for connecting, and for each answer. */
    static final Duration TIMEOUT = Duration.ofSeconds(30);

    private static final int RECEIVE_BYTES_MAX = 256 << 10;
    private static final long SWEEP_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    /** The event loop sleeps only for whole milliseconds. Shorter pauses are naps between two polls. */
    private static final long NAP_NANOS_MAX = TimeUnit.MICROSECONDS.toNanos(20);

    private final Ticker ticker;
    private final RequestWriter writer;
    private final long valueBytes;
    private final @Nullable SSLContext tls;
    private final ManualIoEventLoop loop = new ManualIoEventLoop(Thread.currentThread(), NioIoHandler.newFactory());
    private final Bootstrap bootstrap = new Bootstrap()
            .group(loop)
            .channel(NioSocketChannel.class)
            .option(ChannelOption.TCP_NODELAY, true)
            .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, (int) TIMEOUT.toMillis())
            .option(ChannelOption.RECVBUF_ALLOCATOR, new AdaptiveRecvByteBufAllocator(2048, 2048, RECEIVE_BYTES_MAX));
    private final List<BenchConnection> connections = new ArrayList<>();
    private final Deque<BenchConnection> idle = new ArrayDeque<>();

    /** Null between runs. */
    private @Nullable Course current;

    /**
     * One run.
     *
     * @param workload what is asked
     * @param nanos how long; requests on their way at the end are awaited
     * @param operations how many requests; the run ends with whichever comes first
     * @param ratePerSecond how many requests are due a second; 0 for a closed loop
     */
    record Run(Workload workload, long nanos, long operations, double ratePerSecond) {}

    /** The state of a run. */
    private final class Course {
        private final Run run;
        private final Measurement measurement = new Measurement();
        private final long begunAt = ticker.nanos();
        private long sent;

        Course(Run run) {
            this.run = run;
        }

        boolean isOver(long now) {
            return now - begunAt >= run.nanos() || sent >= run.operations();
        }

        /** When request number {@link #sent} is due. */
        long dueAt() {
            return begunAt + (long) (sent * 1e9 / run.ratePerSecond());
        }
    }

    /**
     * Opens the connections.
     *
     * @param addresses servers, which get the connections in turn
     * @param tls the settings for TLS; null for none
     * @param valueBytes what a get must answer, in bytes
     * @throws IOException if one cannot be opened
     */
    LoadGenerator(
            List<InetSocketAddress> addresses,
            @Nullable SSLContext tls,
            int clients,
            RequestWriter writer,
            long valueBytes,
            Ticker ticker)
            throws IOException {
        this.writer = writer;
        this.valueBytes = valueBytes;
        this.ticker = ticker;
        this.tls = tls;
        for (int i = 0; i < clients; i++) {
            connections.add(new BenchConnection(addresses.get(i % addresses.size()), this));
            Future<Void> ready = connect(connections.getLast());
            while (!ready.isDone()) {
                loop.run(SWEEP_NANOS);
            }
            if (!ready.isSuccess()) {
                close();
                throw ready.cause() instanceof IOException e ? e : new IOException(ready.cause());
            }
        }
    }

    private Future<Void> connect(BenchConnection connection) {
        return connection.connect(bootstrap, tls).addListener(ready -> {
            if (ready.isSuccess()) {
                idle.add(connection);
            } else {
                broke(connection, "connection refused");
            }
        });
    }

    /**
     * Runs the load and returns when the last answer is there.
     *
     * @param watch sees the measurement ten times a second
     */
    Measurement run(Run run, Consumer<Measurement> watch) {
        Course course = new Course(run);
        current = course;
        long nextSweep = course.begunAt;
        while (true) {
            long now = ticker.nanos();
            boolean over = course.isOver(now);
            if (over && connections.stream().noneMatch(BenchConnection::isBusy)) {
                break;
            }
            if (now >= nextSweep) {
                sweep(now);
                watch.accept(course.measurement);
                nextSweep = now + SWEEP_NANOS;
            }
            long pause = over ? SWEEP_NANOS : startDue(course, now);
            poll(Math.min(pause, nextSweep - now));
        }
        current = null;
        long tookNanos = ticker.nanos() - course.begunAt;
        course.measurement.took(tookNanos);
        if (run.ratePerSecond() > 0) {
            long due = (long) Math.min((double) run.operations(), run.nanos() / 1e9 * run.ratePerSecond());
            course.measurement.unsent(Math.max(0, due - course.sent));
        }
        return course.measurement;
    }

    /** Sends on idle connections what is due, and returns how long to wait for the next. */
    private long startDue(Course course, long now) {
        while (!idle.isEmpty() && course.sent < course.run.operations()) {
            long at = now;
            if (course.run.ratePerSecond() > 0) {
                at = course.dueAt();
                if (at > now) {
                    return at - now;
                }
            }
            start(course, idle.remove(), at, now);
        }
        return SWEEP_NANOS;
    }

    private void start(Course course, BenchConnection connection, long at, long now) {
        course.sent++;
        connection.send(course.run.workload().next(), writer, at, now);
    }

    /** Handles what the connections have received, and waits for it at most for the given time. */
    private void poll(long pauseNanos) {
        long pauseMillis = TimeUnit.NANOSECONDS.toMillis(pauseNanos);
        if (pauseMillis > 0) {
            loop.run(TimeUnit.MILLISECONDS.toNanos(pauseMillis));
        } else if (loop.runNow() == 0) {
            LockSupport.parkNanos(Math.min(pauseNanos, NAP_NANOS_MAX));
        }
    }

    @Override
    public void answered(BenchConnection connection) {
        Course course = Objects.requireNonNull(current, "a run awaits all its answers");
        long now = ticker.nanos();
        Workload.Request request = connection.request();
        if (connection.status() != 200) {
            course.measurement.failed("status " + connection.status());
        } else if (request.operation() == Operation.GET && connection.bodyBytes() != valueBytes) {
            course.measurement.failed("value of a wrong size");
        } else {
            course.measurement.succeeded(request.operation(), now - connection.startedAt(), connection.bodyBytes());
            course.run.workload().succeeded(request);
        }
        if (!connection.keepAlive()) {
            connection.close();
        } else if (course.run.ratePerSecond() > 0 || course.isOver(now)) {
            idle.add(connection);
        } else {
            start(course, connection, now, now);
        }
    }

    @Override
    public void broke(BenchConnection connection, @Nullable String error) {
        idle.remove(connection);
        if (error != null && current != null) {
            current.measurement.failed(error);
        }
    }

    /** Gives up requests that take too long, and replaces closed connections. */
    private void sweep(long now) {
        for (int i = 0; i < connections.size(); i++) {
            BenchConnection connection = connections.get(i);
            if (connection.isBusy() && now - connection.sentAt() > TIMEOUT.toNanos()) {
                connection.close();
                broke(connection, "no answer within " + TIMEOUT.toSeconds() + " s");
            }
            if (connection.isClosed()) {
                connections.set(i, new BenchConnection(connection.address(), this));
                var _ = connect(connections.get(i));
            }
        }
    }

    @Override
    public void close() {
        current = null;
        connections.forEach(BenchConnection::close);
        Future<?> terminated = loop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
        while (!terminated.isDone()) {
            loop.runNow();
        }
    }
}
