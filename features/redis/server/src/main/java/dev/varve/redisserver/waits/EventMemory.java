package dev.varve.redisserver.waits;

import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.MemoryRefusedException;
import dev.varve.storage.memory.Purpose;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The memory of the events that wait for subscribers. The first events of each record are not charged, so small
 * messages continue on a full node. The others count like replies, once for all their subscribers. Belongs to the
 * follower's thread.
 */
final class EventMemory {

    /** A feed that has so many bytes of events takes no further record. */
    private static final int FEED_BYTES_MAX = 1 << 20;

    /** While the uncharged events exceed this size, each feed and each record get only {@link #CROWDED_BYTES}. */
    private static final int UNCHARGED_BYTES_MAX = 4 << 20;

    private static final int CROWDED_BYTES = 16 << 10;

    /** The account of one record's events. It closes with its last holder. Holders may be on any thread. */
    static final class Charge {
        private final Account account;
        private final AtomicInteger holders = new AtomicInteger(1);

        private Charge(Account account) {
            this.account = account;
        }

        long bytes() {
            return account.heldBytes();
        }

        /** Adds a holder, while another one still holds the charge. */
        void retain() {
            holders.incrementAndGet();
        }

        void release() {
            if (holders.decrementAndGet() == 0) {
                account.close();
            }
        }
    }

    private final Allocator allocator;
    private long unchargedBytes;

    // The record that is being read.
    private long recordBytes;
    private long chargedBytes;
    private @Nullable Charge charge;
    private @Nullable Account granted;
    private boolean isRefused;

    EventMemory(Allocator allocator) {
        this.allocator = allocator;
    }

    /** Returns the size of a feed's events beyond which it takes no further record. */
    int feedBytesMax() {
        return unchargedBytes > UNCHARGED_BYTES_MAX ? CROWDED_BYTES : FEED_BYTES_MAX;
    }

    /** Counts an uncharged event that begins to wait, or with a negative size one that is done. */
    void countUncharged(long bytes) {
        unchargedBytes += bytes;
    }

    /** Takes the memory for a further event of the present record. After one refusal it refuses all others too. */
    boolean tryTake(long bytes) {
        recordBytes += bytes;
        if (charge == null && recordBytes < Math.min(Allocator.LARGE_BYTES, feedBytesMax())) {
            return true;
        } else if (charge == null) {
            charge = new Charge(allocator.open(Purpose.REQUEST));
            if (granted != null) {
                granted.moveTo(charge.account, granted.heldBytes());
            }
        }
        chargedBytes += bytes;
        isRefused = isRefused || !charge.account.tryHold(chargedBytes);
        return !isRefused;
    }

    /** Returns the charge of the event that {@link #tryTake} has accepted last; null if it is not charged. */
    @Nullable
    Charge charge() {
        return charge;
    }

    /**
     * Returns an account that waits for the memory which the present record was refused. Its further events are not
     * known yet, so the amount doubles with each attempt.
     *
     * @throws MemoryRefusedException if no wait can help
     */
    Account await(Runnable whenGranted) {
        long sureBytes = allocator.sureBytes(Purpose.REQUEST);
        long doubled = Math.max(charge == null ? 0 : 2 * charge.bytes(), Allocator.LARGE_BYTES);
        long wanted = Math.min(doubled, chargedBytes <= sureBytes ? sureBytes : allocator.clientBytes());
        Account account = allocator.open(Purpose.REQUEST);
        account.await(Math.max(chargedBytes, wanted), whenGranted);
        return account;
    }

    /** Lets the next record take the memory that an account of {@link #await} has got. */
    void use(@Nullable Account account) {
        granted = account;
    }

    /** Leaves the memory of the present record to the holders of its events. */
    void endRecord() {
        if (charge != null) {
            charge.account.release(Math.max(0, charge.bytes() - chargedBytes));
            charge.release();
        }
        charge = null;
        granted = null;
        recordBytes = 0;
        chargedBytes = 0;
        isRefused = false;
    }
}
