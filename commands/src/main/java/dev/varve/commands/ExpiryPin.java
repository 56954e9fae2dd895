package dev.varve.commands;

import dev.varve.commands.sharing.Tenant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the {@link ExpiryTime} from advancing during one slow run, whose earlier run was dropped because a key expired.
 * Commands that must advance that time wait. Guarded by the sequencer's lock, except for {@link #blocksOthers}.
 */
final class ExpiryPin {

    /** For so long a run may keep the keys of other users from expiring. */
    private static final long PIN_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final StateReader state;
    private final WaitingCommands waiting;

    /** The slow run that pins the expiry time, or null. */
    private @Nullable Run pinningRun;

    private long pinnedSinceNanos;

    /** Whether that run blocks a command of another user. Written under the lock. */
    private volatile boolean pinBlocksOthers;

    /** The commands that must advance the expiry time, and wait for the end of that run. */
    private final List<PendingCommand> blockedByPin = new ArrayList<>();

    ExpiryPin(StateReader state, WaitingCommands waiting) {
        this.state = state;
        this.waiting = waiting;
    }

    /** Lets a run pin the expiry time, unless another run has pinned it. */
    void pin(Run run) {
        if (pinningRun == null) {
            pinningRun = run;
            pinnedSinceNanos = state.nanos();
        }
    }

    /** Makes a command wait if the expiry time is pinned. Returns whether the command waits. */
    boolean blocks(PendingCommand pending) {
        if (pinningRun == null) {
            return false;
        }
        waiting.enqueue(pending);
        blockedByPin.add(pending);
        pending.progress().state = Progress.State.AWAITS_PIN;
        String user = pending.tenant().user();
        if (!user.equals(pinningRun.pending.tenant().user()) && !user.equals(Tenant.SYSTEM.user())) {
            pinBlocksOthers = true;
        }
        return true;
    }

    /** Returns whether the pin blocks a command of another user. Needs no lock. */
    boolean blocksOthers() {
        return pinBlocksOthers;
    }

    /** Ends the pin if this run has it. */
    void ended(Run run) {
        if (run == pinningRun) {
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
        pinningRun = null;
        pinBlocksOthers = false;
        for (PendingCommand blocked : blockedByPin) {
            waiting.wake(blocked);
        }
        blockedByPin.clear();
    }
}
