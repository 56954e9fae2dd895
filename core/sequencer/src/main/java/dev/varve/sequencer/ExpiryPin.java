package dev.varve.sequencer;

import dev.varve.sequencer.sharing.Tenant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the {@link ExpiryTime} from advancing for one command, so that keys which expire all the time cannot starve it.
 * Other commands that must advance that time wait. The holder of the pin is one of these:
 *
 * <ul>
 * <li>a slow run whose earlier run was dropped because a key expired. A spanning write keeps it until its decision;
 * <li>the lock of a spanning write whose scan has met a deadline, until it is prepared;
 *   <li>likewise the lock of a range or hash with deadlines, after an expiry has ended another lock.
 * </ul>
 *
 * <p>Guarded by the sequencer's lock, except for {@link #blocksOthers}.
 */
final class ExpiryPin {

    /** For so long a pin may keep the keys of other users from expiring. */
    private static final long PIN_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final StateReader state;
    private final WaitingCommands waiting;

    /** The command that pins the expiry time, or null. */
    private @Nullable PendingCommand holder;

    private long pinnedSinceNanos;

    /** See {@link #blocksOthers}. Written under the lock. */
    private volatile boolean pinBlocksOthers;

    /** The commands that must advance the expiry time, and wait for the end of the pin. */
    private final List<PendingCommand> blockedByPin = new ArrayList<>();

    ExpiryPin(StateReader state, WaitingCommands waiting) {
        this.state = state;
        this.waiting = waiting;
    }

    /** Lets a command pin the expiry time, unless that is pinned already. */
    void pin(PendingCommand command) {
        if (holder == null) {
            holder = command;
            pinnedSinceNanos = state.nanos();
        }
    }

    /** Makes a command wait if the expiry time is pinned. Returns whether the command waits. */
    boolean blocks(PendingCommand pending) {
        if (holder == null || holder == pending.owner()) {
            return false;
        }
        waiting.enqueue(pending);
        blockedByPin.add(pending);
        pending.progress().state = Progress.State.AWAITS_PIN;
        String user = pending.tenant().user();
        boolean mayDeadlock = holder.role != null && pending.role != null; // Each may have the pin of another shard.
        if (mayDeadlock || (!user.equals(holder.tenant().user()) && !user.equals(Tenant.SYSTEM.user()))) {
            pinBlocksOthers = true;
        }
        return true;
    }

    /** Returns whether the pin blocks a command of another user, or another attempt. Needs no lock. */
    boolean blocksOthers() {
        return pinBlocksOthers;
    }

    /** Ends the pin if this command has it. */
    void ended(PendingCommand command) {
        if (command == holder) {
            unpin();
        }
    }

    /** Ends the pin once it has lasted longer than {@link #PIN_NANOS}. */
    void unpinIfOld(long nowNanos) {
        if (nowNanos - pinnedSinceNanos > PIN_NANOS) {
            unpin();
        }
    }

    private void unpin() {
        holder = null;
        pinBlocksOthers = false;
        for (PendingCommand blocked : blockedByPin) {
            waiting.wake(blocked);
        }
        blockedByPin.clear();
    }
}
