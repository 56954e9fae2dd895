package dev.varve.commands;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.LockSet;
import dev.varve.commands.shards.RemoteKeys;
import dev.varve.commands.shards.SentPieces;
import dev.varve.commands.shards.Setback;
import dev.varve.commands.shards.ShardRequest;
import dev.varve.commands.shards.Slice;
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
 * The access of one {@link Run} to the keys of other shards. A run without locks stops at its first foreign key, and
 * its command becomes a {@link SpanningWrite}. Not thread-safe.
 */
final class ForeignKeys {

    /** A slice of this size fits the heap of any participant. */
    private static final int WHOLE_BYTES_MAX = 2 << 20;

    /** The descriptor when the run began. A split drops the run. */
    final Descriptor home;

    private final ShardLeader leader;
    private final PriorState prior;
    private final @Nullable LockSet locks;
    private final @Nullable RemoteKeys remote;

    ForeignKeys(ShardLeader leader, PriorState prior, @Nullable LockSet locks) {
        this.home = leader.descriptor();
        this.leader = leader;
        this.prior = prior;
        this.locks = locks;
        this.remote = locks == null
                ? null
                : new RemoteKeys(locks, _ -> {
                    throw prior.stop(RunBudget.Wait.SHARD);
                });
    }

    /** Returns whether the run belongs to a spanning write. */
    boolean spans() {
        return locks != null;
    }

    /** Returns whether a key belongs to the copy that the home makes for a merge. Opening an intake drops the run. */
    boolean isCopied(byte[] key) {
        return leader.isCopied(key);
    }

    boolean hasIntake() {
        return leader.hasIntake();
    }

    /** Returns the foreign keys, or stops the run. */
    StoredKeys keys() {
        return remote();
    }

    private RemoteKeys remote() {
        if (remote == null) {
            throw prior.stop(RunBudget.Wait.SHARD);
        }
        return remote;
    }

    /** See {@link LockSet#lockedMicros}. */
    long lockedMicros(byte[] key) {
        return locks == null ? 0 : locks.lockedMicros(key);
    }

    /** Returns the memory of the keys that are locked, and of the pages that scans keep. */
    long sizeBytes() {
        return locks == null || remote == null ? 0 : locks.sizeBytes() + remote.scannedBytes();
    }

    /** Cuts a range into its parts below, in and above the home. */
    List<KeyRange> parts(KeyRange range) {
        byte[] end = home.range().end();
        return Stream.of(
                        Descriptor.intersection(range, new KeyRange(null, Descriptor.start(home.range()))),
                        home.clip(range),
                        end == null ? new KeyRange(new byte[0], new byte[0]) : KeyRange.atLeast(end))
                .map(part -> Descriptor.intersection(range, part))
                .filter(part -> !part.isEmpty())
                .toList();
    }

    /** Walks one of these parts, which the command holds. */
    StoredCursor scan(KeyRange part, StoredKeys own) {
        return home.has(part)
                ? own.keys(part, Order.ASCENDING, false)
                : remote().scan(part, () -> prior.hold(prior.readBytes));
    }

    /** See {@link RemoteKeys#countUnchanged}. */
    int countUnchanged(List<ShardRequest.Since> questions) {
        return remote().countUnchanged(questions);
    }

    // ---- Large writes ----

    /** Returns the size from which a spanning write sends new collections in pieces. */
    static long wholeBytesMax(StateReader state) {
        return Math.min(Slices.heapBytesMax(state), WHOLE_BYTES_MAX);
    }

    /** Returns the sender of the pieces of a spanning write. */
    SentPieces pieces() {
        return Objects.requireNonNull(locks).sentPieces();
    }

    /** Writes a piece in the shard of a foreign key, or stops the run. */
    void writePiece(byte[] key, WriteBatch rows) {
        Slice slice = Slice.of(leader.steps.proposer().encode(rows), false);
        prior.beforeDisk();
        Setback setback = pieces().send(key, slice, () -> prior.command.ifLate(prior.state) != null);
        var _ = prior.afterWait();
        if (setback != null) {
            throw prior.stop(RunBudget.Wait.SHARD);
        }
    }

    /** Returns the remedy for a spanning write that is too large. */
    String remedy() {
        return KeepAdvice.of(prior.command, Objects.requireNonNull(locks));
    }

    /** Returns the failure of a spanning write that exceeds one batch. */
    static StoreException tooLarge(String verb, long bytes, long bytesMax, String remedy) {
        return new StoreException(
                StoreException.Kind.TOO_LARGE,
                "the write has keys in several shards and would " + verb + " at least " + bytes
                        + " bytes, the limit is " + bytesMax
                        + " (--max-batch-bytes); nothing was written. " + remedy);
    }
}
