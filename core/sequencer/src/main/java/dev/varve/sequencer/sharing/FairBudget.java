package dev.varve.sequencer.sharing;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.SequencedSet;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * An amount of something, such as bytes or threads, that tenants share. It has two parts:
 *
 * <ul>
 *   <li>The <em>capacity</em> is open to all, so a tenant who is alone may take all of it. When it is used up, tenants
 *       wait. The tenant who holds the least is served first, and tenants who hold the same take turns. No request
 *       passes the one that is next, so small requests cannot starve a large one.
 *   <li>The <em>reserve</em> lies beyond the capacity. It serves a tenant at once who would then hold, in all, at most
 *       half of what is free in the reserve. So a tenant who fills the capacity gets none of it, and each tenant leaves
 *       some for the next.
 * </ul>
 *
 * <p>A budget of bytes decides who is next, and may leave the count of the node's memory to the allocator: see
 * {@link #chargeTo}.
 *
 * <p>The budget never takes anything back. An owner that can do so, such as a cache, asks for the {@link #heaviest}
 * tenant. Thread-safe. Callbacks run without the lock.
 */
public final class FairBudget {

    /** Empty accounts are kept for their next use, until there are this many more than twice the used ones. */
    private static final int SPARE_ACCOUNTS = 64;

    private static final Comparator<Account> NEXT_FIRST =
            Comparator.<Account>comparingLong(account -> account.held).thenComparingLong(account -> account.turn);

    /** A request that waits. */
    public static final class Waiter {
        private final Account account;
        private final long amount;
        private final Runnable granted;

        private Waiter(Account account, long amount, Runnable granted) {
            this.account = account;
            this.amount = amount;
            this.granted = granted;
        }

        /** The amount that was asked for. */
        public long amount() {
            return amount;
        }

        /** The tenant who has asked. */
        public Tenant tenant() {
            return account.tenant;
        }
    }

    /** What one tenant holds and waits for. Guarded by the budget. */
    private static final class Account {
        final Tenant tenant;
        final SequencedSet<Waiter> waiters = new LinkedHashSet<>();
        long held;

        /** The part of {@link #held} that comes from the reserve. It is returned first. */
        long reserved;

        /** Orders accounts that hold the same: the lowest is served first. */
        long turn;

        Account(Tenant tenant) {
            this.tenant = tenant;
        }

        boolean isEmpty() {
            return held == 0 && waiters.isEmpty();
        }
    }

    private final long capacity;
    private final long reserve;

    @GuardedBy("this")
    private final Map<Tenant, Account> accounts = new HashMap<>();

    /** The accounts that have waiters. An account must leave the set while its order changes. */
    @GuardedBy("this")
    private final NavigableSet<Account> queue = new TreeSet<>(NEXT_FIRST);

    @GuardedBy("this")
    private int accountsMax = SPARE_ACCOUNTS;

    @GuardedBy("this")
    private long lastTurn;

    @GuardedBy("this")
    private long usedOfCapacity;

    @GuardedBy("this")
    private long usedOfReserve;

    /** Written under the lock. */
    private volatile int waiting;

    /** The sum of both parts. Written under the lock. */
    private volatile long used;

    @GuardedBy("this")
    private @Nullable BudgetAccount memory;

    private volatile LongSupplier lasting = () -> 0;

    /**
     * Creates a budget of which nothing is used.
     *
     * @param capacity the most that one tenant can get
     * @param reserve what is kept beyond that for tenants who hold little
     */
    public FairBudget(long capacity, long reserve) {
        this.capacity = capacity;
        this.reserve = reserve;
    }

    /** The most that one tenant can get. */
    public long capacity() {
        return capacity;
    }

    /** What all tenants hold together. */
    public long used() {
        return used;
    }

    /**
     * Lets this unused budget charge its bytes to the node's allocator. The capacity is then granted only if the
     * allocator has the memory, and a callback may run on the allocator's thread. The reserve is counted there, but
     * never refused. A request that waits may exceed the capacity while at most a quarter of that is used, since slow
     * clients may hold some for hours.
     */
    @SuppressWarnings("exports") // Only modules that may use the allocator call it.
    public synchronized FairBudget chargeTo(Allocator allocator, Purpose purpose) {
        memory = new BudgetAccount(allocator, purpose, this::retry);
        return this;
    }

    /**
     * Names a part of the used amount that may be held for days. No request waits for that part: while nothing else is
     * used, the next request may take the whole capacity beside it.
     *
     * @param amount is called under the lock. It must fall before the amount is released
     */
    public void setLasting(LongSupplier amount) {
        lasting = amount;
    }

    /** Returns the amount of {@link #setLasting}. */
    public long lasting() {
        return lasting.getAsLong();
    }

    /** Serves the request that has waited for the allocator. */
    private void retry() {
        List<Waiter> served;
        synchronized (this) {
            served = queue.isEmpty() ? List.of() : serve(queue.first());
        }
        tell(served);
    }

    /** What a tenant holds. */
    public synchronized long held(Tenant tenant) {
        Account account = accounts.get(tenant);
        return account == null ? 0 : account.held;
    }

    /** The number of requests that wait. */
    public int waiting() {
        return waiting;
    }

    /** Returns the tenant who holds the most, or null if nothing is used. It looks at every tenant. */
    public synchronized @Nullable Tenant heaviest() {
        Account heaviest = null;
        for (Account account : accounts.values()) {
            if (account.held > (heaviest == null ? 0 : heaviest.held)) {
                heaviest = account;
            }
        }
        return heaviest == null ? null : heaviest.tenant;
    }

    /** Takes an amount if that needs no wait. Returns whether it did. */
    public synchronized boolean tryTake(Tenant tenant, long amount) {
        Account account = account(tenant);
        return (waiting == 0 && takeInTurn(account, amount, false))
                || (account.waiters.isEmpty() && takeOfReserve(account, amount));
    }

    /**
     * Like {@link #tryTake}, but passes the requests that wait, and may exceed the capacity by an overdraft. It is for
     * work that holds a part already, and so must not wait.
     */
    public synchronized boolean tryOverdraw(Tenant tenant, long amount, long overdraft) {
        Account account = account(tenant);
        boolean fits = amount <= capacity + overdraft - usedOfCapacity
                && (memory == null || memory.tryCover(used + amount, true));
        return takeOfCapacity(account, amount, fits) || takeOfReserve(account, amount);
    }

    /** Counts an amount that is in use already, whether it fits or not. */
    public synchronized void charge(Tenant tenant, long amount) {
        add(account(tenant), amount, false);
    }

    /**
     * Takes an amount as soon as it is the tenant's turn. A tenant's own requests are served in their order.
     *
     * @param amount at most the capacity, unless the budget {@linkplain #chargeTo charges an allocator}
     * @param granted runs when the amount is taken: within this call, or on a thread that releases. It must be quick
     */
    public Waiter await(Tenant tenant, long amount, Runnable granted) {
        Waiter waiter;
        List<Waiter> served;
        synchronized (this) {
            Account account = account(tenant);
            waiter = new Waiter(account, amount, granted);
            if (account.waiters.isEmpty()) {
                account.turn = ++lastTurn;
                queue.add(account);
            }
            account.waiters.add(waiter);
            countWaiters(1);
            served = serve(account);
        }
        tell(served);
        return waiter;
    }

    /** Ends a wait. Returns false if the amount was granted before, so that the caller has to release it. */
    public boolean cancel(Waiter waiter) {
        List<Waiter> served;
        synchronized (this) {
            if (!waiter.account.waiters.contains(waiter)) {
                return false;
            }
            dequeue(waiter);
            served = serve(waiter.account);
        }
        tell(served);
        return true;
    }

    /**
     * Serves a request out of turn if {@link #tryOverdraw} would. Otherwise it becomes the first of its tenant. Does
     * nothing if it waits no longer.
     */
    public void hurry(Waiter waiter, long overdraft) {
        List<Waiter> served = new ArrayList<>(1);
        synchronized (this) {
            if (!waiter.account.waiters.contains(waiter)) {
                return;
            } else if (tryOverdraw(waiter.tenant(), waiter.amount, overdraft)) {
                dequeue(waiter);
                served.add(waiter);
            } else {
                waiter.account.waiters.addFirst(waiter);
            }
            served.addAll(serve(waiter.account));
        }
        tell(served);
    }

    /** Returns an amount that a tenant holds. */
    public void release(Tenant tenant, long amount) {
        List<Waiter> served;
        synchronized (this) {
            Account account = account(tenant);
            if (amount > account.held) {
                throw new IllegalStateException(tenant + " releases " + amount + ", but holds " + account.held);
            }
            long reserved = Math.min(amount, account.reserved);
            add(account, -reserved, true);
            add(account, reserved - amount, false);
            if (waiting == 0) {
                return;
            }
            served = serve(account);
            if (reserved > 0) {
                serveFromReserve(served);
            }
        }
        tell(served);
    }

    @GuardedBy("this")
    private Account account(Tenant tenant) {
        Account account = accounts.get(tenant);
        if (account == null) {
            if (accounts.size() >= accountsMax) {
                accounts.values().removeIf(Account::isEmpty);
                accountsMax = 2 * accounts.size() + SPARE_ACCOUNTS;
            }
            account = new Account(tenant);
            accounts.put(tenant, account);
        }
        return account;
    }

    @GuardedBy("this")
    private boolean takeInTurn(Account account, long amount, boolean waits) {
        long passing = used - lasting.getAsLong();
        boolean fits = amount <= capacity - (passing <= 0 ? 0 : usedOfCapacity)
                || (memory != null && waits && passing <= capacity / 4);
        if (memory != null && fits) {
            fits = waits ? memory.coverOrAwait(used + amount, amount) : memory.tryCover(used + amount, false);
        } else if (memory != null && waits) {
            memory.endWait();
        }
        return takeOfCapacity(account, amount, fits);
    }

    @GuardedBy("this")
    private boolean takeOfCapacity(Account account, long amount, boolean fits) {
        if (fits) {
            add(account, amount, false);
        }
        return fits;
    }

    @GuardedBy("this")
    private boolean takeOfReserve(Account account, long amount) {
        boolean fits = account.held + amount <= Math.ceilDiv(reserve - usedOfReserve, 2);
        if (fits) {
            add(account, amount, true);
        }
        return fits;
    }

    @GuardedBy("this")
    private void add(Account account, long amount, boolean ofReserve) {
        boolean queued = !account.waiters.isEmpty() && queue.remove(account);
        account.held += amount;
        if (ofReserve) {
            account.reserved += amount;
            usedOfReserve += amount;
        } else {
            usedOfCapacity += amount;
        }
        used = usedOfCapacity + usedOfReserve;
        if (memory != null) {
            memory.settle(used);
        }
        if (queued) {
            queue.add(account);
        }
    }

    /** Grants what can be granted after an account has changed, and returns those requests. */
    @GuardedBy("this")
    private List<Waiter> serve(Account changed) {
        List<Waiter> served = new ArrayList<>(1);
        while (!queue.isEmpty()) {
            Account next = queue.first();
            long amount = next.waiters.getFirst().amount;
            if (!takeInTurn(next, amount, true) && !takeOfReserve(next, amount)) {
                next = changed;
                if (next.waiters.isEmpty() || !takeOfReserve(next, next.waiters.getFirst().amount)) {
                    break;
                }
            }
            served.add(next.waiters.getFirst());
            dequeue(served.getLast());
        }
        if (memory != null) {
            if (queue.isEmpty()) {
                memory.endWait();
            }
            memory.settle(used);
        }
        return served;
    }

    /** Offers the reserve to every tenant who waits and holds little enough. */
    @GuardedBy("this")
    private void serveFromReserve(List<Waiter> served) {
        List<Account> modest =
                queue.stream().takeWhile(account -> account.held <= reserve / 2).toList();
        for (Account account : modest) {
            if (!account.waiters.isEmpty() && takeOfReserve(account, account.waiters.getFirst().amount)) {
                served.add(account.waiters.getFirst());
                dequeue(served.getLast());
                served.addAll(serve(account));
            }
        }
    }

    /** Removes a request from the queue. Its tenant goes behind the others who hold as much. */
    @GuardedBy("this")
    private void dequeue(Waiter waiter) {
        Account account = waiter.account;
        queue.remove(account);
        account.waiters.remove(waiter);
        countWaiters(-1);
        if (!account.waiters.isEmpty()) {
            account.turn = ++lastTurn;
            queue.add(account);
        }
    }

    @GuardedBy("this")
    private void countWaiters(int more) {
        int before = waiting;
        waiting = before + more;
    }

    private static void tell(List<Waiter> served) {
        for (Waiter waiter : served) {
            waiter.granted.run();
        }
    }
}
