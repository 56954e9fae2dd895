package dev.varve.http.net;

import com.sun.management.UnixOperatingSystemMXBean;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.lang.management.ManagementFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reserves file descriptors for the store's files. When connections have used up the others, new connections are
 * refused. While connections are being refused, further ones wait in the backlog of the port. When the store grows into
 * the reserve, connections are closed until the reserve is whole again.
 *
 * <p>Counting takes about one microsecond for each descriptor. So the guard subtracts one for each connection and file,
 * and counts again only when few seem to be left.
 *
 * <p>The first handler of all listening channels. Thread-safe.
 */
@ChannelHandler.Sharable
final class DescriptorGuard extends ChannelInboundHandlerAdapter {

    /** The number of connections that are always accepted, so that an operator can still connect. */
    static final int CONNECTIONS_MIN = 8;

    /** Descriptors for files that the store opens before they are counted again, such as those of a merge. */
    private static final int RESERVE_MAX = 64;

    /** More descriptors than the process opens besides those of clients and the store, such as for other nodes. */
    private static final long PLENTY = 1 << 10;

    private static final long RECOUNT_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long RECOUNT_NANOS_SCARCE = TimeUnit.MILLISECONDS.toNanos(20);
    private static final long WARNING_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final long PAUSE_MILLIS = 100;

    private static final Logger logger = LoggerFactory.getLogger(DescriptorGuard.class);

    private final long limit;
    private final LongSupplier descriptors;
    private final IntSupplier connections;
    private final IntConsumer shed;
    private final Object shedding = new Object();
    private final LongSupplier ticker;
    private final long reserve;

    /** How many more connections may be accepted until the next count. Negative if too many. Guarded by this. */
    private long room;

    private long countedNanos;
    private long warnedNanos;
    private volatile boolean scarce;

    /**
     * Creates a guard for a process.
     *
     * @param limit the maximum number of open descriptors of the process
     * @param descriptors returns the number of open descriptors
     * @param connections returns the number of open connections
     * @param shed closes so many connections
     */
    DescriptorGuard(
            long limit, LongSupplier descriptors, IntSupplier connections, IntConsumer shed, LongSupplier ticker) {
        this.shed = shed;
        this.limit = limit;
        this.descriptors = descriptors;
        this.connections = connections;
        this.ticker = ticker;
        this.reserve = Math.min(RESERVE_MAX, limit / 4);
        this.warnedNanos = ticker.getAsLong() - WARNING_NANOS - 1;
        count(ticker.getAsLong());
    }

    /** Creates the guard for this process. */
    static DescriptorGuard ofProcess(IntSupplier connections, IntConsumer shed, LongSupplier ticker) {
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system) {
            long limit = system.getMaxFileDescriptorCount();
            if (limit > 0) { // Negative if there is none.
                return new DescriptorGuard(limit, system::getOpenFileDescriptorCount, connections, shed, ticker);
            }
        }
        return new DescriptorGuard(Long.MAX_VALUE, () -> 0, connections, shed, ticker);
    }

    /** Returns whether only the descriptors reserved for the store are left. */
    boolean scarce() {
        return scarce && connections.getAsInt() > CONNECTIONS_MIN;
    }

    /** The maximum number of open descriptors of the process. */
    long limit() {
        return limit;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object accepted) {
        if (takeForConnection() && context.channel().config().isAutoRead()) {
            context.channel().config().setAutoRead(false);
            resumeLater(context);
        }
        context.fireChannelRead(accepted);
    }

    /** Returns whether the port has to pause. */
    private synchronized boolean takeForConnection() {
        room--;
        long now = ticker.getAsLong();
        if (room < PLENTY && now - countedNanos > (room < 4 * reserve ? RECOUNT_NANOS_SCARCE : RECOUNT_NANOS)) {
            count(now);
        }
        if (room < 0 && now - warnedNanos > WARNING_NANOS) {
            warnedNanos = now;
            logger.warn(
                    "Refusing new connections: the process may have {} open files (ulimit -n), and the rest are"
                            + " reserved for the store",
                    limit);
        }
        scarce = room < 0;
        return excess() > 0;
    }

    private void resumeLater(ChannelHandlerContext context) {
        Runnable resume = () -> {
            if (countExcess() > 0) {
                resumeLater(context);
            } else {
                context.channel().config().setAutoRead(true);
            }
        };
        var _ = context.executor().schedule(resume, PAUSE_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Called before the store opens a file. Returns when there is a descriptor, if connections can give one up. */
    void makeRoomForFile() {
        if (!takeForFile()) {
            return;
        }
        // Another thread may be closing connections already. Closing more would be needless.
        synchronized (shedding) {
            int excess = countExcess();
            if (excess > 0) {
                logger.warn(
                        "Closing {} connections: the process may have {} open files (ulimit -n), and the store needs"
                                + " more of them",
                        excess,
                        limit);
                shed.accept(excess);
                var _ = countExcess();
            }
        }
    }

    /** Returns whether connections may have to be closed. */
    private synchronized boolean takeForFile() {
        room--;
        if (room < PLENTY && ticker.getAsLong() - countedNanos > RECOUNT_NANOS) {
            count(ticker.getAsLong());
        }
        return excess() > 0;
    }

    private synchronized int countExcess() {
        count(ticker.getAsLong());
        return excess();
    }

    /** The number of connections in the reserve; 0 while they take at most a quarter of it, as refused ones may. */
    private int excess() {
        return room < -reserve / 4 ? Math.clamp(connections.getAsInt() - CONNECTIONS_MIN, 0, (int) -room) : 0;
    }

    private void count(long now) {
        countedNanos = now;
        try {
            room = limit - reserve - descriptors.getAsLong();
        } catch (InternalError e) { // Counting needs a descriptor, and none is left.
            room = -reserve;
        }
    }
}
