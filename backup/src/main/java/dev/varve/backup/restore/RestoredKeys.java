package dev.varve.backup.restore;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.commands.DeadlineRow;
import dev.varve.commands.collections.Head;
import dev.varve.commands.collections.KeyRows;
import dev.varve.commands.operations.Rows;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreReader;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.io.Environment;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads the keys that had a prefix at some moment, in ascending order. It restores the whole store into a directory for
 * that, and never finishes it. The caller removes the directory afterwards.
 */
public final class RestoredKeys implements Closeable {

    private final ReplayedStore replayed;
    private final DeadlinePolicy policy;
    private final StateMachine state;
    private final byte[] start;
    private final byte[] end;
    private final long revision;
    private RangeReader keys;

    /** The newest state is that of the moment, since nothing is written any more. */
    private final StoredKeys stored;

    private RestoredKeys(ReplayedStore replayed, Path directory, DeadlinePolicy policy, byte[] prefix)
            throws IOException {
        this.replayed = replayed;
        this.policy = policy;
        this.state = replayed.store().state();
        this.stored = StoreReader.of(directory, state).newest();
        byte[] after = KeyRange.prefix(prefix).end();
        this.start = IndexKey.of(Frames.USER, prefix);
        this.end = after == null ? IndexKey.endOf(Frames.USER) : IndexKey.of(Frames.USER, after);
        this.revision = state.openSnapshot();
        this.keys = state.range(start, end, true, revision);
    }

    /**
     * Restores a moment, and starts before the first key.
     *
     * @param directory an empty directory
     * @param prefix empty for all keys
     */
    public static RestoredKeys open(
            OpenRepository repository,
            Environment environment,
            Path directory,
            RestoreOptions options,
            byte[] prefix,
            ProgressListener progress)
            throws IOException {
        ReplayedStore replayed = null;
        try {
            replayed = ReplayedStore.open(repository, environment, directory, options.moment(), progress);
            return new RestoredKeys(replayed, directory, options.deadlines(), prefix);
        } catch (IOException e) {
            try (var _ = replayed) {
                throw Restore.explained(e, directory);
            }
        }
    }

    public RestoredMoment moment() {
        return replayed.moment();
    }

    /** Counts the keys without reading their values. Includes those that had just expired at the moment. */
    public long count() throws IOException {
        long count = 0;
        try (RangeReader index = state.index(start, end, true, revision)) {
            while (index.next() != null) {
                Pause.checkInterrupt();
                count++;
            }
        }
        return count;
    }

    /** Returns the next key, or null after the last one. */
    public @Nullable RestoredKey next() throws IOException {
        for (RangeItem item = keys.next(); item != null; item = keys.next()) {
            long deadline = item.entry().deadlineMicros();
            // A program can give a key a deadline without a row. Such a key never expires.
            if (deadline == 0 || state.entry(Frames.SYSTEM, DeadlineRow.of(deadline, item.key()), false) == null) {
                return key(item, 0);
            }
            if (deadline > replayed.momentMicros()) {
                return key(item, deadline);
            }
        }
        return null;
    }

    /** Starts again before the first key. */
    public void rewind() throws IOException {
        RangeReader former = keys;
        keys = state.range(start, end, true, revision);
        former.close();
    }

    private static RestoredKey key(RangeItem item, long deadlineMicros) {
        return item.entry().attributes()
                ? new RestoredKey(item.key(), new byte[0], Head.decode(item.value()), deadlineMicros)
                : new RestoredKey(item.key(), item.value(), null, deadlineMicros);
    }

    /** Opens the rows of a key that holds a collection. */
    public Rows rows(RestoredKey key) {
        return KeyRows.reading(stored, key.key(), Objects.requireNonNull(key.head(), "the key holds a string"));
    }

    /** Returns the time to live that a key gets now: null if it does not expire, not positive if it is left out. */
    public @Nullable Duration timeLeft(RestoredKey key) {
        return key.deadlineMicros() == 0
                ? null
                : Duration.of(
                        policy.leftMicros(key.deadlineMicros(), replayed.momentMicros(), replayed.nowMicros()),
                        ChronoUnit.MICROS);
    }

    @Override
    public void close() throws IOException {
        try (replayed) {
            keys.close();
            state.releaseSnapshot(revision);
        }
    }
}
