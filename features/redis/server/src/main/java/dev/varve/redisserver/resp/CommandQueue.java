package dev.varve.redisserver.resp;

import dev.varve.http.net.MemoryShare;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.sequencer.Condition;
import dev.varve.service.SizeLimits;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The commands between {@code MULTI} and {@code EXEC}, and the keys that the client watches. They count against the
 * memory for requests. Used only on the connection's event loop.
 */
final class CommandQueue {

    private static final String PREVIOUS_ERRORS = "because of previous errors.";

    /** So much needs no memory of the budget. */
    private static final long FREE_BYTES = 16 << 10;

    /** The memory for the reply to a command that describes the server. */
    static final long DESCRIPTION_BYTES = 16 << 10;

    /** {@code EXEC} answers the commands that {@linkplain RespCommand#surveysServer survey the server} in one go. */
    private static final int SURVEYS_MAX = 100;

    /** A transaction that has not grown for so long is discarded if requests wait for its memory. */
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** A command that waits for {@code EXEC}. */
    record Queued(RespCommand command, Arguments arguments) {}

    /**
     * What {@code EXEC} has to do.
     *
     * @param watched a condition for each watched key; null if the keys were given up
     */
    record Contents(List<Queued> commands, @Nullable List<Condition> watched) {}

    private final RespConnection connection;
    private final MemoryShare share;

    private List<Queued> queued = new ArrayList<>();

    /** Null if the keys were given up. They count as changed then. */
    private @Nullable Map<byte[], Condition> watched = newWatched();

    private boolean open;

    /** Why the transaction will not be carried out, or null. */
    private @Nullable String broken;

    /** The size of the keys and values, as for a batch. */
    private long sizeBytes;

    private long memoryBytes;

    /** What the large arguments take beyond that; see {@link CommandSize#chargedBytes}. */
    private long extraBytes;

    private long grownNanos;
    private int surveys;
    private boolean selects;

    CommandQueue(RespConnection connection) {
        this.connection = connection;
        this.share = new MemoryShare(connection);
    }

    private static Map<byte[], Condition> newWatched() {
        return new TreeMap<>(Arrays::compareUnsigned);
    }

    boolean isOpen() {
        return open;
    }

    /** Returns what the commands and keys take of the budget. */
    long heldBytes() {
        return share.heldBytes();
    }

    /** Returns the part of {@link #heldBytes} that counts against the limit of a transaction. */
    long memoryBytes() {
        return memoryBytes;
    }

    /** Returns the memory of a transaction that is too small for the budget. */
    long unleasedBytes() {
        return memoryBytes <= FREE_BYTES ? memoryBytes : 0;
    }

    /** Frees what the next command needs, so that the transaction does not wait for its own memory. */
    void leaveRoom(long commandBytes) {
        long leftBytes = connection.loop().network().memory().partBytes() - commandBytes;
        if (open && memoryBytes > Math.max(FREE_BYTES, leftBytes)) {
            giveUp("because it needs more memory than one connection may use. Raise the server's --memory.");
        } else if (share.heldBytes() > leftBytes) {
            share.reduce(Math.max(memoryBytes, leftBytes));
        }
    }

    /** Returns whether the transaction has a {@code SELECT}, so that later commands may use another database. */
    boolean selects() {
        return selects;
    }

    /** The number of queued commands. */
    int size() {
        return queued.size();
    }

    void begin() {
        open = true;
    }

    /** @throws CommandException if the transaction becomes too large. It is not carried out then */
    void add(RespCommand command, Arguments arguments) {
        if (broken == null) {
            if (command.surveysServer() && ++surveys > SURVEYS_MAX) {
                giveUp(PREVIOUS_ERRORS);
                throw new CommandException("ERR the transaction has too many commands that ask about the server, the"
                        + " limit is " + SURVEYS_MAX + ". Send them outside the transaction");
            }
            long bytes = arguments.sizeBytes();
            extraBytes += connection.reader().extraBytes();
            grow(
                    bytes + SizeLimits.CHANGE_BYTES,
                    bytes + (long) arguments.size() * CommandSize.OBJECT_BYTES + replyBytes(command));
            queued.add(new Queued(command, arguments));
            selects |= command.name().equals("select");
        }
    }

    private static long replyBytes(RespCommand command) {
        if (command.name().equals("slowlog")) {
            return SlowLogCommand.REPLY_BYTES_MAX;
        }
        return command.describesServer() ? DESCRIPTION_BYTES : 0;
    }

    /**
     * Records the condition of a key, unless the key is watched already.
     *
     * @throws CommandException if there are too many keys. They count as changed then
     */
    void watch(Condition condition) {
        byte[] key = condition.key();
        Map<byte[], Condition> keys = watched;
        if (keys == null || keys.putIfAbsent(key, condition) != null) {
            return;
        }
        if (keys.size() > SizeLimits.CONDITIONS_MAX) {
            giveUp(PREVIOUS_ERRORS);
            throw new CommandException("ERR too many watched keys, the limit is " + SizeLimits.CONDITIONS_MAX);
        }
        // A condition has the key as a range, with two bounds.
        grow((long) key.length + SizeLimits.CHANGE_BYTES, 2L * (key.length + CommandSize.OBJECT_BYTES));
    }

    private void grow(long moreSize, long moreMemory) {
        sizeBytes += moreSize;
        memoryBytes += moreMemory;
        grownNanos = connection.loop().now();
        if (memoryBytes <= FREE_BYTES) {
            return;
        }
        // The arguments are counted here from now on. A request that waits must not get their memory in between.
        share.takeFrom(connection.reader());
        connection.reader().releaseLease();
        String tooLarge = connection.server().tooLarge("the transaction", true, sizeBytes, memoryBytes);
        long bytes = Math.min(
                memoryBytes + extraBytes, connection.loop().network().memory().partBytes());
        share.reduce(bytes);
        if (tooLarge != null || !share.tryHold(bytes, true)) {
            giveUp(PREVIOUS_ERRORS);
            throw new CommandException(tooLarge != null ? tooLarge : RespServer.noMemory("the transaction"));
        }
    }

    /** Records that a command could not be queued. The transaction is not carried out then. */
    void broken() {
        if (open) {
            giveUp(PREVIOUS_ERRORS);
        }
    }

    /** Called some times a second. */
    void tick(long now) {
        if (share.isWanted() && now - grownNanos > IDLE_NANOS) {
            giveUp(
                    connection.reader().awaitsMemory()
                            ? "because other clients held the memory for its next command (--memory). Send it again."
                            : "because it was idle while other clients waited for its memory (--memory).");
        }
    }

    private void giveUp(String reason) {
        boolean wasOpen = open;
        end();
        open = wasOpen;
        broken = open ? reason : null;
        watched = null;
    }

    /**
     * Ends the transaction, and returns what it has to do. Its memory belongs to the current command from now on.
     *
     * @throws CommandException if the transaction was discarded
     */
    Contents take() {
        Contents contents = new Contents(queued, watched == null ? null : List.copyOf(watched.values()));
        String reason = broken;
        share.giveTo(connection.reader());
        if (memoryBytes <= FREE_BYTES) { // Many small transactions can wait for their pipelines.
            var _ = connection.reader().growLease(connection.reader().leaseBytes() + memoryBytes);
        }
        end();
        if (reason != null) {
            throw new CommandException(CommandException.ABORTED + reason);
        }
        return contents;
    }

    /** Ends the transaction and forgets the watched keys. */
    void end() {
        queued = new ArrayList<>();
        watched = newWatched();
        open = false;
        broken = null;
        surveys = 0;
        selects = false;
        sizeBytes = 0;
        memoryBytes = 0;
        extraBytes = 0;
        share.reduce(0);
    }
}
