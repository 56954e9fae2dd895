package dev.varve.shardserver.reads;

import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.sharding.protocol.RemoteKeys;
import dev.varve.sharding.protocol.TwoRounds;
import dev.varve.sharding.protocol.TwoRounds.Wanted;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The named keys of a read, as {@link TwoRounds} have found them. Any other question stops the read. Immutable. */
final class FetchedKeys implements StoredKeys {

    /** Ends the operations, which must then run under locks, or under further ones. */
    static final class NeedsLocks extends Error {
        private static final long serialVersionUID = 1L;

        /** The key that was not named, if that is the cause. */
        final byte @Nullable [] key;

        /** The ranges that were to be scanned, if that is the cause. */
        final transient List<KeyRange> ranges;

        NeedsLocks() {
            this(null, List.of());
        }

        NeedsLocks(byte @Nullable [] key, List<KeyRange> ranges) {
            super("the read needs locks", null, false, false);
            this.key = key;
            this.ranges = ranges;
        }
    }

    /** The distinct keys that some operations name. */
    static final class Names {
        final List<Wanted> wanted = new ArrayList<>();

        /** Their {@link LockMemory}. */
        long lockBytes;

        private final Map<ByteBuffer, Integer> positions = new HashMap<>();

        /** A script does not say which values it needs, so it gets the short ones. */
        Names(List<Operation> operations) {
            for (Operation operation : operations) {
                int lengthMax = operation.returnsValue() ? ReadCodec.FREE_BYTES : -1;
                operation.keys().forEach(key -> add(key, lengthMax));
                operation.keysWithValue().forEach(key -> add(key, Integer.MAX_VALUE));
            }
        }

        private void add(byte[] key, int lengthMax) {
            Integer position = positions.putIfAbsent(ByteBuffer.wrap(key), wanted.size());
            if (position == null) {
                wanted.add(new Wanted(key, lengthMax));
                lockBytes += LockMemory.bytesOf(key);
            } else if (wanted.get(position).lengthMax() < lengthMax) {
                wanted.set(position, new Wanted(key, lengthMax));
            }
        }
    }

    private final Names names;
    private final List<@Nullable Stored> found;

    /** @param found one for each wanted key */
    FetchedKeys(Names names, List<@Nullable Stored> found) {
        this.names = names;
        this.found = found;
    }

    private @Nullable Stored named(byte[] key) {
        Integer position = names.positions.get(ByteBuffer.wrap(key));
        if (position == null) {
            throw new NeedsLocks(key, List.of());
        }
        return found.get(position);
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        Stored stored = named(key);
        if (stored == null || (!stored.isHead() && stored.length() > lengthMax)) {
            return find(key, resident);
        }
        Head head = Head.of(stored);
        // Only a lock says up to which time the fields of a hash have expired.
        if (stored.value() == null || (head != null && head.fieldsDueMicros() != 0)) {
            throw new NeedsLocks();
        }
        return stored;
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        Stored stored = named(key);
        return stored == null ? null : RemoteKeys.withoutValue(stored);
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        throw new NeedsLocks();
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        throw new NeedsLocks();
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        throw new NeedsLocks();
    }
}
