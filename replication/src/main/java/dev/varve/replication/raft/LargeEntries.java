package dev.varve.replication.raft;

import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.storage.LogManager;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Limits the large entries that all leaders of a node send at once. JRaft copies an entry for each follower, and keeps
 * at least two messages in flight to each. With large values that would overflow the heap.
 *
 * <p>So JRaft's replicators get a view of the log that withholds such an entry for a while. They take that for the end
 * of the log, and ask again. Heartbeats go on meanwhile. Thread-safe.
 */
final class LargeEntries {

    /** The pause before a replicator asks again. */
    static final long RETRY_MILLIS = 10;

    /** Only messages above this part of the heap are counted. */
    static final int HEAP_DIVISOR = 32;

    /** The heap is sized for many entries of a default batch. */
    static final int ORDINARY_BYTES_MAX = 9 << 20;

    /** An entry that was handed out is expected as a message for this long. JRaft may drop it instead. */
    private static final long COPY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final long largeBytes;
    private final long bytesMax;
    private final LongSupplier otherBytes;
    private final LongSupplier nanos;

    /** Held while an entry is read from the disk, since only that tells its size. Fair, since reads come in series. */
    private final ReentrantLock reading = new ReentrantLock(true);

    private volatile boolean isReceiving;

    @GuardedBy("this")
    private long sentBytes;

    @GuardedBy("this")
    private final Map<Object, Long> sentBy = new HashMap<>();

    @GuardedBy("this")
    private long copyingUntilNanos;

    /** @param otherBytes see {@link EntryMemory#otherUnappliedBytes}. It must not block */
    LargeEntries(long heapBytes, LongSupplier otherBytes, LongSupplier nanos) {
        this.otherBytes = otherBytes;
        this.largeBytes = Math.max(ORDINARY_BYTES_MAX, heapBytes / HEAP_DIVISOR);
        this.bytesMax = heapBytes / 6; // Above one value of the default limit, so that two followers get it at once.
        this.nanos = nanos;
        this.copyingUntilNanos = nanos.getAsLong();
    }

    /** Adds a replica. */
    synchronized void join(Object replica) {
        sentBy.put(replica, 0L);
    }

    /** Forgets the messages of a replica, since a closed transport may not report their end. */
    synchronized void leave(Object replica) {
        sentBytes -= Objects.requireNonNullElse(sentBy.remove(replica), 0L);
    }

    /** Counts a message that a replica sends. The size is negative when its call has ended. */
    synchronized void count(Object replica, long bytes) {
        if (Math.abs(bytes) > largeBytes && sentBy.containsKey(replica)) {
            sentBy.merge(replica, bytes, Long::sum);
            sentBytes += bytes;
            copyingUntilNanos = bytes > 0 ? nanos.getAsLong() : copyingUntilNanos;
        }
    }

    /** Returns an entry if it may be sent now. */
    @Nullable
    LogEntry admit(@Nullable LogEntry entry) {
        if (entry instanceof LazyEntry) {
            reading.lock();
            try {
                return (isIdle() && passes(entry)) ? entry : null;
            } finally {
                reading.unlock();
            }
        }
        return (entry != null && passes(entry)) ? entry : null;
    }

    private boolean passes(LogEntry entry) {
        return entry.getData() == null || entry.getData().remaining() <= largeBytes || tryCopy(false);
    }

    /** Waits for a short read, but not for a long one: the caller may hold locks of JRaft. */
    private boolean tryCopy(boolean receives) {
        try {
            if (!reading.tryLock(RETRY_MILLIS, TimeUnit.MILLISECONDS)) {
                return false;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
        try {
            return tryReserve(receives);
        } finally {
            reading.unlock();
        }
    }

    private synchronized boolean tryReserve(boolean receives) {
        if (!hasRoom()) {
            return false;
        } else if (receives) {
            isReceiving = true;
        } else {
            copyingUntilNanos = nanos.getAsLong() + COPY_NANOS;
        }
        return true;
    }

    /**
     * Lets a follower copy the entries of a message, unless the node is sending or copying others.
     *
     * @return the result of one of the two tasks
     */
    <T extends @Nullable Object> T receive(int bytes, Supplier<T> copy, Supplier<T> refusal) {
        if (bytes <= largeBytes) {
            return copy.get();
        } else if (!tryCopy(true)) {
            return refusal.get();
        }
        try {
            return copy.get();
        } finally {
            isReceiving = false;
        }
    }

    /** A read from the disk makes two more copies, so it waits for all large messages. */
    private synchronized boolean isIdle() {
        return sentBytes == 0 && hasRoom();
    }

    /** One message may always travel, since the entries in memory may wait for it. */
    private synchronized boolean hasRoom() {
        boolean fits = sentBytes == 0 || (sentBytes <= bytesMax && otherBytes.getAsLong() <= largeBytes);
        return fits && !isReceiving && nanos.getAsLong() - copyingUntilNanos >= 0;
    }

    /**
     * Returns the view of a log for its replicators.
     *
     * @param later runs a task after {@link #RETRY_MILLIS}, on a thread that may block
     */
    LogManager viewOf(LogManager log, Executor later) {
        InvocationHandler view = (_, method, arguments) -> {
            if (method.getName().equals("getEntry")) {
                return admit(log.getEntry((long) arguments[0]));
            } else if (method.getName().equals("wait") && !isIdle() && (long) arguments[0] < log.getLastLogIndex()) {
                // The log has further entries, so it would call back at once, again and again.
                LogManager.NewLogCallback callback = (LogManager.NewLogCallback) arguments[1];
                arguments[1] = (LogManager.NewLogCallback) (argument, error) -> {
                    later.execute(() -> callback.onNewLog(argument, error));
                    return true;
                };
            }
            try {
                return method.invoke(log, arguments);
            } catch (InvocationTargetException e) {
                throw e.getTargetException();
            }
        };
        return (LogManager)
                Proxy.newProxyInstance(LogManager.class.getClassLoader(), new Class<?>[] {LogManager.class}, view);
    }
}
