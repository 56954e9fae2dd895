package dev.varve.service;

import dev.varve.commands.Consistency;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.LockSet;
import dev.varve.commands.shards.Setback;
import dev.varve.commands.shards.ShardReply;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoredKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Opens a snapshot of one shard, on this node or on another one. The receiver of the result must close it. */
final class SnapshotPart extends ShardPart<ShardSnapshot> {

    /** Stands for the revision of a lock if the read has none. */
    static final long UNLOCKED = -1;

    /** Writes wait for the locks of a read, so a replica that is slower than this loses them. */
    static final long LOCKED_MILLIS_MAX = 2000;

    /** Whether the read is a scan, which first waits for the rows that are prepared by then. */
    private final boolean scans;

    /** The revision that the lock of the ranges has shown, or {@link #UNLOCKED}. */
    private final long locked;

    /** The shard is raised to this revision first. */
    private final long floor;

    SnapshotPart(
            ShardReads reads,
            Caller caller,
            ReadTerms terms,
            List<KeyRange> ranges,
            boolean scans,
            long locked,
            long floor) {
        super(reads, caller, terms, ranges);
        this.scans = scans;
        this.locked = locked;
        this.floor = floor;
    }

    /**
     * Opens a snapshot in each of some locked shards, and then confirms all locks, which ends them. If the result
     * succeeds, the snapshots show the locked keys at one moment. The locks end in any case. Runs on the read pool.
     *
     * @param rangesOf returns the ranges for the snapshot of a shard; none if the shard needs no snapshot
     */
    static CompletableFuture<Boolean> openLocked(
            ShardReads reads,
            Caller caller,
            LockSet locks,
            Function<Descriptor, List<KeyRange>> rangesOf,
            long floor,
            ShardSnapshots snapshots) {
        long deadlineNanos = reads.nanos() + TimeUnit.MILLISECONDS.toNanos(LOCKED_MILLIS_MAX);
        ReadTerms brief = new ReadTerms(Consistency.LINEARIZABLE, null, null, deadlineNanos);
        List<CompletableFuture<ShardSnapshot>> parts = new ArrayList<>();
        for (ShardReply.Locked shard : locks.shards()) {
            List<KeyRange> own = rangesOf.apply(shard.descriptor());
            if (!own.isEmpty()) {
                parts.add(new SnapshotPart(reads, caller, brief, own, false, shard.revision(), floor)
                        .run()
                        .thenApply(snapshots::add));
            }
        }
        CompletableFuture<Boolean> confirmed = new CompletableFuture<>();
        var _ = all(parts).whenComplete((_, failure) -> {
            if (failure != null) {
                locks.close();
                confirmed.completeExceptionally(failure);
            } else if (reads.has(ShardReads.PlantedBug.CONFIRMS_NO_LOCK)) {
                locks.close();
                confirmed.complete(true);
            } else {
                locks.confirm(setback -> {
                    if (setback == null) {
                        confirmed.complete(true);
                    } else {
                        confirmed.completeExceptionally(ServiceException.of(setback.failure()));
                    }
                });
            }
        });
        return confirmed;
    }

    /** Returns whether another attempt may succeed after a failure of parts, or of their locks if they have some. */
    static boolean mayPass(Throwable thrown, @Nullable LockSet locks) {
        ServiceException failure = ServiceException.ofFuture(thrown);
        Setback setback = locks == null ? null : locks.setback();
        return setback != null
                ? !setback.isFinal()
                : isOutdated(thrown) || failure.moved() != null || failure.concernsReplica();
    }

    @Override
    boolean needsRound() {
        return locked == UNLOCKED;
    }

    @Override
    void begin(Reading reading) {
        reading.requireOwn(hull());
        Runnable open = () -> reading.whenTimeIsLogged(() -> open(reading));
        reading.whenApplied(
                locked, () -> reading.whenRaised(floor, scans ? () -> reading.afterPrepared(ranges, open) : open));
    }

    private void open(Reading reading) {
        Runnable hold = reading.hold();
        try {
            open(reading, hold);
        } catch (RuntimeException | Error e) {
            hold.run();
            throw e;
        }
    }

    private void open(Reading reading, Runnable hold) {
        long settled = reading.settledRevision();
        reading.mark();
        Snapshot snapshot = reading.snapshot();
        try {
            reading.requireOwn(hull());
            reading.requireUsers();
            boolean metPrepared = ranges.stream().anyMatch(reading::meetsPrepared);
            complete(new ShardSnapshot(
                    ranges,
                    StoredKeys.of(snapshot),
                    new ShardSnapshot.Local(reading.replica, snapshot),
                    () -> {
                        snapshot.close();
                        hold.run();
                    },
                    metPrepared || reading.isStale() ? settled : snapshot.revision(),
                    metPrepared,
                    reading.lag,
                    reading.replica.timeMicros(),
                    reads.nanos()));
        } catch (RuntimeException e) {
            snapshot.close();
            throw e;
        }
    }

    @Override
    boolean ask(BodyWriter out) {
        ReadCodec.flag(ask(out, ReadCodec.SNAPSHOT), scans).i64(locked).i64(floor);
        return true;
    }

    static SnapshotPart received(ShardReads reads, Caller caller, ReadTerms terms, BodyReader in) {
        return new SnapshotPart(reads, caller, terms, ranges(in), ReadCodec.flag(in), in.i64(), in.i64());
    }

    @Override
    void write(ShardSnapshot snapshot, BodyWriter out) {
        out.i64(reads.others().lend(snapshot, caller.tenant())).i64(snapshot.revision());
        ReadCodec.flag(out, snapshot.metPrepared()).i64(snapshot.lag()).i64(snapshot.timeMicros(reads.nanos()));
    }

    @Override
    ShardSnapshot read(BodyReader in, int shard, String node) {
        RemoteSnapshot remote = new RemoteSnapshot(reads, shard, node, in.i64());
        remote.keep();
        return new ShardSnapshot(
                ranges, remote, null, remote::release, in.i64(), ReadCodec.flag(in), in.i64(), in.i64(), reads.nanos());
    }
}
