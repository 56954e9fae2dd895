package dev.varve.http.net;

import dev.varve.sequencer.sharing.Tenant;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether one socket is read, and charges the input that has no lease yet to a {@link SocketMemory}. That is
 * little, but thousands of connections can each have some. While that memory is full:
 *
 * <ul>
 *   <li>A connection reads only the rest of the request that it has begun.
 *   <li>Of its next request it reads a <em>probe</em>. A request that is shorter than that is served as usual.
 *   <li>Otherwise it queues in its {@link EventLoopContext}, and the rest of the request stays in its socket.
 *   <li>It is closed if it holds memory while its client is silent, or for longer than a request may take.
 * </ul>
 *
 * <p>It is a handler before TLS. Belongs to the connection's event loop.
 */
final class InputMeter extends ChannelDuplexHandler implements SocketMemory.Client {

    private static final int PROBE_BYTES = 512;

    /** The largest read while the memory is full. */
    private static final int SHORT_READ_BYTES = 4 << 10;

    /** Charges are rounded up to this, so that they seldom change. */
    private static final int STEP_BYTES = 1 << 10;

    /** Beyond {@link SocketMemory#GRACE_NANOS}. A busy client may pause in the middle of a request. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Connection connection;
    private final SocketMemory memory;
    private @Nullable ChannelHandlerContext context;

    private long chargedBytes;

    /** Whether the protocol wants more input. */
    private boolean wanted = true;

    /** Whether the current read is a probe. */
    private boolean probes;

    /** The probe of a connection that is in the queue; otherwise null. */
    private @Nullable ByteBuf probe;

    /** Whether it has queued among those that are within a request. */
    private boolean isWithin;

    /** Whether the begun request may go on although the memory is overdrawn. */
    private boolean finishes;

    /** The round of the loop in which reading from the socket was last stopped or resumed. */
    private long resumedRound = -1;

    /** When the connection last held nothing, or the memory had room. */
    private long harmlessNanos;

    private boolean isSlow;
    private volatile long promptNanos;
    private volatile boolean evicted;

    InputMeter(Connection connection, SocketMemory memory) {
        this.connection = connection;
        this.memory = memory;
    }

    /** Netty reads a socket before it asks any handler. Only the size of the buffer can limit that read. */
    @Override
    @SuppressWarnings("deprecation") // Netty's own signatures still have the type.
    public void handlerAdded(ChannelHandlerContext added) {
        context = added;
        ChannelConfig config = added.channel().config();
        RecvByteBufAllocator usual = config.getRecvByteBufAllocator();
        config.setRecvByteBufAllocator(() -> new RecvByteBufAllocator.DelegatingHandle(usual.newHandle()) {
            @Override
            public ByteBuf allocate(ByteBufAllocator buffers) {
                boolean isFull = memory.isFull() || connection.loop().hasPausedInput();
                probes = isFull && !mayGoOn();
                return isFull ? buffers.ioBuffer(probes ? PROBE_BYTES : shortReadBytes()) : super.allocate(buffers);
            }
        });
    }

    private boolean mayGoOn() {
        boolean fillsLease = connection.intake().state() == Intake.State.BODY && isPlain();
        Tenant tenant = connection.tenant();
        return hasBegun()
                ? fillsLease || finishes || !memory.isOverdrawn()
                : tenant.connection() == 0 && memory.hasRoom(tenant);
    }

    private boolean isPlain() {
        return !connection.encrypted() && connection.tlsBytes() == 0;
    }

    private int shortReadBytes() {
        return hasBegun() && isPlain()
                ? Math.clamp(connection.intake().missingBytes(), 1, SHORT_READ_BYTES)
                : SHORT_READ_BYTES;
    }

    /** Returns whether only more input lets the connection free its memory. */
    private boolean hasBegun() {
        return switch (connection.intake().state()) {
            case BODY, LINGER -> true;
            case HEAD -> chargedBytes > 0 && connection.canBegin();
            case MEMORY, TURN, WORK, CLOSED -> false;
        };
    }

    @Override
    public void channelRead(ChannelHandlerContext reading, Object message) {
        ByteBuf bytes = (ByteBuf) message;
        if (probe != null) {
            probe = ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(reading.alloc(), probe, bytes);
        } else if (probes && (bytes.readableBytes() >= PROBE_BYTES || connection.mayBeginTls())) {
            probe = bytes;
            isWithin = hasBegun();
            connection.loop().awaitInput(this, isWithin);
            apply();
        } else {
            reading.fireChannelRead(bytes);
            measure();
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext reading) {
        reading.fireChannelReadComplete();
        connection.loop().resumeInput(0);
    }

    /**
     * Ends the wait in the loop's queue.
     *
     * @param mayFinish whether the rest of the request is read however full the memory is
     */
    void takeTurn(boolean mayFinish) {
        ByteBuf bytes = probe;
        probe = null;
        if (bytes != null) {
            finishes = mayFinish;
            Objects.requireNonNull(context).fireChannelRead(bytes).fireChannelReadComplete();
            setWanted(wanted);
        }
    }

    /** See {@link Connection#setReading}. */
    void setWanted(boolean isWanted) {
        wanted = isWanted;
        measure();
        if (probe != null && !isWithin && hasBegun()) {
            isWithin = true;
            connection.loop().awaitInput(this, true);
        }
        apply();
    }

    private void apply() {
        ChannelConfig config = connection.channel().config();
        boolean reads = wanted && probe == null;
        if (config.isAutoRead() != reads) {
            config.setAutoRead(reads);
            resumedRound = connection.loop().round();
        }
    }

    boolean isPaused() {
        return probe != null;
    }

    /** Returns whether reading was stopped when the loop last looked. */
    boolean hasSkipped() {
        return !connection.channel().config().isAutoRead()
                || resumedRound == connection.loop().round();
    }

    /** TLS asks for more whenever a read has brought it nothing. */
    @Override
    public void read(ChannelHandlerContext reading) {
        if (probe == null) {
            reading.read();
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext removed) {
        if (probe != null) {
            probe.release();
            probe = null;
        }
    }

    /** Charges what the connection holds now. */
    void measure() {
        long held = evicted || !connection.channel().isActive()
                ? 0
                : connection.intake().unleasedBytes() + connection.tlsBytes();
        finishes &= held > 0 || connection.intake().state() == Intake.State.BODY;
        if (held == 0 && chargedBytes == 0) {
            return;
        }
        long now = connection.loop().now();
        long silentNanos = now - connection.timeouts().lastActiveNanos();
        harmlessNanos = chargedBytes > 0 && memory.isFull() ? harmlessNanos : now;
        boolean wasSlow = isSlow;
        isSlow = silentNanos > (waitsForServer() ? connection.requestNanos() : PATIENCE_NANOS)
                || now - harmlessNanos > connection.requestNanos();
        if (!isSlow || !wasSlow) { // Another loop must not blame the client while this loop is late.
            promptNanos = isSlow ? now : now + connection.requestNanos();
        }
        long bytes = Math.ceilDiv(held, STEP_BYTES) * STEP_BYTES;
        if (bytes != chargedBytes) {
            chargedBytes = bytes;
            memory.set(this, connection.tenant(), bytes, now);
        }
    }

    private boolean waitsForServer() {
        Intake.State state = connection.intake().state();
        boolean works = !connection.allAnswered() || (state != Intake.State.HEAD && state != Intake.State.BODY);
        return (probe != null || works) && connection.channel().isWritable() && !connection.waitsByChoice();
    }

    @Override
    public long promptNanos() {
        return promptNanos;
    }

    @Override
    public long messageBytes() {
        return 0;
    }

    @Override
    public void evict() {
        evicted = true;
        connection.loop().evict(connection);
    }
}
