package dev.varve.backup.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.ClusterStart;
import dev.varve.backup.catalog.Track;
import dev.varve.backup.catalog.TrackEntries;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.Piece;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Checks a repository of {@link ShardedStores} by the rules of its format alone, without building stores. */
final class ShardReplay {

    private ShardReplay() {}

    /** Asserts that a revision can be restored, and that each backup from which it can gives the model's keys. */
    static void assertRestores(ShardedStores cluster, ClusterCatalog catalog, long revision) throws IOException {
        List<ClusterStart> starts = catalog.starts(cluster.incarnation, revision);
        assertThat(starts)
                .as("the backups for revision %d, of the periods %s", revision, describe(catalog))
                .isNotEmpty();
        for (ClusterStart start : starts) {
            List<Track> tracks = start.at(revision);
            Set<Integer> existing = tracks.stream().map(Track::shard).collect(Collectors.toSet());
            Map<String, String> all = new TreeMap<>();
            for (Track track : tracks) {
                replay(cluster, track, revision).forEach((key, value) -> {
                    if (cluster.owns(track.shard(), key, existing)) {
                        all.put(key, value);
                    }
                });
            }
            assertThat(all)
                    .as("revision %d from %s", revision, start.backup().name())
                    .isEqualTo(cluster.expected(revision));
        }
    }

    private static List<String> describe(ClusterCatalog catalog) {
        return catalog.periods().stream()
                .map(period -> period.firstRevision() + " to " + period.lastRevision())
                .toList();
    }

    private static Map<String, String> replay(ShardedStores cluster, Track track, long revision) throws IOException {
        Backup base = track.base();
        OpenRepository objects = track.baseRepository();
        assertThat(base.revision()).isLessThanOrEqualTo(revision);
        assertThat(objects.files().keySet())
                .containsAll(objects.description(base.name()).files());
        NavigableMap<String, String> keys = new TreeMap<>(cluster.checkpoint(objects.shard(), base.checkpoint()));
        TrackEntries entries = track.entries(ProgressListener.NONE);
        for (long settled = base.settledRevision(); settled < revision; ) {
            LogEntry entry = Objects.requireNonNull(entries.next(), "the log ends before the revision")
                    .entry();
            settled = Piece.settledRevision(entry, settled);
            if (EntryChanges.commitRevision(entry) <= revision) { // Each entry has one write.
                apply(FrameCursor.plain(entry.payload()), keys);
            }
        }
        return keys;
    }

    private static void apply(FrameCursor frame, NavigableMap<String, String> keys) throws IOException {
        while (frame.next()) {
            String key = new String(frame.key(), UTF_8);
            String value = new String(frame.value(), UTF_8);
            if (frame.keyspace() != Frames.USER) {
                continue;
            }
            switch (frame.kind()) {
                case FrameKind.PUT -> keys.put(key, value);
                case FrameKind.DELETE -> keys.remove(key);
                default -> (value.isEmpty() ? keys.tailMap(key) : keys.subMap(key, value)).clear();
            }
        }
    }
}
