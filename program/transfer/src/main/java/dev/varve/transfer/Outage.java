package dev.varve.transfer;

import dev.varve.client.ClientOptions;
import dev.varve.client.InterruptedAnswerException;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.OverloadedException;
import dev.varve.client.RefusedException;
import dev.varve.client.UnreachableException;
import dev.varve.client.VarveException;
import dev.varve.protocol.ErrorCode;
import dev.varve.storage.io.Ticker;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Patience with a server that is away: decides whether a failed request is worth another attempt, and says when the
 * server goes and comes back. Shared by all requests in flight; thread-safe.
 */
public final class Outage {

    private static final Duration PAUSE = Duration.ofMillis(250);
    private static final Duration SILENT_RETRIES_MAX = Duration.ofSeconds(1);
    private static final int DISK_FULL = 507;

    private final Duration wait;
    private final Ticker ticker;
    private final Consumer<String> say;
    private @Nullable Long beganAt;

    /**
     * Nobody has failed yet.
     *
     * @param wait how long the server may be away
     * @param ticker measures that
     * @param say tells people
     */
    public Outage(Duration wait, Ticker ticker, Consumer<String> say) {
        this.wait = wait;
        this.ticker = ticker;
        this.say = say;
    }

    /** Options by which a client repeats a request only briefly by itself, so that longer outages are reported. */
    public static ClientOptions clientOptions(Duration wait) {
        return ClientOptions.defaults()
                .withRetryFor(wait.compareTo(SILENT_RETRIES_MAX) < 0 ? wait : SILENT_RETRIES_MAX);
    }

    /** Returns the same patience for other requests. Answers to the requests of this outage do not renew it. */
    public Outage separate() {
        return new Outage(wait, ticker, say);
    }

    /** A request was answered: the server is there. */
    public synchronized void answered() {
        if (beganAt != null) {
            say.accept("The server answers again after "
                    + Duration.ofNanos(ticker.nanos() - beganAt).toSeconds() + " s.");
            beganAt = null;
        }
    }

    /**
     * Waits a moment before the next attempt.
     *
     * @throws VarveException the failure itself, if another attempt would not help or the patience is at its end
     */
    public void pauseOrThrow(VarveException failure) {
        if (!mayPass(failure) || !pause(sentence(failure))) {
            throw failure;
        }
    }

    /**
     * Waits a moment before the next attempt. Returns false if the patience is at its end.
     *
     * @param trouble a sentence, which is shown if the outage begins with it
     */
    public boolean pause(String trouble) {
        synchronized (this) {
            long now = ticker.nanos();
            if (beganAt == null) {
                beganAt = now;
                if (wait.isPositive()) {
                    say.accept(trouble + " Retrying for up to " + Wording.duration(wait) + ".");
                }
            }
            if (now - beganAt >= wait.toNanos()) {
                return false;
            }
        }
        try {
            Thread.sleep(PAUSE);
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private static String sentence(VarveException failure) {
        String message = String.valueOf(failure.getMessage());
        return message.endsWith(".") ? message : message + ".";
    }

    private static boolean mayPass(VarveException failure) {
        return switch (failure) {
            case UnreachableException e -> true;
            case OverloadedException e -> true;
            case OutcomeUnknownException e -> true;
            case InterruptedAnswerException e -> true;
            case RefusedException e -> e.status() == DISK_FULL && !e.code().equals(ErrorCode.QUOTA_EXCEEDED.code());
            default -> false;
        };
    }
}
