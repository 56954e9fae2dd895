package dev.varve.http.net;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * The memory for requests and large answers. A quarter is reserved for small ones, because a large request holds memory
 * for its whole announced body, even while its client sends nothing.
 *
 * <p>Bytes are reserved <em>before</em> they are read from a socket. So a request that does not fit stays in the
 * socket, and flow control slows its sender down. A command cannot drop its arguments while it waits for the memory of
 * further ones, or of its reply. So it needs a {@link GrowthPermit} first. Any other wait of a connection that holds
 * memory begins only if it cannot deadlock: see {@link #tryStall}. Thread-safe.
 */
public final class RequestMemory {

    private static final int SMALL_BYTES_MAX = 16 << 10;

    /** An answer has to fit into one buffer. */
    private static final long SHARE_BYTES_MAX = 1 << 30;

    /** A slow client may keep revocable memory from a request for this time. The request's deadline is far later. */
    private static final long REQUEST_DELAY_NANOS_MAX = TimeUnit.SECONDS.toNanos(5);

    /** The limit if only answers wait. They have no deadline, and slow clients must not keep closing each other. */
    private static final long ANSWER_DELAY_NANOS_MAX = TimeUnit.MINUTES.toNanos(1);

    /** The connections that wait for large memory in the middle of an answer. */
    final Set<Intake> waitingAnswers = ConcurrentHashMap.newKeySet();

    private final FairBudget small;
    private final FairBudget large;
    private final FairBudget transfers;
    private final FairBudget sharedPermits;
    private final FairBudget solePermit = new FairBudget(1, 0);
    private final long sharedBytes;
    private final Allocator allocator;
    private final long shareBytes;
    private final long partBytes;
    private final long commandBytes;
    private final long leaseBytesMax;

    /** What the connections hold that wait for more, beyond their shared permits. */
    @GuardedBy("this")
    private long stalledBytes;

    /**
     * @param largestBytes the size of the largest request, which must always fit
     * @param allocator is charged for large requests, and has the memory for uploads and downloads
     */
    public RequestMemory(long capacityBytes, long largestBytes, Allocator allocator) {
        this.allocator = allocator;
        long quarter = allocator.sureBytes(Purpose.TRANSFER) / 4;
        transfers = new FairBudget(3 * quarter, quarter).chargeTo(allocator, Purpose.TRANSFER);
        // Makes room for a few small requests even if all limits are tiny.
        long bytes = Math.max(capacityBytes, 8L * SMALL_BYTES_MAX);
        small = budget(bytes / 4);
        large = budget(Math.max(bytes - bytes / 4, largestBytes)).chargeTo(allocator, Purpose.REQUEST);
        leaseBytesMax = allocator.clientBytes();
        long sureBytes = allocator.sureBytes(Purpose.REQUEST) - Allocator.LARGE_BYTES;
        long mostBytes = Math.min(large.capacity() / 6 * 5, sureBytes);
        shareBytes = Math.min(SHARE_BYTES_MAX, Math.max(mostBytes, largestBytes + SMALL_BYTES_MAX));
        partBytes = Math.max(shareBytes, Math.min(2 * large.capacity(), sureBytes));
        commandBytes = Math.max(Math.max(partBytes, large.capacity() / 2 * 3), 2 * (largestBytes + SMALL_BYTES_MAX));
        sharedBytes = Math.min(large.capacity(), partBytes) / 4;
        sharedPermits = new FairBudget(sharedBytes - sharedBytes / 8, sharedBytes / 8);
    }

    /** A quarter more is kept for tenants who hold little. */
    private static FairBudget budget(long capacityBytes) {
        return new FairBudget(capacityBytes, capacityBytes / 4);
    }

    /**
     * Reserves more bytes for a request that holds some already. This may double the capacity, if the allocator has
     * room. Otherwise all requests that hold memory could fail while others wait for it. Returns false if the bytes do
     * not fit.
     */
    public static boolean tryGrow(FairBudget budget, Tenant tenant, long bytes) {
        return budget.tryOverdraw(tenant, bytes, budget.capacity());
    }

    /** Like {@link #tryGrow}, for large memory within the capacity, and only if nobody waits for it. */
    boolean tryExtend(Tenant tenant, long bytes) {
        return large.waiting() == 0 && !allocator.isWanted(Purpose.REQUEST) && large.tryOverdraw(tenant, bytes, 0);
    }

    /** Serves a request out of turn, within the bound of {@link #tryGrow}. */
    static void hurry(FairBudget budget, FairBudget.Waiter waiter) {
        budget.hurry(waiter, budget.capacity());
    }

    /** The most that all shared {@linkplain GrowthPermit permits} cover. A request beside that counts as alone. */
    public long sharedBytes() {
        return sharedBytes;
    }

    FairBudget sharedPermits() {
        return sharedPermits;
    }

    FairBudget solePermit() {
        return solePermit;
    }

    /** Returns whether a request can get an amount while so much stays in use, beside idle subscribers and the like. */
    public boolean fitsBeside(long heldBytes, long wantedBytes) {
        return grantBeside(heldBytes, wantedBytes) == wantedBytes;
    }

    /**
     * Returns how much of an amount a request can get in that case. If that is less, the request then holds all that
     * requests can have. So no second one can use more than it holds.
     */
    public long grantBeside(long heldBytes, long wantedBytes) {
        long keptBytes = heldBytes + large.lasting();
        return keptBytes <= partBytes / 4 ? wantedBytes : Math.clamp(partBytes - keptBytes, 0, wantedBytes);
    }

    /**
     * Counts memory that a connection keeps while it waits for more, until {@link #endStall}. Returns false if the
     * wanted amount does not fit beside all such memory and the shared permits. So the connection that came last can
     * always go on.
     */
    synchronized boolean tryStall(long heldBytes, long wantedBytes) {
        boolean fits = heldBytes == 0 || fitsBeside(sharedBytes + stalledBytes + heldBytes, wantedBytes);
        stalledBytes += fits ? heldBytes : 0;
        return fits;
    }

    synchronized void endStall(long heldBytes) {
        stalledBytes -= heldBytes;
    }

    /** Returns whether memory of this size belongs to the budget of large requests. */
    public static boolean isLarge(long bytes) {
        return bytes > SMALL_BYTES_MAX;
    }

    /** The most that one connection may use for one answer, or keep in a {@link MemoryShare}. */
    public long shareBytes() {
        return shareBytes;
    }

    /** The size to which a request can grow while it is alone. It is at least {@link #shareBytes}. */
    public long partBytes() {
        return partBytes;
    }

    /**
     * The most that the arguments and the reply of a command may have together. Released versions take one and a half
     * times the capacity, and {@code GETSET} needs the largest value twice.
     */
    public long commandBytes() {
        return commandBytes;
    }

    /** The most that one request can ever get. */
    long leaseBytesMax() {
        return leaseBytesMax;
    }

    /** Returns for how long a slow client may keep revocable memory from those who now wait for large memory. */
    long delayNanosMax() {
        return large.waiting() > waitingAnswers.size() ? REQUEST_DELAY_NANOS_MAX : ANSWER_DELAY_NANOS_MAX;
    }

    /** Returns the budget for a request or an answer of this size. Its memory must be released to the same budget. */
    public FairBudget of(long bytes) {
        return isLarge(bytes) ? large : small;
    }

    /** The budget of large requests and answers. */
    public FairBudget large() {
        return large;
    }

    /**
     * Returns whether the unread messages of slow subscribers take too much. They may keep an eighth of the allocator's
     * part for requests, and more while nothing waits for that part.
     */
    boolean isBlockedBy(long messageBytes) {
        return messageBytes > allocator.sureBytes(Purpose.REQUEST) / 8 && allocator.isWanted(Purpose.REQUEST);
    }

    /**
     * Returns how much memory for work a request may wait for while it holds some. That much becomes free, also if the
     * request grows to the capacity of the large ones, and idle connections keep what they may.
     */
    public long workBytesBeside(long heldBytes) {
        long leftBytes = leaseBytesMax - Math.max(heldBytes, large.capacity());
        return Math.max(0, Math.min(leftBytes / 2, leftBytes - allocator.sureBytes(Purpose.REQUEST) / 4));
    }

    public Allocator allocator() {
        return allocator;
    }

    /** The budget of uploads and downloads. See {@link TransferLease}. */
    FairBudget transfers() {
        return transfers;
    }

    /** Releases bytes that were reserved in one step. */
    public void release(Tenant tenant, long bytes) {
        of(bytes).release(tenant, bytes);
    }

    /** The memory in use. */
    public long usedBytes() {
        return small.used() + large.used() + transfers.used();
    }

    /** The maximum memory in use. */
    public long capacityBytes() {
        return small.capacity() + large.capacity();
    }

    /** How many requests wait for memory. */
    public int waiting() {
        return small.waiting() + large.waiting() + transfers.waiting();
    }
}
