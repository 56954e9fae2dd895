package dev.varve.service.waits;

import dev.varve.service.ServiceException;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;

/**
 * The memory of blocked commands and subscriptions. They can last for days, so they may take only a part of the budget
 * for requests. A user may take three quarters of what the other users leave. Thread-safe.
 */
public final class WaitingMemory {

    private final long bytesMax;
    private final LongPredicate reserve;
    private final LongConsumer release;

    /** Guarded by this, like the following field. */
    private final Map<String, Long> byUser = new HashMap<>();

    private long heldBytes;

    /**
     * Creates a part of a budget.
     *
     * @param reserve takes bytes from the budget without waiting; returns false if it has too few
     * @param release returns bytes to the budget
     */
    public WaitingMemory(long bytesMax, LongPredicate reserve, LongConsumer release) {
        this.bytesMax = bytesMax;
        this.reserve = reserve;
        this.release = release;
    }

    /**
     * Reserves memory for a user.
     *
     * @throws ServiceException if there is too little
     */
    void hold(String user, long bytes) {
        charge(user, bytes);
        if (!reserve.test(bytes)) {
            count(user, -bytes);
            throw new ServiceException(
                    ServiceException.Kind.OVERLOADED,
                    "the server has too little free memory for the command (--memory). Send it again later");
        }
    }

    private synchronized void charge(String user, long bytes) {
        long own = byUser.getOrDefault(user, 0L);
        long limit = (bytesMax - (heldBytes - own)) / 4 * 3;
        if (bytes > 0 && own + bytes > limit) {
            throw new ServiceException(
                    ServiceException.Kind.TOO_LARGE,
                    "this user's blocked commands and subscriptions use " + own + " bytes, this one needs " + bytes
                            + ", and the limit is " + limit
                            + ". Wait for fewer keys or channels, or start the server with a larger --memory");
        }
        count(user, bytes);
    }

    private synchronized void count(String user, long bytes) {
        heldBytes += bytes;
        byUser.merge(user, bytes, Long::sum);
        byUser.remove(user, 0L);
    }

    void release(String user, long bytes) {
        count(user, -bytes);
        release.accept(bytes);
    }

    /** The memory that is reserved now. */
    public synchronized long heldBytes() {
        return heldBytes;
    }
}
