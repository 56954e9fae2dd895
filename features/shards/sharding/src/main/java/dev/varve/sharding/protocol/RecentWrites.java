package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.protocol.TwoRounds.Mark;
import dev.varve.sharding.protocol.TwoRounds.Shown;
import dev.varve.sharding.protocol.TwoRounds.Wanted;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.versions.RecentDeletes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The answers of one replica to the {@link TwoRounds} of reads. A key that exists has the revision of its last write in
 * the index. An absent key has none, so the {@link RecentDeletes} answer for it. Thread-safe.
 */
public final class RecentWrites {

    private final long id;
    private final PreparedKeys prepared;
    private final Supplier<Descriptor> descriptor;
    private final RecentDeletes deletes;

    /**
     * Creates the object for a store that has just been opened.
     *
     * @param id a random number. It keeps this object from judging what another store has shown
     */
    @SuppressWarnings("exports") // The versions are exported only to some modules.
    public RecentWrites(long id, PreparedKeys prepared, Supplier<Descriptor> descriptor, RecentDeletes deletes) {
        this.deletes = deletes;
        this.id = id;
        this.prepared = prepared;
        this.descriptor = descriptor;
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
                : deletes.mayHave(key, KeyRange.successor(key), since, () -> {});
    }
}
