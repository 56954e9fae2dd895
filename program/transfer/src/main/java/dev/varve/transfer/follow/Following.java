package dev.varve.transfer.follow;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.redis.KeyMapping;
import dev.varve.transfer.redis.OwnStore;
import dev.varve.transfer.redis.Promotions;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** Follows all masters of a Redis until the user stops it, and then finishes the move. */
public final class Following {

    private static final long SAMPLE_MILLIS = 250;
    private static final String STILL_WRITTEN = "They cannot be compared while Redis takes writes.";

    private final Move move;
    private final RedisAddress address;
    private final RedisSource.Connector connector;
    private final Promotions promotions;
    private final StoredReplicas replicas;
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private volatile boolean isOrderedToStop;

    /** The followers learn of the order only when the {@link SourceWatch} has begun. */
    private volatile boolean isStopping;

    public Following(Move move, RedisAddress address, RedisSource.Connector connector, Promotions promotions) {
        this.move = move;
        this.address = address;
        this.connector = connector;
        this.promotions = promotions;
        this.replicas = new StoredReplicas(move.target(), move.scope().mapping(), promotions);
    }

    /** Lets {@link #run} apply all that the source has now, and take the last step. For any thread. */
    public void stop() {
        isOrderedToStop = true;
    }

    /** Returns when the move is finished. An interrupt of this thread, while it shows the lag, is a {@link #stop}. */
    public void run(OwnStore target) {
        Masters masters = new Masters(address, connector, promotions, target);
        SourceWatch watch = new SourceWatch(move, masters);
        watch.requireAllDatabases();
        move.countSourceBy(watch::keys);
        move.compareStreamsAtEnd();
        if (move.begin(address.toString(), masters.slots(), masters::histories)) {
            if (masters.slots().size() > 1) {
                move.display()
                        .say("This is a Redis Cluster. Import follows its "
                                + masters.slots().size() + " masters.");
            }
            replicas.load();
            move.onState(replicas::save);
            follow(masters, watch);
            try {
                masters.refresh(); // A new master could have keys that no stream has brought.
            } catch (IOException e) {
                throw RedisSource.unreachable(address, e);
            }
            watch.requireAllDatabases();
            requireRest(watch);
            watch.requireNoPromotion();
            move.requireNoEviction();
            move.requireNoOtherWriter();
            requireUnchangedTarget(watch, false);
            if (!move.leavesOut(Loss.Kind.WRITES) || watch.writes() == null) {
                watch.requireEqualStreams();
                requireEqualContents(watch);
            } else {
                watch.allowUncomparedStreams();
                new ContentCheck(move).sayUncompared(STILL_WRITTEN);
            }
        } else {
            replicas.load();
            watch.begin();
            if (move.hasOtherFingerprint(watch.fingerprint())) {
                move.missed("Redis was restarted or has taken writes since the last step began.");
            }
        }
        move.finish(watch.fingerprint(), () -> {
            for (Loss loss : watch.newPromotions()) {
                if (move.leavesOut(loss.kind())) {
                    move.allow(loss);
                } else {
                    move.missed(loss.message());
                }
            }
            String writes = watch.writes();
            if (writes != null) {
                move.missed(writes);
            } else {
                requireUnchangedTarget(watch, true);
                watch.warnOfIdleWriters();
            }
        });
    }

    private void requireEqualContents(SourceWatch watch) {
        KeyMapping mapping = move.scope().mapping();
        ContentCheck check = new ContentCheck(move);
        String change = check.run(() -> new RedisSource(
                address,
                connector,
                promotions,
                null,
                mapping.allDatabases(),
                mapping.prefix(),
                move.patience(),
                move.ticker(),
                _ -> {}));
        requireRest(watch); // A late write to the source explains a difference, and the move can still get it.
        if (change != null && watch.writes() != null) {
            check.sayUncompared(STILL_WRITTEN);
        } else {
            requireNoChange(change, false);
        }
    }

    private void requireUnchangedTarget(SourceWatch watch, boolean isLastStep) {
        requireNoChange(watch.changeOfTarget(isLastStep), isLastStep);
    }

    private void requireNoChange(@Nullable String change, boolean isLastStep) {
        if (change != null) {
            String mirror = move.skipsMirror() && !isLastStep
                    ? " --mirror has deleted nothing, because this run has continued an unfinished move. That needs --restart."
                    : "";
            throw move.impasse(
                    change + mirror + " Stop that program, and copy again with --restart"
                            + (isLastStep ? " --mirror --yes --replace-live-data" : "")
                            + ". To keep the data as they are, add --finish.",
                    null);
        }
    }

    /** Before the last step, the move can still get the writes. */
    private void requireRest(SourceWatch watch) {
        if (move.leavesOut(Loss.Kind.WRITES)) {
            return;
        }
        watch.awaitRest();
        String writes = watch.writes();
        if (writes != null) {
            String remedy = " Stop the writers, and repeat the command. Varve would lack their next writes.";
            throw new TransferException(new Loss(Loss.Kind.WRITES, writes + remedy).refusal());
        }
    }

    private void follow(Masters masters, SourceWatch watch) {
        ReentrantLock copying = new ReentrantLock(true);
        CountDownLatch running = new CountDownLatch(masters.slots().size());
        List<Follower> followers = new ArrayList<>();
        for (Slots slots : masters.slots()) {
            Follower follower = new Follower(move, masters, slots, () -> isStopping, copying);
            followers.add(follower);
            Thread.ofPlatform().name("varve-follow").daemon().start(() -> {
                try {
                    follower.run();
                } catch (RuntimeException | Error e) {
                    failure.compareAndSet(null, e);
                } finally {
                    running.countDown();
                }
            });
        }
        try {
            while (!hasEnded(running) && failure.get() == null) {
                if (isOrderedToStop && !isStopping) {
                    watch.begin();
                    isStopping = true;
                }
                if (move.hasOtherWriter()) {
                    move.requireNoOtherWriter();
                }
                showLag(followers);
                move.onState(replicas::save); // The samples of the lag also show new replicas.
            }
        } catch (RuntimeException e) {
            failure.compareAndSet(null, e);
        } finally {
            followers.forEach(Follower::close);
        }
        while (!hasEnded(running)) {
            // The others end their writes, so that none comes after the report of the failure.
        }
        if (failure.get() instanceof RuntimeException exception) {
            throw exception;
        } else if (failure.get() instanceof Error error) {
            throw error;
        }
    }

    private boolean hasEnded(CountDownLatch running) {
        try {
            return running.await(SAMPLE_MILLIS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            stop();
            return false;
        }
    }

    private void showLag(List<Follower> followers) {
        LongSummaryStatistics lags =
                followers.stream().mapToLong(Follower::lagNanos).summaryStatistics();
        if (lags.getMin() >= 0 && !isOrderedToStop) {
            move.display().lag(lags.getMax());
        }
    }
}
