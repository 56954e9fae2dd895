package dev.varve.sharding.leader;

import dev.varve.sequencer.ForeignKeys;
import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.RunState;
import dev.varve.sequencer.operations.UnchangedCount;
import dev.varve.sequencer.operations.UnchangedSince;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.sharding.protocol.RemoteKeys;
import dev.varve.sharding.protocol.Setback;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes foreign keys for one run, under the {@link LockSet} of its {@link SpanningWrite}. The run of an
 * ordinary command has no locks. Not thread-safe.
 */
final class RemoteAccess implements ForeignKeys {

    /** A slice of this size fits the heap of any participant. */
    private static final int WHOLE_BYTES_MAX = 2 << 20;

    private final Descriptor home;
    private final ShardLeader leader;
    private final PendingCommand pending;
    private final RunState run;
    private final @Nullable LockSet locks;
    private final @Nullable RemoteKeys remote;

    RemoteAccess(ShardLeader leader, PendingCommand pending, RunState run, @Nullable LockSet locks) {
        this.home = leader.descriptor();
        this.leader = leader;
        this.pending = pending;
        this.run = run;
        this.locks = locks;
        this.remote = locks == null
                ? null
                : new RemoteKeys(locks, _ -> {
                    throw run.stopForLocks();
                });
    }

    @Override
    public Descriptor home() {
        return home;
    }

    @Override
    public boolean spans() {
        return locks != null;
    }

    @Override
    public boolean isCopied(byte[] key) {
        return leader.isCopied(key);
    }

    @Override
    public boolean hasIntake() {
        return leader.hasIntake();
    }

    @Override
    public StoredKeys keys() {
        return remote();
    }

    private RemoteKeys remote() {
        if (remote == null) {
            throw run.stopForLocks();
        }
        return remote;
    }

    @Override
    public long lockedMicros(byte[] key) {
        return locks == null ? 0 : locks.lockedMicros(key);
    }

    @Override
    public long lostEnd(byte[] key) {
        return Objects.requireNonNull(locks).lockOf(key).lostEnd();
    }

    @Override
    public long sizeBytes() {
        return locks == null || remote == null ? 0 : locks.sizeBytes() + remote.scannedBytes();
    }

    @Override
    public List<KeyRange> parts(KeyRange range) {
        byte[] end = home.range().end();
        return Stream.of(
                        Descriptor.intersection(range, new KeyRange(null, Descriptor.start(home.range()))),
                        home.clip(range),
                        end == null ? new KeyRange(new byte[0], new byte[0]) : KeyRange.atLeast(end))
                .map(part -> Descriptor.intersection(range, part))
                .filter(part -> !part.isEmpty())
                .toList();
    }

    @Override
    public StoredCursor scan(KeyRange part, StoredKeys own) {
        return home.has(part) ? own.keys(part, Order.ASCENDING, false) : remote().scan(part, run::holdForeignKeys);
    }

    @Override
    public UnchangedCount countUnchanged(List<UnchangedSince> questions) {
        return remote().countUnchanged(questions);
    }

    @Override
    public long wholeBytesMax() {
        return Math.min(Slices.heapBytesMax(leader.steps.state()), WHOLE_BYTES_MAX);
    }

    @Override
    public void beginPieces() {
        Objects.requireNonNull(locks).sentPieces().begin();
    }

    @Override
    public void writePiece(byte[] key, WriteBatch rows) {
        Slice slice = Slice.of(leader.steps.proposer().encode(rows), false);
        run.beforeDisk();
        Setback setback = Objects.requireNonNull(locks)
                .sentPieces()
                .send(key, slice, () -> pending.isLateAt(leader.steps.state().nanos()));
        var _ = run.afterWait();
        if (setback != null) {
            throw run.stopForLocks();
        }
    }

    @Override
    public StoreException tooLarge(String verb, long bytes, long bytesMax) {
        return Slices.tooLarge(verb, bytes, bytesMax, KeepAdvice.of(pending, Objects.requireNonNull(locks)));
    }
}
