package dev.varve.sequencer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * The memory for the stored values that commands read, for the values that they compute, and for the copies that the
 * log makes of large writes. A command such as a rename is short, but holds a whole value until it is answered.
 *
 * <p>A command takes memory as it finds that it needs some. If there is none, the command drops its values and waits
 * for its tenant's turn. So no command waits for memory while it holds some. It first waits for some times what it has
 * lacked, which the reserve of the budget may serve. The next time it waits for enough for any command.
 *
 * <p>A script or transaction that outgrows this memory moves to a second budget, which follows the size of the heap. So
 * it keeps no ordinary write waiting. If that budget has too little, the command waits for all of it.
 *
 * <p>A spanning write may hold the whole budget in its home, and the same node may lead its participants. So these have
 * a third budget. They never wait for it, and keep no other command waiting.
 *
 * <p>The budgets decide whose turn it is. A command that needs a large amount also has an account of the node's
 * allocator. If that refuses, the command drops its values too, and waits for its turn and then for the exact amount.
 *
 * <p>Each sequencer has one such object. The budgets and the lock are those of the node's {@link SequencerMemory}.
 * Thread-safe.
 */
final class ValueMemory {

    /** So much counts as part of the command itself. */
    private static final int FREE_BYTES = 1 << 10;

    /** A value that was read is usually written again, with the copies of the log. */
    private static final int FIRST_WAIT_FACTOR = 2 + PendingCommand.LOG_COPIES;

    /** Other writes wait while a large write is applied, and that takes longer with each key. */
    static final long LARGE_BYTES_MAX = 1L << 30;

    private final SequencerMemory node;

    /** Makes the sequencer take the commands whose wait is over. Runs without any lock. */
    private final Runnable wake;

    /** The most that is counted for one command, so that every command fits. */
    private final long commandBytesMax;

    /** Changed only under the lock of the node, so its callbacks run under that lock, too. */
    private final FairBudget budget;

    /** For the commands that hold more than {@link #commandBytesMax}. Changed under the same lock. */
    private final FairBudget large;

    /** The commands whose wait is over, and that the sequencer has not taken yet. */
    @GuardedBy("node")
    private final SequencedSet<PendingCommand> granted = new LinkedHashSet<>();

    /** Whether {@link #granted} has commands, for callers that need not take the lock otherwise. */
    private volatile boolean hasGranted;

    /** What one command holds. Guarded by the memory. */
    static final class Share {

        private final Tenant tenant;

        /** Also read without the lock. */
        private volatile long bytes;

        /** Whether the bytes, or the wait for them, belong to the budget for large runs. */
        private boolean isLarge;

        /** See {@link Role#servesAttempt}. Set before the command takes memory in its role. */
        boolean isParticipant;

        /** A slow run may go on after its command was answered. Also read without the lock. */
        private volatile boolean ended;

        /** Whether a slow run is in progress. Its arrays need the account until it ends. Written without the lock. */
        private volatile boolean runs;

        /** What the command last asked for in vain. */
        private long lackedBytes;

        /** Null until the command needs a large amount. */
        private volatile @Nullable Account account;

        /** Counts the arguments of an answered command until its slow run ends; or null. */
        private @Nullable Account arguments;

        /** What the account must hold before the command runs again. */
        private long neededBytes;

        private boolean waits;

        /** The command's latest wait; null if it has never waited. */
        private FairBudget.@Nullable Waiter waiter;

        Share(Tenant tenant) {
            this.tenant = tenant;
        }
    }

    ValueMemory(SequencerMemory node, Runnable wake) {
        this.node = node;
        this.wake = wake;
        this.commandBytesMax = node.commandBytesMax;
        this.budget = node.values;
        this.large = node.large;
    }

    SequencerMemory node() {
        return node;
    }

    /** Returns the most that a script or transaction may hold. */
    long runBytesMax() {
        return Math.max(commandBytesMax, large.capacity());
    }

    /**
     * Lets a participant hold at least so many bytes. Returns false if there are none. The bytes have arrived already,
     * and the home may hold all that the allocator has, so only the budget can refuse them.
     */
    boolean tryHold(Share share, long wanted) {
        long bytes = Math.min(wanted, node.participants.capacity());
        synchronized (node) {
            if (bytes > Math.max(FREE_BYTES, share.bytes)) {
                if (share.ended || !tryTake(share, bytes)) {
                    return false;
                }
                share.bytes = bytes;
            }
            adopt(share, wanted);
            return true;
        }
    }

    private void adopt(Share share, long bytes) {
        if (bytes >= Allocator.LARGE_BYTES) {
            synchronized (node) {
                Account account = account(share);
                account.settle(Math.max(bytes, account.heldBytes()));
            }
        }
    }

    /** Lets a command's account hold at least so many bytes. Returns false if the allocator refuses them. */
    boolean tryCharge(Share share, long bytes) {
        Account open = share.account;
        if (bytes < Allocator.LARGE_BYTES || (open != null && bytes <= open.heldBytes())) {
            return true;
        }
        synchronized (node) {
            if (!share.ended && account(share).tryHold(bytes)) {
                return true;
            }
            share.neededBytes = bytes;
            share.lackedBytes = share.bytes;
            return false;
        }
    }

    @GuardedBy("node")
    private Account account(Share share) {
        Account account = share.account;
        if (account == null) {
            account = node.allocator.open(Purpose.WORK);
            share.account = account;
        }
        closeIfEnded(share);
        return account;
    }

    @GuardedBy("node")
    private void closeIfEnded(Share share) {
        if (share.ended && !share.runs) {
            Account account = share.account;
            if (account != null) {
                account.close();
            }
            if (share.arguments != null) {
                share.arguments.close();
            }
        }
    }

    /** Makes a slow run. Its account stays charged meanwhile, even if its command is answered. */
    void runSlowly(Run run) {
        Share share = run.pending.valueShare;
        if (share == null) {
            run.run();
            return;
        }
        share.runs = true;
        try {
            run.run();
        } finally {
            share.runs = false;
            if (share.ended) {
                synchronized (node) {
                    closeIfEnded(share);
                }
            }
        }
    }

    /** Counts memory that a command has already, whether it fits or not. Its share must be empty. */
    void charge(Share share, long bytes) {
        synchronized (node) {
            share.bytes = Math.min(bytes, commandBytesMax);
            budgetOf(share).charge(share.tenant, share.bytes);
            adopt(share, bytes);
        }
    }

    /**
     * Takes the tenant's turn for so many bytes. Returns false if the command has to wait for it.
     *
     * @param mayBeLarge whether the command may use the budget of large runs
     */
    boolean tryTakeTurn(Share share, long wanted, boolean mayBeLarge) {
        long bytes = Math.min(wanted, mayBeLarge && !share.isParticipant ? runBytesMax() : commandBytesMax);
        if (bytes <= FREE_BYTES) {
            return true;
        }
        synchronized (node) {
            long held = share.bytes;
            if (bytes <= held) {
                return true;
            }
            if (share.ended || !tryTake(share, bytes)) {
                share.lackedBytes = bytes;
                return false;
            }
            share.bytes = bytes;
            return true;
        }
    }

    @GuardedBy("node")
    private boolean tryTake(Share share, long bytes) {
        if (share.isLarge) { // Waiting commands must not stop a run that has begun.
            return large.tryOverdraw(share.tenant, bytes - share.bytes, 0);
        } else if (bytes <= commandBytesMax || share.isParticipant) {
            return budgetOf(share).tryTake(share.tenant, bytes - share.bytes);
        } else if (large.tryTake(share.tenant, bytes)) {
            shrink(share, 0);
            share.isLarge = true;
        }
        return share.isLarge;
    }

    private FairBudget budgetOf(Share share) {
        if (share.isParticipant) {
            return node.participants;
        }
        return share.isLarge ? large : budget;
    }

    /** Frees what a command holds beyond so many bytes. */
    void reduce(PendingCommand command, long bytes) {
        reduce(command, bytes, bytes);
    }

    /** Like {@link #reduce}, with another amount for the command's account. */
    void reduce(PendingCommand command, long turnBytes, long chargedBytes) {
        Share share = command.valueShare;
        Account account = share == null ? null : share.account;
        if (share != null && (share.bytes > turnBytes || (account != null && account.heldBytes() > chargedBytes))) {
            synchronized (node) {
                shrinkAccount(share, chargedBytes);
                shrink(share, turnBytes);
            }
        }
    }

    /** Returns whether a command holds any of the memory. */
    static boolean isHeldBy(PendingCommand command) {
        Share share = command.valueShare;
        Account account = share == null ? null : share.account;
        return share != null && (share.bytes > 0 || (account != null && account.heldBytes() > 0));
    }

    /** Returns whether a command has had to wait for memory. */
    boolean hasWaited(PendingCommand command) {
        synchronized (node) {
            return Objects.requireNonNull(command.valueShare).waiter != null;
        }
    }

    /** Frees all that a command holds, and queues it. */
    void await(PendingCommand command) {
        synchronized (node) {
            Share share = Objects.requireNonNull(command.valueShare);
            shrinkAccount(share, 0);
            shrink(share, 0);
            share.isLarge = share.lackedBytes > commandBytesMax;
            long ordinaryBytes = share.waiter == null
                    ? Math.min(commandBytesMax, FIRST_WAIT_FACTOR * share.lackedBytes)
                    : commandBytesMax;
            long bytes = share.isLarge ? large.capacity() : ordinaryBytes;
            share.waits = true;
            share.waiter = budgetOf(share).await(share.tenant, bytes, () -> grant(command, share, bytes));
        }
    }

    private void grant(PendingCommand command, Share share, long bytes) {
        synchronized (node) {
            share.bytes = bytes;
            share.waits = false;
            if (share.neededBytes == 0 || account(share).tryHold(share.neededBytes)) {
                addGranted(command);
                node.wakeLater(wake);
            } else {
                account(share).await(share.neededBytes, () -> grantAccount(command, share));
            }
        }
    }

    /** Runs on the allocator's thread, which holds no lock. */
    private void grantAccount(PendingCommand command, Share share) {
        synchronized (node) {
            if (share.ended) {
                return;
            }
            addGranted(command);
        }
        wake.run();
    }

    @GuardedBy("node")
    private void addGranted(PendingCommand command) {
        granted.add(command);
        hasGranted = true;
    }

    /** Returns a command that has got the memory for which it waited, or null. */
    @Nullable
    PendingCommand pollGranted() {
        if (!hasGranted) {
            return null;
        }
        synchronized (node) {
            PendingCommand next = granted.isEmpty() ? null : granted.removeFirst();
            hasGranted = !granted.isEmpty();
            return next;
        }
    }

    /** Frees the memory of a command that is answered. */
    void leave(PendingCommand command) {
        Share share = command.valueShare;
        if (share != null) {
            synchronized (node) {
                share.ended = true;
                if (share.waiter != null && !(share.waits && budgetOf(share).cancel(share.waiter))) {
                    granted.remove(command);
                }
                if (share.runs && share.arguments == null && command.sizeBytes >= Allocator.LARGE_BYTES) {
                    share.arguments = countArguments(command);
                }
                closeIfEnded(share);
                shrink(share, 0);
            }
        }
    }

    /** Takes the place of a request that its answer frees. Otherwise the next one would count as the only one. */
    private Account countArguments(PendingCommand command) {
        WaitObserver sender = command.command.observer();
        Account account = node.allocator.open(sender != null && sender.isOfPeer() ? Purpose.PEER : Purpose.REQUEST);
        account.adopt(Allocator.sizeOf(command.sizeBytes));
        return account;
    }

    long capacityBytes() {
        return budget.capacity();
    }

    long usedBytes() {
        return node.valueBytes();
    }

    @GuardedBy("node")
    private void shrinkAccount(Share share, long bytes) {
        Account account = share.account;
        if (account != null && account.heldBytes() > bytes) {
            account.settle(bytes);
        }
    }

    @GuardedBy("node")
    private void shrink(Share share, long bytes) {
        long freed = share.bytes - bytes;
        if (freed > 0) {
            FairBudget holder = budgetOf(share);
            share.bytes = bytes;
            share.isLarge &= bytes > 0;
            holder.release(share.tenant, freed);
        }
    }
}
