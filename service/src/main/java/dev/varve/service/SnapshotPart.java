package dev.varve.service;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoredKeys;
import java.util.List;

/** Opens a snapshot of one shard, on this node or on another one. The receiver of the result must close it. */
final class SnapshotPart extends ShardPart<ShardSnapshot> {

    /** Stands for the revision of a lock if the read has none. */
    static final long UNLOCKED = -1;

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
                ranges, remote, remote::release, in.i64(), ReadCodec.flag(in), in.i64(), in.i64(), reads.nanos());
    }
}
