package dev.varve.storage.memory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.concurrent.Executor;

/**
 * The one counter of a node's large buffers. Memory is charged to an {@link Account} before it is allocated. The heap
 * is divided like this:
 *
 * <pre>
 * |&lt;----------------------- capacity: 3/4 ----------------------&gt;|
 * |&lt;--------------------- clients ---------------------&gt;|         |
 * | REQUEST: at most 4/9 | WORK: the rest, and all that  | reserve | TRANSFER: | small objects,
 * |                      | requests leave                | of NODE | 1/16      | and garbage
 * </pre>
 *
 * <p>So each {@link Purpose} has a <em>sure part</em>, which earlier purposes cannot take. A wait for at most that part
 * ends when other work of the same purpose ends. The accounts of a purpose are served in order. Only one that wants
 * more than the sure part, or than a lone request has left of it, lets later ones pass. These may hold what it waits
 * for.
 *
 * <p>A limit must not stop all work of its purpose. So a lone account may exceed the part of transfers or of requests.
 * And the node's own work always goes on: its first account is served even beyond the capacity.
 *
 * <p>The requests of other nodes have no part of the capacity, since two nodes that forward to each other would wait
 * for each other's memory. While they hold some, the other purposes get that much less, unless they hold little. And
 * in a cluster, a request or work begins beside another large one only if that leaves room for what cannot be refused.
 * Work counts twice for that, in case it makes a copy that it has not charged.
 *
 * <p>The replicas of shards can need more than the part of small objects. They take the excess from the capacity in the
 * same way. Requests, the reserve and work that runs alone lose nothing, so no limit for a single command falls. But
 * such work first waits until the node's own work fits into its reserve.
 *
 * <p>Thread-safe. The lock is a leaf: no other code runs under it, so callers may hold any lock.
 */
@SuppressWarnings("EnumOrdinal") // The ordinals index an array, and are never stored.
public final class Allocator {

    /** A single buffer below this size needs no account, if a limit bounds the number of such buffers. */
    public static final int LARGE_BYTES = 256 << 10;

    /** The smallest region of G1. An object of half that size or more gets whole regions. */
    private static final int REGION_BYTES = 1 << 20;

    private static final int ARRAY_HEADER_BYTES = 16;

    /** Sums of such amounts do not overflow. */
    private static final long UNLIMITED_BYTES = 1L << 56;

    /** What the small objects of an idle node take, apart from its replicas. */
    private static final long BASE_BYTES = 12 << 20;

    /** What the small objects of one replica take at most while it is idle. */
    private static final long REPLICA_BYTES = 3 << 20;

    private static final List<Purpose> URGENT_FIRST = List.of(Purpose.values()).reversed();

    private final long capacityBytes;
    private final long clientBytes;
    private final long requestBytes;
    private final long transferBytes;
    private final long peerBytes;

    /** The part of the heap for lasting small objects. Another 16th is left for garbage. */
    private final long objectBytes;

    private final Executor wakeUps;

    @GuardedBy("this")
    private int shardReplicas;

    @GuardedBy("this")
    private boolean hasPeers;

    @GuardedBy("this")
    private final long[] held = new long[URGENT_FIRST.size()];

    @GuardedBy("this")
    private final long[] refusals = new long[URGENT_FIRST.size()];

    @GuardedBy("this")
    private final SequencedSet<Account> waiting = new LinkedHashSet<>();

    /**
     * Creates the allocator of a node.
     *
     * @param reserveBytes what is kept for {@link Purpose#NODE}
     * @param wakeUps runs the callbacks of waits. It must use another thread, and must not block
     */
    public Allocator(long heapBytes, long reserveBytes, Executor wakeUps) {
        long heap = Math.min(heapBytes, UNLIMITED_BYTES);
        this.capacityBytes = heap / 4 * 3;
        if (reserveBytes < 0 || reserveBytes >= capacityBytes) {
            throw new IllegalArgumentException("a heap of " + heap + " bytes cannot reserve " + reserveBytes);
        }
        this.clientBytes = capacityBytes - reserveBytes;
        this.requestBytes = clientBytes * 4 / 9;
        this.transferBytes = heap / 16;
        this.peerBytes = heap / 6; // What two other nodes forward without waiting for an answer.
        this.objectBytes = heap / 8;
        this.wakeUps = wakeUps;
    }

    /** Returns an allocator that counts, and refuses nothing. An embedded store has one. */
    public static Allocator unlimited() {
        return new Allocator(UNLIMITED_BYTES, 0, Runnable::run);
    }

    /** Returns how much of the heap an array of bytes takes. That is 2 MiB for an array of 1 MiB. */
    public static long sizeOf(long length) {
        long bytes = length + ARRAY_HEADER_BYTES;
        return bytes < REGION_BYTES / 2 ? length : Math.ceilDiv(bytes, REGION_BYTES) * REGION_BYTES;
    }

    /** Opens an empty account. This takes no lock. */
    public Account open(Purpose purpose) {
        return new Account(this, purpose);
    }

    /** Returns the part of a purpose that earlier purposes cannot take. */
    public long sureBytes(Purpose purpose) {
        return switch (purpose) {
            case TRANSFER -> transferBytes;
            case REQUEST -> requestBytes;
            case PEER -> peerBytes;
            case OBJECT, WORK -> clientBytes - requestBytes;
            case NODE -> capacityBytes - clientBytes;
        };
    }

    /** Returns false for {@link #unlimited}. */
    public boolean isLimited() {
        return capacityBytes < UNLIMITED_BYTES / 2;
    }

    /** Returns the most that requests and their work can hold together. */
    public long clientBytes() {
        return clientBytes;
    }

    /** Returns what the accounts of a purpose hold. */
    public synchronized long usedBytes(Purpose purpose) {
        return held[purpose.ordinal()];
    }

    /** Returns the number of accounts that wait. */
    public synchronized int waiting() {
        return waiting.size();
    }

    /** Returns the number of accounts of a purpose that wait. */
    public synchronized long waiting(Purpose purpose) {
        return waiting.stream().filter(account -> account.purpose == purpose).count();
    }

    /** Returns how many charges of a purpose were refused for lack of memory. Most of them wait, and try again. */
    public synchronized long refusals(Purpose purpose) {
        return refusals[purpose.ordinal()];
    }

    /** Returns whether an account of a purpose waits. */
    public synchronized boolean isWanted(Purpose purpose) {
        return waiting.stream().anyMatch(account -> account.purpose == purpose);
    }

    /** Leaves room for the requests of other nodes from now on, also while there are none. */
    public synchronized void expectPeers() {
        hasPeers = true;
    }

    /** Leaves room for a replica of a shard, until {@link #removeReplica}. */
    public synchronized void addReplica() {
        shardReplicas++;
    }

    /** Ends one {@link #addReplica}. */
    public void removeReplica() {
        List<Runnable> served;
        synchronized (this) {
            shardReplicas--;
            served = serve();
        }
        served.forEach(wakeUps::execute);
    }

    // ---- For accounts ----

    boolean take(Account account, long bytes, boolean passes) {
        requireAmount(bytes);
        account.used = true;
        synchronized (this) {
            long more = Math.max(0, bytes - account.creditBytes);
            if (account.closed) {
                return false;
            }
            if (more > 0 && !(fits(account, more, passes) && (passes || !hasQueue(account.purpose)))) {
                refusals[account.purpose.ordinal()]++;
                return false;
            }
            account.creditBytes -= bytes - more;
            add(account, more);
            return true;
        }
    }

    synchronized MemoryRefusedException refusal(Account account, long bytes) {
        return new MemoryRefusedException(account.heldBytes - account.creditBytes + bytes, bytesMax(account.purpose));
    }

    void adopt(Account account, long bytes) {
        requireAmount(bytes);
        account.used = true;
        synchronized (this) {
            add(account, account.closed ? 0 : bytes);
        }
    }

    void release(Account account, long bytes) {
        List<Runnable> served;
        synchronized (this) {
            subtract(account, bytes);
            served = serve();
        }
        served.forEach(wakeUps::execute);
    }

    void move(Account from, Account to, long bytes) {
        to.used = true;
        List<Runnable> served;
        synchronized (this) {
            subtract(from, bytes);
            add(to, to.closed ? 0 : bytes);
            served = serve();
        }
        served.forEach(wakeUps::execute);
    }

    void await(Account account, long bytes, Runnable granted) {
        requireAmount(bytes);
        if (bytes > bytesMax(account.purpose)) {
            synchronized (this) {
                refusals[account.purpose.ordinal()]++;
            }
            throw new MemoryRefusedException(bytes, bytesMax(account.purpose));
        }
        account.used = true;
        List<Runnable> served;
        synchronized (this) {
            empty(account);
            if (!account.closed) {
                account.wantedBytes = bytes;
                account.granted = granted;
                waiting.add(account);
            }
            served = serve();
        }
        served.forEach(wakeUps::execute);
    }

    void close(Account account) {
        List<Runnable> served;
        synchronized (this) {
            empty(account);
            served = serve();
        }
        served.forEach(wakeUps::execute);
    }

    // ---- The rules ----

    private long bytesMax(Purpose purpose) {
        return switch (purpose) {
            case REQUEST, OBJECT, WORK -> clientBytes;
            case TRANSFER, PEER, NODE -> UNLIMITED_BYTES;
        };
    }

    /** @param hasBegun whether the bytes are for a request that holds some already, and so cannot wait */
    @GuardedBy("this")
    private boolean fits(Account account, long bytes, boolean hasBegun) {
        return switch (account.purpose) {
            case TRANSFER, PEER -> isInPart(account.purpose, bytes) || usedBytes(account.purpose) == 0;
            case OBJECT -> clientsCanHave(bytes);
            case REQUEST -> clientsCanHave(bytes) && requestFits(bytes, hasBegun);
            case WORK -> clientsCanHave(bytes) && workFits(account, bytes);
            case NODE -> nodeFits(bytes) || usedBytes(Purpose.NODE) == account.heldBytes;
        };
    }

    @GuardedBy("this")
    private boolean clientsCanHave(long bytes) {
        long all = heldByClients() + bytes;
        return all <= clientBytes && all + usedBytes(Purpose.NODE) <= capacityBytes;
    }

    /** Idle connections may hold a little for days, so a request counts as alone beside that. */
    @GuardedBy("this")
    private boolean requestFits(long bytes, boolean hasBegun) {
        long requests = usedBytes(Purpose.REQUEST);
        long peers = usedBytes(Purpose.PEER);
        long beside = hasBegun ? peers : Math.max(peers, hasPeers ? peerBytes : 0) + usedBytes(Purpose.OBJECT);
        return requests + bytes + beside <= requestBytes || requests <= requestBytes / 4;
    }

    /** A little work may go on in any case, while the node's own work is within its reserve. */
    @GuardedBy("this")
    private boolean workFits(Account account, long bytes) {
        long work = usedBytes(Purpose.WORK);
        long littleBytes = isInPart(Purpose.NODE, 0) ? sureBytes(Purpose.WORK) / 4 : -1;
        long copyBytes = hasPeers ? work + bytes : 0;
        return (bytes <= freeBytes() || work <= littleBytes)
                && (leavesKeptRoom(bytes + copyBytes) || work - account.heldBytes <= littleBytes);
    }

    @GuardedBy("this")
    private boolean nodeFits(long bytes) {
        return bytes <= freeBytes() && (leavesKeptRoom(bytes) || isInPart(Purpose.NODE, bytes));
    }

    @GuardedBy("this")
    private boolean isInPart(Purpose purpose, long bytes) {
        return usedBytes(purpose) + bytes <= sureBytes(purpose);
    }

    /** Returns whether so many bytes leave what is kept for replicas, and for what cannot be refused. */
    @GuardedBy("this")
    private boolean leavesKeptRoom(long bytes) {
        long keptBytes = replicaExcessBytes() + unclaimedBytes();
        return keptBytes == 0 || bytes + keptBytes <= freeBytes();
    }

    @GuardedBy("this")
    private long heldByClients() {
        return usedBytes(Purpose.REQUEST) + usedBytes(Purpose.OBJECT) + usedBytes(Purpose.WORK);
    }

    /** Can be negative. */
    @GuardedBy("this")
    private long freeBytes() {
        return capacityBytes - heldByClients() - usedBytes(Purpose.NODE) - usedBytes(Purpose.PEER);
    }

    /** Returns what other nodes and Raft can still take at any moment, however full the node is. */
    @GuardedBy("this")
    private long unclaimedBytes() {
        return hasPeers
                ? Math.max(0, peerBytes - usedBytes(Purpose.PEER))
                        + Math.max(0, sureBytes(Purpose.NODE) - usedBytes(Purpose.NODE))
                : 0;
    }

    /** Returns what the root and the replicas of shards need beyond the part of small objects. */
    @GuardedBy("this")
    private long replicaExcessBytes() {
        return shardReplicas == 0 ? 0 : Math.max(0, BASE_BYTES + (shardReplicas + 1) * REPLICA_BYTES - objectBytes);
    }

    @GuardedBy("this")
    private boolean hasQueue(Purpose purpose) {
        for (Account account : waiting) {
            if (account.purpose == purpose && holdsLine(account)) {
                return true;
            }
        }
        return false;
    }

    /** Only requests and their work can hold memory that an earlier waiter of their purpose needs. */
    @GuardedBy("this")
    private boolean holdsLine(Account waiter) {
        long earlierBytes = usedBytes(Purpose.REQUEST) + usedBytes(Purpose.OBJECT);
        if (waiter.purpose == Purpose.WORK && earlierBytes + waiter.wantedBytes > clientBytes) {
            return false; // A request must end first, and its work may be further back.
        }
        return waiter.wantedBytes <= sureBytes(waiter.purpose) || bytesMax(waiter.purpose) == UNLIMITED_BYTES;
    }

    /** Grants what can be granted, and returns the callbacks. */
    @GuardedBy("this")
    private List<Runnable> serve() {
        if (waiting.isEmpty()) {
            return List.of();
        }
        List<Runnable> served = new ArrayList<>(1);
        for (Purpose purpose : URGENT_FIRST) {
            for (Iterator<Account> queue = waiting.iterator(); queue.hasNext(); ) {
                Account next = queue.next();
                if (next.purpose == purpose && fits(next, next.wantedBytes, false)) {
                    queue.remove();
                    add(next, next.wantedBytes);
                    next.creditBytes = next.wantedBytes;
                    served.add(Objects.requireNonNull(next.granted));
                    next.granted = null;
                } else if (next.purpose == purpose && holdsLine(next)) {
                    break;
                }
            }
        }
        return served;
    }

    @GuardedBy("this")
    private void add(Account account, long bytes) {
        long before = account.heldBytes;
        account.heldBytes = before + bytes;
        held[account.purpose.ordinal()] += bytes;
    }

    @GuardedBy("this")
    private void subtract(Account account, long bytes) {
        requireAmount(bytes);
        if (account.closed) {
            return;
        } else if (bytes > account.heldBytes) {
            throw new IllegalStateException("an account releases " + bytes + " bytes, but holds " + account.heldBytes);
        }
        add(account, -bytes);
        account.creditBytes = Math.min(account.creditBytes, account.heldBytes);
    }

    @GuardedBy("this")
    private void empty(Account account) {
        add(account, -account.heldBytes);
        account.creditBytes = 0;
        account.granted = null;
        waiting.remove(account);
    }

    private static void requireAmount(long bytes) {
        if (bytes < 0 || bytes > UNLIMITED_BYTES) {
            throw new IllegalArgumentException("an amount of memory cannot be " + bytes);
        }
    }
}
