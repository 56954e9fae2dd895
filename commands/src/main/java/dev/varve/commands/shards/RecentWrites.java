package dev.varve.commands.shards;

import dev.varve.commands.shards.TwoRounds.Mark;
import dev.varve.commands.shards.TwoRounds.Shown;
import dev.varve.commands.shards.TwoRounds.Wanted;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The answers of one replica to the {@link TwoRounds} of reads. A key that exists has the revision of its last write in
 * the index. An absent key has none, so a fixed table keeps the revisions of deletes by the hash of the key. The table
 * errs only towards "changed".
 *
 * <p>Thread-safe. A delete enters the table before it becomes visible, so a reader looks at the table last.
 */
public final class RecentWrites {

    /** The table takes 32 KiB. */
    private static final int SLOT_BITS = 12;

    private final long id;
    private final PreparedKeys prepared;
    private final Supplier<Descriptor> descriptor;
    private final AtomicLongArray deletes = new AtomicLongArray(1 << SLOT_BITS);

    /** The revision of the last range delete. It counts as a delete of every absent key. */
    private volatile long rangeDeleted;

    /**
     * Creates the object for a store that has just been opened.
     *
     * @param id a random number. It keeps this object from judging what another store has shown
     */
    public RecentWrites(long id, PreparedKeys prepared, Supplier<Descriptor> descriptor) {
        this.id = id;
        this.prepared = prepared;
        this.descriptor = descriptor;
    }

    /** Notes a delete or range delete of users' keys that is about to be applied. One thread at a time. */
    @SuppressWarnings("exports") // FrameCursor is exported only to some modules.
    public void deleting(FrameCursor frame, long revision) {
        if (frame.kind() == FrameKind.RANGE_DELETE) {
            rangeDeleted = revision;
        } else {
            deletes.set(slot(frame.payload(), frame.keyOffset(), frame.keyLength()), revision);
        }
    }

    private static int slot(ByteBuffer bytes, int offset, int length) {
        long hash = length;
        for (int i = 0; i < length; i++) {
            hash = (Long.rotateLeft(hash, 5) ^ bytes.get(offset + i)) * 0x9e3779b97f4a7c15L;
        }
        return (int) (hash >>> (Long.SIZE - SLOT_BITS));
    }

    /**
     * Answers round one. If the values exceed a size, the result has only their size.
     *
     * @param snapshot reads a key as of the revision, with its value if that is a head or is wanted. It returns null
     *     for a key that is absent or has expired
     */
    public Shown show(List<Wanted> keys, long bytesMax, long revision, Function<Wanted, @Nullable Stored> snapshot) {
        List<@Nullable Stored> found = new ArrayList<>(keys.size());
        long bytes = 0;
        long earliestMicros = Long.MAX_VALUE;
        for (Wanted key : keys) {
            Stored stored = snapshot.apply(new Wanted(key.key(), Math.clamp(bytesMax - bytes, -1, key.lengthMax())));
            if (stored != null && (stored.isHead() || stored.length() <= key.lengthMax())) {
                bytes += stored.length();
            }
            if (stored != null && stored.deadlineMicros() != 0) {
                earliestMicros = Math.min(earliestMicros, stored.deadlineMicros());
            }
            if (bytes <= bytesMax) {
                found.add(stored);
            }
        }
        return new Shown(new Mark(id, revision, earliestMicros), bytes, bytes <= bytesMax ? found : List.of());
    }

    /**
     * Answers round two, after a ReadIndex round. Returns true only if no key has been written, prepared or split off
     * since round one, and none has expired. May wait for the disk.
     *
     * @param newest the keys as of now, also those that have expired
     * @param revision the revision that is visible now
     * @param latestMicros the log has let no later deadline pass
     */
    public boolean isUnchanged(List<byte[]> keys, Mark mark, StoredKeys newest, long revision, long latestMicros) {
        if (mark.replica() != id || mark.earliestMicros() <= latestMicros) {
            return false;
        }
        long since = mark.revision();
        for (byte[] key : keys) {
            if ((revision != since && mayBeWritten(key, newest, since))
                    || prepared.mayHave(key, since)
                    || !descriptor.get().has(key)) {
                return false;
            }
        }
        return true;
    }

    private boolean mayBeWritten(byte[] key, StoredKeys newest, long since) {
        Stored stored = newest.find(key, false);
        return stored != null
                ? stored.revision() > since
                : rangeDeleted > since || deletes.get(slot(ByteBuffer.wrap(key), 0, key.length)) > since;
    }
}
