package dev.varve.service.waits;

import dev.varve.service.ServiceException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;

/**
 * The memory of blocked commands and subscriptions. They can last for days, so they may take only a part of the budget
 * for requests. Thread-safe.
 */
public final class WaitingMemory {

    private final long bytesMax;
    private final LongPredicate reserve;
    private final LongConsumer release;
    private final AtomicLong heldBytes = new AtomicLong();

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
     * Reserves memory.
     *
     * @throws ServiceException if there is too little
     */
    void hold(long bytes) {
        if (heldBytes.addAndGet(bytes) > bytesMax) {
            long held = heldBytes.addAndGet(-bytes);
            throw new ServiceException(
                    ServiceException.Kind.TOO_LARGE,
                    "blocked commands and subscriptions use " + held + " bytes, this one needs " + bytes
                            + ", and the limit is " + bytesMax
                            + ". Wait for fewer keys or channels, or start the server with a larger --memory");
        } else if (!reserve.test(bytes)) {
            heldBytes.addAndGet(-bytes);
            throw new ServiceException(
                    ServiceException.Kind.OVERLOADED,
                    "the server has too little free memory for the command (--memory). Send it again later");
        }
    }

    void release(long bytes) {
        heldBytes.addAndGet(-bytes);
        release.accept(bytes);
    }

    /** The memory that is reserved now. */
    public long heldBytes() {
        return heldBytes.get();
    }
}
