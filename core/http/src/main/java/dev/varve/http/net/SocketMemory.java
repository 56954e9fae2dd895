package dev.varve.http.net;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.ByteBufAllocatorMetricProvider;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The memory of the bytes that wait at the sockets of clients. A node has one for output ({@link OutputMeter}), and one
 * for input ({@link InputMeter}). Bytes count only when they stay, so a client that keeps up costs nothing. A full
 * budget has three effects:
 *
 * <ol>
 *   <li>Tenants cause no further bytes, unless they hold little. Clients that go on then free the memory.
 *   <li>The slowest clients of the heaviest tenant are closed, if they have been slow for a second.
 *   <li>Bytes that were under way can exceed the budget. At one and a half times its size, nobody gets that second.
 * </ol>
 *
 * <p>Large messages also hold memory of the allocator. Their slow clients are closed if other work waits for it.
 *
 * <p>Thread-safe.
 */
final class SocketMemory {

    private static final Logger logger = LoggerFactory.getLogger(SocketMemory.class);

    /** A client that was prompt within this time is not slow. */
    static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** After so long, a heavy tenant with prompt clients no longer shields the slow clients of lighter ones. */
    private static final long SHIELD_NANOS = 3 * GRACE_NANOS;

    /** A connection, as the budget sees it. Its methods are called on any thread. */
    interface Client {

        /** When the client was last prompt. */
        long promptNanos();

        /** What the client's unread messages hold in the allocator. */
        long messageBytes();

        /** Closes the connection soon. Must not block. */
        void evict();
    }

    private record Charge(Tenant tenant, long bytes) {}

    private record Candidate(Client client, long slowNanos) {}

    /** The clients of a tenant, the slowest first, and their memory. */
    private record Holder(long bytes, Queue<Candidate> clients) {}

    private final FairBudget budget;
    private final BooleanSupplier scarce;
    private final LongPredicate blocking;
    private final String closing;

    /** That of the budget, or a quarter of it while direct memory is scarce. Written under the lock. */
    private volatile long capacity;

    @GuardedBy("this")
    private final Map<Client, Charge> charges = new HashMap<>();

    /** The closed connections that no line of the log has counted yet. It gets at most one a second. */
    @GuardedBy("this")
    private long unlogged;

    @GuardedBy("this")
    private @Nullable Long loggedNanos;

    /** When the budget last had room. */
    @GuardedBy("this")
    private long roomNanos;

    /** Written under the lock. */
    private volatile long usedBytes;

    /**
     * @param scarce tells whether the memory from which buffers come is running out
     * @param blocking tells whether messages of this size are in the way of other work
     * @param closing the line of the log for closed connections, with places for their number and for the capacity
     */
    SocketMemory(FairBudget budget, BooleanSupplier scarce, LongPredicate blocking, String closing) {
        this.closing = closing;
        this.scarce = scarce;
        this.blocking = blocking;
        this.capacity = budget.capacity();
        this.budget = budget;
    }

    /**
     * Returns whether buffers take two thirds of the direct memory, whose default limit is that of the heap. Unread
     * requests count too, and so do the free parts of the allocator's chunks, which one waiting buffer can keep alive.
     */
    static boolean isDirectMemoryScarce() {
        return ByteBufAllocator.DEFAULT instanceof ByteBufAllocatorMetricProvider allocator
                && allocator.metric().usedDirectMemory() > Runtime.getRuntime().maxMemory() / 3 * 2;
    }

    long usedBytes() {
        return usedBytes;
    }

    long capacityBytes() {
        return capacity;
    }

    boolean isFull() {
        return usedBytes >= capacity;
    }

    /** Returns whether the quarter beyond the capacity is used up too. */
    boolean isOverdrawn() {
        return usedBytes >= capacity + capacity / 4;
    }

    /**
     * Returns whether a tenant may cause more bytes. A quarter beyond the capacity is for those who hold little. A
     * user who holds nothing always may. That does not hold for single connections, since thousands begin at once.
     */
    boolean hasRoom(Tenant tenant) {
        if (!isFull()) {
            return true;
        }
        long held = budget.held(tenant);
        return (held == 0 && tenant.connection() == 0) || held < (capacity + capacity / 4 - usedBytes) / 2;
    }

    /** Sets the memory that a client holds, in place of the earlier amount. */
    synchronized void set(Client client, Tenant tenant, long bytes, long now) {
        roomNanos = isFull() ? roomNanos : now;
        capacity = scarce.getAsBoolean() ? budget.capacity() / 4 : budget.capacity();
        release(client);
        if (bytes > 0) {
            charges.put(client, new Charge(tenant, bytes));
            budget.charge(tenant, bytes);
        }
        usedBytes = budget.used();
        if (usedBytes > capacity + capacity / 2) {
            evict(capacity + capacity / 4, Long.MIN_VALUE, now);
        }
    }

    /** Evicts slow clients if the budget is full, or if their messages are in the way. Called some times a second. */
    synchronized void relieve(long now) {
        if (charges.keySet().stream().anyMatch(client -> now - client.promptNanos() >= GRACE_NANOS)) {
            if (isFull()) {
                evict(capacity - capacity / 8, GRACE_NANOS, now);
            } else {
                evictSubscriber(now);
            }
        }
        log(now);
    }

    /** Evicts only one client, since its memory becomes free later, on its own thread. */
    @GuardedBy("this")
    private void evictSubscriber(long now) {
        long messageBytes = 0;
        long heaviestBytes = 0;
        Client heaviest = null;
        for (Map.Entry<Client, Charge> each : charges.entrySet()) {
            Client client = each.getKey();
            if (client.messageBytes() > 0 && now - client.promptNanos() >= GRACE_NANOS) {
                messageBytes += client.messageBytes();
                long held = budget.held(each.getValue().tenant);
                heaviest = held > heaviestBytes ? client : heaviest;
                heaviestBytes = Math.max(held, heaviestBytes);
            }
        }
        if (heaviest != null && blocking.test(messageBytes)) {
            release(heaviest);
            heaviest.evict();
            usedBytes = budget.used();
            unlogged++;
        }
    }

    @GuardedBy("this")
    private void release(Client client) {
        Charge charge = charges.remove(client);
        if (charge != null) {
            budget.release(charge.tenant, charge.bytes);
        }
    }

    @GuardedBy("this")
    private void evict(long targetBytes, long slowNanosMin, long now) {
        Queue<Holder> holders = holders(now);
        int evicted = 0;
        while (budget.used() > targetBytes && !holders.isEmpty()) {
            Holder heaviest = holders.remove();
            Candidate slowest = heaviest.clients.remove();
            if (slowest.slowNanos < slowNanosMin) {
                if (now - roomNanos < SHIELD_NANOS) {
                    break;
                }
                continue;
            }
            long before = budget.used();
            release(slowest.client);
            slowest.client.evict();
            evicted++;
            if (!heaviest.clients.isEmpty()) {
                holders.add(new Holder(heaviest.bytes - (before - budget.used()), heaviest.clients));
            }
        }
        usedBytes = budget.used();
        unlogged += evicted;
    }

    @GuardedBy("this")
    private void log(long now) {
        if (unlogged > 0 && (loggedNanos == null || now - loggedNanos >= GRACE_NANOS)) {
            logger.info(closing, unlogged, capacity);
            unlogged = 0;
            loggedNanos = now;
        }
    }

    /** Returns the tenants, the heaviest first. */
    @GuardedBy("this")
    private Queue<Holder> holders(long now) {
        Map<Tenant, List<Candidate>> byTenant = new HashMap<>();
        charges.forEach((client, charge) -> byTenant.computeIfAbsent(charge.tenant, absent -> new ArrayList<>(1))
                .add(new Candidate(client, now - client.promptNanos())));
        Comparator<Candidate> slowestFirst =
                Comparator.comparingLong(Candidate::slowNanos).reversed();
        Queue<Holder> holders = new PriorityQueue<>(Comparator.comparingLong(Holder::bytes)
                .reversed()
                .thenComparing(holder -> holder.clients.element(), slowestFirst));
        byTenant.forEach((tenant, clients) -> {
            Queue<Candidate> ordered = new PriorityQueue<>(clients.size(), slowestFirst);
            ordered.addAll(clients);
            holders.add(new Holder(budget.held(tenant), ordered));
        });
        return holders;
    }
}
