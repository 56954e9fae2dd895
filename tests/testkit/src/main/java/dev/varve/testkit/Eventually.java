package dev.varve.testkit;

import dev.varve.storage.io.Ticker;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * Waits for a condition that other threads or processes make true.
 *
 * @param patience the time after which the wait fails
 * @param pause the time between two checks of the condition
 */
public record Eventually(Duration patience, Duration pause) {

    public static final Eventually USUAL = new Eventually(Duration.ofMinutes(1), Duration.ofMillis(5));

    /** Waits for at most a minute. */
    public static void until(String what, Callable<Boolean> condition) {
        USUAL.await(what, condition, () -> "");
    }

    /** Waits, and puts {@code state} into the message of a failure. */
    public void await(String what, Callable<Boolean> condition, Supplier<String> state) {
        if (!holds(condition)) {
            String message = "not within " + patience.toSeconds() + " s: " + what + "\n" + state.get();
            throw new AssertionError(message.stripTrailing());
        }
    }

    /** Returns whether the condition has become true in time. */
    public boolean holds(Callable<Boolean> condition) {
        long end = Ticker.system().nanos() + patience.toNanos();
        while (!check(condition)) {
            if (Ticker.system().nanos() - end > 0) {
                return false;
            }
            LockSupport.parkNanos(pause.toNanos());
        }
        return true;
    }

    private static boolean check(Callable<Boolean> condition) {
        try {
            return condition.call();
        } catch (RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new AssertionError("the condition cannot be checked: " + e, e);
        }
    }
}
