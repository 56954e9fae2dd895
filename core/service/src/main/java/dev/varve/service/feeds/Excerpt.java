package dev.varve.service.feeds;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.Changes;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteVisitor;
import dev.varve.storage.memory.LazyBytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The decoded changes of some consecutive writes of a log, without messages. It has only the keys of a write with a
 * large value, and nothing of a write with very many keys. It ends before a write of several records. Immutable.
 */
final class Excerpt {

    private static final int WRITES_MAX = 1024;

    /** An excerpt ends when it has this much memory. Each of its writes has at most as much. */
    private static final int BYTES_MAX = 128 << 10;

    /** It also ends after values of this size, kept or not, so that no reader waits long for it. */
    private static final int READ_BYTES_MAX = 1 << 20;

    private static final int VALUE_BYTES_MAX = 4 << 10;

    /** The objects of a write or of a change. */
    private static final int OBJECT_BYTES = 112;

    /**
     * One write.
     *
     * @param changes show its changes to a visitor; null if they must be read from the log
     * @param next the place behind it
     */
    record Write(@Nullable List<Consumer<WriteVisitor>> changes, Changes.Place next) {}

    /** A key, and the index of a write that changes it. */
    @SuppressWarnings("ArrayRecordComponent") // Only the keys are compared.
    private record Changed(byte[] key, int write) {}

    private final List<Write> writes;
    private final long[] revisions;

    /** In the order of the keys, so that a reader of few keys does not pass the others. */
    private final List<Changed> changed;

    /** The writes that may concern any key. */
    private final BitSet wide;

    private final long bytes;

    private Excerpt(Collector found) {
        writes = found.writes;
        revisions = writes.stream().mapToLong(write -> write.next.position()).toArray();
        changed = found.changed;
        changed.sort((one, other) -> Arrays.compareUnsigned(one.key, other.key));
        wide = found.wide;
        bytes = found.bytes;
    }

    /** Reads the writes that follow a reader's place, at most up to a revision. The reader stays where it is. */
    static Excerpt read(Changes from, long lastRevision) {
        Collector found = new Collector();
        try (Changes log = from.fork()) {
            while (found.writes.size() < WRITES_MAX
                    && found.bytes < BYTES_MAX
                    && found.readBytes < READ_BYTES_MAX
                    && log.position() < lastRevision
                    && log.visitRecord(found)
                    && !log.isWithinWrite()) {
                found.endWrite(log.place());
            }
        } catch (StoreException e) {
            // The excerpt ends here. Each reader meets the failure by itself, if it lasts.
        }
        return new Excerpt(found);
    }

    /** The number of writes. */
    int size() {
        return revisions.length;
    }

    Write write(int index) {
        return writes.get(index);
    }

    /** The revision of the last write, or -1 if there is none. */
    long last() {
        return size() == 0 ? -1 : revisions[size() - 1];
    }

    /** Returns the index of the first write after a revision. */
    int indexAfter(long revision) {
        int found = Arrays.binarySearch(revisions, revision);
        return found < 0 ? -found - 1 : found + 1;
    }

    /** Returns the indexes of the writes that may change keys of a range. */
    BitSet concerning(KeyRange keys) {
        byte[] start = Descriptor.start(keys);
        int low = 0;
        for (int high = changed.size(); low < high; ) {
            int middle = (low + high) >>> 1;
            if (Arrays.compareUnsigned(changed.get(middle).key, start) < 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        BitSet found = new BitSet(size());
        found.or(wide);
        for (int i = low; i < changed.size() && keys.contains(changed.get(i).key); i++) {
            found.set(changed.get(i).write);
        }
        return found;
    }

    /** Its approximate memory. */
    long bytes() {
        return bytes;
    }

    /** Collects one write after the other. */
    private static final class Collector implements WriteVisitor {

        private final List<Write> writes = new ArrayList<>();
        private final List<Changed> changed = new ArrayList<>();
        private final BitSet wide = new BitSet();
        private long bytes = OBJECT_BYTES;

        // The current write.
        private final List<byte[]> keys = new ArrayList<>();
        private final List<Consumer<WriteVisitor>> changes = new ArrayList<>();
        private boolean concernsAll;
        private boolean isComplete = true;
        private long keyBytes;
        private long valueBytes;

        /** The size of the values of all writes so far. */
        private long readBytes;

        void endWrite(Changes.Place next) {
            wide.set(writes.size(), concernsAll);
            for (int i = 0; i < keys.size() && !concernsAll; i++) {
                changed.add(new Changed(keys.get(i), writes.size()));
            }
            writes.add(new Write(isComplete ? List.copyOf(changes) : null, next));
            bytes += OBJECT_BYTES + keyBytes + valueBytes;
            keys.clear();
            changes.clear();
            concernsAll = false;
            isComplete = true;
            keyBytes = 0;
            valueBytes = 0;
        }

        /** Notes a changed key, and returns whether its change is kept too. */
        private boolean note(byte[] key, int valueLength) {
            readBytes += valueLength;
            if (keyBytes + OBJECT_BYTES + key.length > BYTES_MAX) {
                concernsAll = true;
                isComplete = false;
            } else {
                keys.add(key);
                keyBytes += OBJECT_BYTES + key.length;
            }
            isComplete &= valueLength <= VALUE_BYTES_MAX && keyBytes + valueBytes + valueLength <= BYTES_MAX;
            valueBytes = isComplete ? valueBytes + valueLength : 0;
            return isComplete;
        }

        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
            if (note(key, LazyBytes.lengthOf(value))) {
                byte[] kept = value.get();
                changes.add(visitor -> visitor.put(key, isHead, () -> kept));
            }
        }

        @Override
        public void delete(byte[] key, boolean expired) {
            if (note(key, 0)) {
                changes.add(visitor -> visitor.delete(key, expired));
            }
        }

        @Override
        public void listedDelete(byte[] key, boolean expired) {
            if (note(key, 0)) {
                changes.add(visitor -> visitor.listedDelete(key, expired));
            }
        }

        @Override
        public void deleteRange(KeyRange range) {
            byte[] end = range.end();
            concernsAll = true;
            if (note(Descriptor.start(range), end == null ? 0 : end.length)) {
                changes.add(visitor -> visitor.deleteRange(range));
            }
        }

        @Override
        public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {
            readBytes += LazyBytes.lengthOf(message);
        }
    }
}
