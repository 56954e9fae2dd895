package dev.varve.systemtests.chaos;

import dev.varve.testkit.history.Operation;
import dev.varve.testkit.history.Outcome;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;

/**
 * Overwrites long values again and again, so that tables are written and merged and files collected meanwhile. They are
 * read only to compare the nodes.
 */
final class Filler implements Runnable {

    private static final int KEYS = 100;
    private static final long THINKING_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** With shards, all its values are archived, and restores replay them. */
    private static final int SLOWER_WITH_SHARDS = 5;

    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private final Chaos chaos;
    private final List<String> urls;
    private final RandomGenerator random;

    Filler(Chaos chaos, List<String> urls, RandomGenerator random) {
        this.chaos = chaos;
        this.urls = urls;
        this.random = random;
    }

    @Override
    public void run() {
        long thinking = THINKING_NANOS * (chaos.hasShards() ? SLOWER_WITH_SHARDS : 1);
        try {
            for (long i = 0; !chaos.stopped(); i++) {
                Operation put = Operation.put("filling/" + random.nextInt(KEYS), Payload.LONG + i);
                StoreClient.Answer answer =
                        chaos.http().send(urls.get(random.nextInt(urls.size())), put, null, StoreClient.Terms.USUAL);
                boolean served = answer.outcome().kind() == Outcome.Kind.DONE;
                LockSupport.parkNanos(served ? thinking : PAUSE_NANOS);
            }
        } catch (InterruptedException | RuntimeException e) {
            chaos.violation(Check.HARNESS, "the filler failed: " + e);
        }
    }
}
