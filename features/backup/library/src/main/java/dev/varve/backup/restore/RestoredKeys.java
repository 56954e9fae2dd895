package dev.varve.backup.restore;

import static java.util.Objects.requireNonNull;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreReader;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.NodeRestore;
import dev.varve.storage.format.DeadlineRow;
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
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads the keys that had a prefix at some moment, in ascending order. It restores the whole store into a directory for
 * that, and never finishes it. With shards it restores those of the prefix, one at a time. The caller removes the
 * directory afterwards.
 */
public final class RestoredKeys implements Closeable {

    /** The stores that have the prefix, in the order of their keys; at least one. */
    private final List<Part> parts;

    private final @Nullable NodeRestore work;
    private final Path directory;
    private final DeadlinePolicy policy;
    private ProgressListener notes = ProgressListener.NONE;
    private int position;
    private OpenPart open;

    /** Restores the store that has a range of keys. */
    private record Part(int shard, KeyRange range, Replay replay) {}

    @FunctionalInterface
    private interface Replay {
        PastState run(ProgressListener progress) throws IOException;
    }

    /** The restored store of a part. Its newest state is that of the moment, since nothing is written any more. */
    private static final class OpenPart implements Closeable {
        private final PastState replayed;
        private final StateMachine state;
        private final StoredKeys stored;
        private final byte[] start;
        private final byte[] end;
        private final long revision;
        private RangeReader keys;
        private boolean closed;

        private OpenPart(PastState replayed, Path directory, KeyRange range) throws IOException {
            this.replayed = replayed;
            this.state = replayed.state();
            this.stored = StoreReader.of(directory, state).newest();
            byte[] after = range.end();
            this.start = IndexKey.of(Frames.USER, Descriptor.start(range));
            this.end = after == null ? IndexKey.endOf(Frames.USER) : IndexKey.of(Frames.USER, after);
            this.revision = state.openSnapshot();
            this.keys = state.range(start, end, true, revision);
        }

        static OpenPart of(Part part, Path directory, ProgressListener progress) throws IOException {
            PastState replayed = null;
            try {
                replayed = part.replay.run(progress);
                return new OpenPart(replayed, directory, part.range);
            } catch (IOException e) {
                try (var _ = replayed) {
                    throw Restore.explained(e, directory);
                }
            }
        }

        @Override
        public void close() throws IOException {
            if (!closed) {
                closed = true;
                try (replayed) {
                    keys.close();
                    state.releaseSnapshot(revision);
                }
            }
        }
    }

    private RestoredKeys(
            List<Part> parts,
            @Nullable NodeRestore work,
            Path directory,
            DeadlinePolicy policy,
            ProgressListener progress)
            throws IOException {
        this.parts = parts;
        this.work = work;
        this.directory = directory;
        this.policy = policy;
        this.open = OpenPart.of(parts.getFirst(), directory, progress);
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
        KeyRange range = KeyRange.prefix(prefix);
        NodeRestore work = null;
        try {
            List<Part> parts = switch (Plan.find(repository, options.moment(), progress)) {
                case RestorePlan plan ->
                    List.of(new Part(
                            Descriptor.ROOT,
                            range,
                            shown -> ReplayedStore.open(plan, options.moment(), environment, directory, shown)));
                case ClusterPlan plan -> {
                    work = NodeRestore.lock(environment, directory);
                    yield parts(plan, range, environment, work, progress);
                }
            };
            return new RestoredKeys(parts, work, directory, options.deadlines(), progress);
        } catch (IOException e) {
            try (var _ = work) {
                throw Restore.explained(e, directory);
            }
        }
    }

    /** Like {@link #open}, for the copy that a recovery has saved of a replica. The copy stays unchanged. */
    public static RestoredKeys ofCopy(
            Path copy,
            Environment environment,
            Path directory,
            DeadlinePolicy policy,
            byte[] prefix,
            ProgressListener progress)
            throws IOException {
        SavedReplica replica = new SavedReplica(environment, copy, directory);
        List<Part> all = replica.shares(progress).stream()
                .map(share -> new Part(
                        share.shard(),
                        Descriptor.intersection(share.range(), KeyRange.prefix(prefix)),
                        _ -> replica.read(share)))
                .toList();
        List<Part> parts = all.stream().filter(part -> !part.range.isEmpty()).toList();
        return new RestoredKeys(parts.isEmpty() ? all.subList(0, 1) : parts, null, directory, policy, progress);
    }

    private static List<Part> parts(
            ClusterPlan plan, KeyRange range, Environment environment, NodeRestore work, ProgressListener progress)
            throws IOException {
        List<Descriptor> shards;
        Path path = work.store(Descriptor.ROOT);
        try (ReplayedStore root = ReplayedStore.open(plan, Descriptor.ROOT, environment, path, progress)) {
            shards = ShardRanges.of(plan, root.store().state(), environment, work, progress);
        }
        work.discard(Descriptor.ROOT);
        return shards.stream()
                .filter(shard -> shard.range().overlaps(range))
                .map(shard -> new Part(
                        shard.id(),
                        shard.clip(range),
                        shown -> checked(
                                plan,
                                shard.id(),
                                ReplayedStore.open(plan, shard.id(), environment, work.store(shard.id()), shown))))
                .toList();
    }

    private static ReplayedStore checked(ClusterPlan plan, int shard, ReplayedStore replayed) throws IOException {
        try {
            var _ = ShardRanges.own(plan, shard, replayed.store().state());
            return replayed;
        } catch (IOException e) {
            try (replayed) {
                throw e;
            }
        }
    }

    /** Sets the listener for the restores of further shards. Its task stays. */
    public void noteTo(ProgressListener listener) {
        notes = new ProgressListener() {
            @Override
            public void note(String message) {
                listener.note(message);
            }
        };
    }

    public RestoredMoment moment() {
        return open.replayed.moment();
    }

    /**
     * Counts the keys without reading their values. Includes those that had just expired at the moment.
     *
     * @return -1 if they lie in several shards
     */
    public long count() throws IOException {
        if (parts.size() > 1) {
            return -1;
        }
        long count = 0;
        try (RangeReader index = open.state.index(open.start, open.end, true, open.revision)) {
            while (index.next() != null) {
                Pause.checkInterrupt();
                count++;
            }
        }
        return count;
    }

    /** Replaces this shard by the next one, so the rows of its keys cannot be read any more. False after the last. */
    public boolean nextShard() throws IOException {
        if (position + 1 == parts.size()) {
            return false;
        }
        moveTo(position + 1);
        return true;
    }

    private void moveTo(int next) throws IOException {
        open.close();
        if (work != null) {
            work.discard(parts.get(position).shard);
        }
        position = next;
        Part part = parts.get(next);
        notes.note("Restoring shard " + part.shard + ", " + (next + 1) + " of " + parts.size() + ".");
        open = OpenPart.of(part, directory, notes);
    }

    /** Returns the next key, or null after the last one of this {@linkplain #nextShard shard}. */
    public @Nullable RestoredKey next() throws IOException {
        for (RangeItem item = open.keys.next(); item != null; item = open.keys.next()) {
            long deadline = item.entry().deadlineMicros();
            // A program can give a key a deadline without a row. Such a key never expires.
            if (deadline == 0 || !(item.entry().isIndexed() || hasRow(item.key(), deadline))) {
                return key(item, 0);
            }
            if (deadline > open.replayed.momentMicros()) {
                return key(item, deadline);
            }
        }
        return null;
    }

    private boolean hasRow(byte[] key, long deadlineMicros) throws IOException {
        return open.state.entry(Frames.SYSTEM, DeadlineRow.of(deadlineMicros, key), false) != null;
    }

    /** Starts again before the first key. */
    public void rewind() throws IOException {
        if (position > 0) {
            moveTo(0);
            return;
        }
        RangeReader former = open.keys;
        open.keys = open.state.range(open.start, open.end, true, open.revision);
        former.close();
    }

    private static RestoredKey key(RangeItem item, long deadlineMicros) {
        return item.entry().attributes()
                ? new RestoredKey(item.key(), new byte[0], Head.decode(item.value()), deadlineMicros)
                : new RestoredKey(item.key(), item.value(), null, deadlineMicros);
    }

    /** Opens the rows of a key that has a head. A hash lacks the fields that have expired by now. */
    public Rows rows(RestoredKey key) {
        Rows rows = KeyRows.reading(open.stored, key.key(), requireNonNull(key.head(), "the key holds a plain string"));
        return HashRows.visible(rows, () -> new Times(open.replayed.nowMicros(), open.replayed.nowMicros()));
    }

    /** Returns the time to live that a key gets now: null if it does not expire, not positive if it is left out. */
    public @Nullable Duration timeLeft(RestoredKey key) {
        Head head = key.head();
        if (head != null && head.fieldsDueMicros() != 0 && rows(key) instanceof HashRows hash && hash.isEmpty()) {
            return Duration.ZERO;
        }
        return key.deadlineMicros() == 0
                ? null
                : Duration.of(
                        policy.leftMicros(
                                key.deadlineMicros(), open.replayed.momentMicros(), open.replayed.nowMicros()),
                        ChronoUnit.MICROS);
    }

    @Override
    public void close() throws IOException {
        try (work) {
            open.close();
        }
    }
}
