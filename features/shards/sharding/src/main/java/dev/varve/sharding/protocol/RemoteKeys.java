package dev.varve.sharding.protocol;

import dev.varve.sequencer.operations.UnchangedCount;
import dev.varve.sequencer.operations.UnchangedSince;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.protocol.ShardReply.Entries;
import dev.varve.sharding.protocol.ShardReply.Locked;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.RowKeys;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads keys and rows under the locks of a {@link LockSet}, from the leaders of their shards. A key that is not locked
 * yet is tried first. A key that is shown has not expired, whatever the clock of this node says about its deadline.
 *
 * <p>A resident read answers from what has come with the locks. Any other read waits for a reply. A cursor over keys
 * needs the lock of its range, and leaves out the home. One thread at a time uses this object.
 */
public final class RemoteKeys implements StoredKeys {

    private final LockSet locks;
    private final Consumer<Setback> stop;
    private @Nullable ScannedPages scanned;

    /** Creates keys whose reads fail once the locks have a {@link LockSet#setback}. */
    public RemoteKeys(LockSet locks) {
        this(locks, _ -> {});
    }

    /**
     * Creates keys for a run that operations must not continue after a setback.
     *
     * @param stop is called before a read fails for a setback, and may throw something else
     */
    public RemoteKeys(LockSet locks, Consumer<Setback> stop) {
        this.locks = locks;
        this.stop = stop;
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        Stored found = locked(key, resident);
        if (found == null || found.isCold() || (!found.isHead() && found.length() > lengthMax)) {
            return found == null ? null : withoutValue(found);
        } else if (found.value() != null) {
            return found;
        }
        if (resident) {
            return Stored.COLD;
        }
        Stored ahead = locks.readAhead(key);
        return ahead != null ? ahead : get(key, false, key, lengthMax);
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        Stored found = locked(key, resident);
        return found == null ? null : withoutValue(found);
    }

    @Override
    public @Nullable Boolean isIndexed(byte[] key, long deadlineMicros, boolean resident) {
        Stored found = locked(key, resident);
        if (found != null && found.isCold()) {
            return null;
        }
        return found != null && found.deadlineMicros() == deadlineMicros && locks.isIndexed(key);
    }

    public static Stored withoutValue(Stored key) {
        return key.value() == null
                ? key
                : new Stored(key.revision(), key.deadlineMicros(), key.isHead(), key.length(), null);
    }

    /** Returns a key as its lock has shown it. */
    private @Nullable Stored locked(byte[] key, boolean resident) {
        requireLocks();
        Optional<Stored> shown = locks.shown(key);
        while (shown == null) {
            if (resident) {
                return Stored.COLD;
            }
            locks.lockUnnamed(key);
            requireLocks();
            shown = locks.shown(key);
        }
        if (shown.isPresent() && shown.get().isCold()) {
            throw new StoreException(
                    StoreException.Kind.IO,
                    "the leader of shard " + locks.lockOf(key).descriptor().id()
                            + " cannot read a key; `varve doctor` names the damage");
        }
        return shown.orElse(null);
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        return resident ? Stored.COLD : get(RowKeys.key(rowKey), true, rowKey, lengthMax);
    }

    private @Nullable Stored get(byte[] owner, boolean isRow, byte[] key, int lengthMax) {
        Locked lock = lockOf(owner);
        Entries found =
                ask(lock.descriptor().id(), new ShardRequest.Get(locks.attempt, lock.lock(), isRow, key, lengthMax));
        return found.items().isEmpty() ? null : found.items().getFirst().stored();
    }

    private Locked lockOf(byte[] key) {
        var _ = locked(key, false);
        return locks.lockOf(key);
    }

    /** Walks rows that belong to one key. */
    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        boolean descending = order == Order.DESCENDING;
        RemoteCursor.Pages pages = (piece, itemsMax) -> {
            Locked lock = lockOf(RowKeys.key(from));
            byte[] start = Descriptor.start(piece.range());
            byte[] end = Objects.requireNonNull(piece.range().end());
            return ask(
                    lock.descriptor().id(),
                    new ShardRequest.Walk(locks.attempt, lock.lock(), start, end, descending, itemsMax));
        };
        List<LockSet.Piece> all = List.of(new LockSet.Piece(Descriptor.NO_PARENT, new KeyRange(from, to)));
        return new RemoteCursor(all, descending, pages, rowKey -> row(rowKey, Integer.MAX_VALUE, false));
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        boolean descending = order == Order.DESCENDING;
        return keys(range, descending, pagesOfKeys(descending));
    }

    /**
     * Walks keys in ascending order, and uses the pages of earlier such walks again.
     *
     * @param reserve is called when {@link #scannedBytes} may have grown, and may stop the run
     */
    public StoredCursor scan(KeyRange range, Runnable reserve) {
        ScannedPages pages = scanned == null ? new ScannedPages(pagesOfKeys(false)) : scanned;
        scanned = pages;
        return keys(range, false, (piece, itemsMax) -> pages.read(piece, itemsMax, reserve));
    }

    /** Returns the memory of the pages that {@link #scan} keeps. */
    public long scannedBytes() {
        return scanned == null ? 0 : scanned.sizeBytes();
    }

    private RemoteCursor.Pages pagesOfKeys(boolean descending) {
        return (piece, itemsMax) ->
                ask(piece.shard(), new ShardRequest.Scan(locks.tenant, piece.range(), descending, itemsMax));
    }

    private StoredCursor keys(KeyRange range, boolean descending, RemoteCursor.Pages pages) {
        List<LockSet.Piece> pieces = locks.pieces(range);
        requireLocks();
        return new RemoteCursor(pieces, descending, pages, key -> key(key, Integer.MAX_VALUE, false));
    }

    /** Asks questions about locked keys. */
    public UnchangedCount countUnchanged(List<UnchangedSince> questions) {
        requireLocks();
        UnchangedCount all = new UnchangedCount(questions.size(), false);
        for (Locked lock : locks.shards()) {
            List<Integer> own = IntStream.range(0, all.held())
                    .filter(i ->
                            lock.descriptor().range().overlaps(questions.get(i).range()))
                    .boxed()
                    .toList();
            for (List<Integer> sent :
                    ShardRequest.Check.inMessages(own, i -> questions.get(i).range())) {
                UnchangedCount count =
                        countUnchanged(lock, sent.stream().map(questions::get).toList());
                if (count.held() < sent.size()) {
                    all = new UnchangedCount(sent.get(count.held()), count.isTooOld());
                    break;
                }
            }
        }
        return all;
    }

    private UnchangedCount countUnchanged(Locked lock, List<UnchangedSince> questions) {
        Descriptor shard = lock.descriptor();
        List<UnchangedSince> clipped = questions.stream()
                .map(each -> new UnchangedSince(shard.clip(each.range()), each.revision(), each.isAbsent()))
                .toList();
        ShardReply reply = locks.ask(shard.id(), new ShardRequest.Check(locks.attempt, lock.lock(), clipped));
        if (reply instanceof ShardReply.Done(long count)) {
            return UnchangedCount.decode(count);
        }
        throw failure(locks.note(shard.id(), reply));
    }

    private Entries ask(int shard, ShardRequest request) {
        requireLocks();
        ShardReply reply = locks.ask(shard, request);
        if (reply instanceof Entries entries) {
            return entries;
        }
        throw failure(locks.note(shard, reply));
    }

    private void requireLocks() {
        Setback setback = locks.obstacle();
        if (setback != null) {
            throw failure(setback);
        }
    }

    private StoreException failure(Setback setback) {
        stop.accept(setback);
        return setback.failure();
    }
}
