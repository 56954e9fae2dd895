package dev.varve.redisserver.resp;

import dev.varve.http.net.GrowthPermit;
import dev.varve.http.net.MemoryShare;
import dev.varve.http.net.RequestMemory;
import io.netty.buffer.ByteBuf;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The commands and replies that pile up while a client does not read. Some clients send a whole pipeline before they
 * read a reply, so the server has to go on reading, or both would wait for ever.
 *
 * <p>It can keep the commands, or run them and keep their replies. Either can be far larger than the other. So commands
 * run only while they take more memory than the replies. Used only on the connection's event loop.
 */
final class Backlog {

    /** Every connection may have so many unsent bytes; its socket counts as writable up to there. */
    private static final long FREE_BYTES = 128 << 10;

    /** Room for one more read from the socket, or one more small reply. */
    private static final long STEP_BYTES = 64 << 10;

    /** A smaller backlog waits for memory, since the client is not the cause if there is none. */
    private static final long GIVEN_UP_BYTES_MIN = 1 << 20;

    /** A client that reads nothing for so long is waiting until it can send. */
    static final long STUCK_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final RespConnection connection;
    private final MemoryShare share;
    private final Deque<ByteBuf> input = new ArrayDeque<>(0);

    /** The memory of {@link #input}. */
    private long inputBytes;

    /** The memory of decoded commands that wait until the client reads. */
    private long parkedBytes;

    /** The memory for the replies to the pipeline in flight. */
    private long expectedBytes;

    /** What these replies may need beyond that. */
    private long missingBytes;

    Backlog(RespConnection connection) {
        this.connection = connection;
        this.share = new MemoryShare(connection);
    }

    // ---- Commands ----

    boolean hasInput() {
        return !input.isEmpty();
    }

    /** Returns whether the input takes memory of the budget. */
    boolean holdsInput() {
        return inputBytes > FREE_BYTES;
    }

    /** Returns the memory of the input and the parked commands that the budget does not cover. */
    long unleasedBytes() {
        return Math.max(0, inputBytes + parkedBytes - share.heldBytes());
    }

    void add(ByteBuf bytes) {
        input.add(bytes);
        inputBytes += bytes.capacity();
    }

    /** Returns the oldest input, which the caller must release; null if there is none. */
    @Nullable
    ByteBuf poll() {
        ByteBuf bytes = input.poll();
        inputBytes -= bytes == null ? 0 : bytes.capacity();
        return bytes;
    }

    void dropInput() {
        input.forEach(ByteBuf::release);
        input.clear();
        inputBytes = 0;
    }

    /** Returns whether requests wait for the memory that the input takes. */
    boolean isInTheWay() {
        return holdsInput() && share.isWanted();
    }

    /**
     * Returns whether the socket should be read although no command can begin. Only reading shows that a blocked client
     * has left.
     */
    boolean takesInput() {
        return (!connection.channel().isWritable() || connection.blocked() != null)
                && share.tryHold(neededBytes() + STEP_BYTES, false);
    }

    /** Returns whether a command should run although the client does not read. */
    boolean takesReplies() {
        return inputBytes > connection.unsentBytes() && share.tryHold(neededBytes() + STEP_BYTES, false);
    }

    /** Returns whether the backlog cannot grow or is in the way, while its client waits to send more. */
    boolean isStuck(long now) {
        return hasInput()
                && share.heldBytes() >= GIVEN_UP_BYTES_MIN
                && connection.stalledNanos(now) > STUCK_NANOS
                && (share.isWanted() || !takesInput());
    }

    // ---- Replies ----

    /** Keeps the memory of the current command until its reply is sent. */
    void keepLease() {
        share.takeFrom(connection.reader());
    }

    /**
     * Reserves memory for the replies to a pipeline, in place of an earlier amount, and then runs a task. If only a
     * part can ever be free, it waits for that part. {@link #chargeRest} then counts the rest.
     *
     * @param commandBytes what the connection's commands hold
     * @param then gets the reserved amount
     */
    void expect(long bytes, long commandBytes, LongConsumer then) {
        expectedBytes = 0;
        trim(); // A request that holds memory must not wait for more.
        RequestMemory memory = connection.loop().network().memory();
        long heldBytes = commandBytes + share.heldBytes();
        long granted = memory.grantBeside(heldBytes == 0 ? 0 : memory.sharedBytes() + unshared(heldBytes), bytes);
        share.add(granted, () -> {
            expectedBytes = granted;
            missingBytes = bytes - granted;
            then.accept(granted);
        });
    }

    /** Counts all of the expected replies, which now exist. Must be called before their commands free memory. */
    void chargeRest() {
        if (missingBytes > 0) {
            share.charge(missingBytes);
            missingBytes = 0;
        }
    }

    boolean awaitsMemory() {
        return share.isWaiting();
    }

    /**
     * Lets {@link #expect} pass the queue for memory. Returns false if the wait could deadlock.
     *
     * @param commandBytes what the connection's commands hold
     */
    boolean hurry(long commandBytes) {
        return share.hurry(unshared(commandBytes + share.heldBytes()));
    }

    /** Returns the part of the connection's memory for which it gets no shared permit. */
    private long unshared(long heldBytes) {
        GrowthPermit permit = connection.reader().permit();
        return permit.tryShare(heldBytes) ? 0 : permit.unsharedBytes(heldBytes);
    }

    /** The expected replies are about to be written, or will not come. */
    void arrived() {
        expectedBytes = 0;
        missingBytes = 0;
        share.cancel();
    }

    /** Counts the commands that wait until the client reads, in place of earlier ones. False if there is no memory. */
    boolean park(long bytes) {
        boolean fits = bytes <= parkedBytes || share.tryHold(neededBytes() + bytes - parkedBytes, false);
        parkedBytes = fits ? bytes : parkedBytes;
        return fits;
    }

    /** Frees the memory of what has been run or sent. */
    void trim() {
        if (share.heldBytes() > 0) {
            share.reduce(neededBytes() + (hasInput() ? STEP_BYTES : 0));
        }
    }

    /** Frees everything, because the connection is closed. */
    void close() {
        dropInput();
        arrived();
        parkedBytes = 0;
        share.reduce(0);
    }

    private long neededBytes() {
        return expectedBytes + Math.max(0, inputBytes + parkedBytes + connection.unsentBytes() - FREE_BYTES);
    }
}
