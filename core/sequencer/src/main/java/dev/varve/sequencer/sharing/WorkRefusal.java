package dev.varve.sequencer.sharing;

import dev.varve.storage.StoreException;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import org.jspecify.annotations.Nullable;

/** Decides what becomes of a read or a write to which the allocator has refused memory. */
public final class WorkRefusal {

    private WorkRefusal() {}

    /**
     * Returns the failure of the work, or null if it should wait. Only a need within the sure part may wait: two larger
     * ones could each wait for the request of the other.
     *
     * @param requestBytes what the request of this work holds meanwhile
     */
    @SuppressWarnings("exports") // Only modules that may use the allocator call it.
    public static @Nullable StoreException failure(Allocator allocator, long neededBytes, long requestBytes) {
        if (neededBytes <= allocator.sureBytes(Purpose.WORK)) {
            return null;
        } else if (neededBytes + requestBytes > allocator.clientBytes() - Allocator.LARGE_BYTES) {
            return new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the command needs " + (neededBytes + requestBytes) + " bytes of memory at once, and the node has "
                            + allocator.clientBytes() + " for all commands; nothing was written. Start the server with"
                            + " a larger --memory");
        }
        return new StoreException(
                StoreException.Kind.OVERLOADED,
                "the command needs more memory than the node has free; nothing was written. Try again when fewer large"
                        + " commands run, or start the server with a larger --memory");
    }
}
