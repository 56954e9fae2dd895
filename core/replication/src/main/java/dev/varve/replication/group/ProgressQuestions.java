package dev.varve.replication.group;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.ProgressCodec;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.WaitObserver;
import dev.varve.storage.io.Ticker;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * Asks the leader about the forwarded commands of a {@link CommandRouter} that have had no answer for a while. It
 * reports their progress to their {@link WaitObserver}s. These may move the deadlines, which the next question brings
 * to the leader. Thread-safe; it uses the router's lock.
 */
final class ProgressQuestions {

    /** The leader is asked about a command that has had no answer for so long, and then again after each such pause. */
    private static final long PROGRESS_MILLIS = 100;

    private final CommandRouter router;
    private final CommandRouter.Ways ways;
    private final Ticker ticker;

    /** True from when a question about progress is scheduled until it has ended. */
    @GuardedBy("router.lock")
    private boolean asking;

    ProgressQuestions(CommandRouter router, CommandRouter.Ways ways, Ticker ticker) {
        this.router = router;
        this.ways = ways;
        this.ticker = ticker;
    }

    /** Schedules a question, unless one is scheduled or under way. */
    @SuppressWarnings("GuardedBy") // The caller holds the lock.
    void askLater() {
        if (!asking) {
            asking = true;
            ways.later(this::askForProgress, PROGRESS_MILLIS);
        }
    }

    private void askForProgress() {
        String leader = ways.leader();
        long now = ticker.nanos();
        long sentBy = now - TimeUnit.MILLISECONDS.toNanos(PROGRESS_MILLIS);
        List<RoutedCommand> slow;
        List<CallLink> links = new ArrayList<>();
        List<ProgressCodec.Awaited> question = new ArrayList<>();
        router.lock.lock();
        try {
            slow = router.unanswered()
                    .filter(routed -> sentBy - routed.forwardedNanos >= 0 && Objects.equals(leader, routed.target))
                    .toList();
            for (RoutedCommand routed : slow) {
                RequestId id = Objects.requireNonNull(routed.command.request());
                question.add(new ProgressCodec.Awaited(ProgressCodec.name(id), routed.timeoutMillis(now)));
                links.add(routed.link());
            }
        } finally {
            router.lock.unlock();
        }
        if (leader != null && !slow.isEmpty()) {
            ways.askForProgress(leader, question, ageMillis -> progressed(links, ageMillis, now));
        } else {
            progressed(List.of(), new int[0], now);
        }
    }

    /** Notifies the observers. A command that waits for a place advances as half of the slow commands do. */
    private void progressed(List<CallLink> slow, int[] ageMillis, long askedNanos) {
        int[] sorted = IntStream.of(ageMillis).sorted().toArray();
        int median = sorted.length == 0 ? ProgressCodec.NEVER : sorted[sorted.length / 2];
        router.lock.lock();
        try {
            for (int i = 0; i < ageMillis.length; i++) {
                if (ageMillis[i] != ProgressCodec.NEVER) {
                    slow.get(i).advanced(askedNanos - TimeUnit.MILLISECONDS.toNanos(ageMillis[i]));
                }
            }
            if (median != ProgressCodec.NEVER) {
                router.waitingCommands()
                        .forEach(routed -> routed.advanced(askedNanos - TimeUnit.MILLISECONDS.toNanos(median)));
            }
            asking = false;
            if (router.hasForwarded()) {
                askLater();
            }
        } finally {
            router.lock.unlock();
        }
    }
}
