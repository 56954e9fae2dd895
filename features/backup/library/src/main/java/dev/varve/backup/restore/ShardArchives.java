package dev.varve.backup.restore;

import dev.varve.backup.catalog.ArchivedEntry;
import dev.varve.backup.catalog.ClusterStart;
import dev.varve.backup.catalog.Track;
import dev.varve.backup.catalog.TrackEntries;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.format.Frames;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.LogState;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * Replays whole archives of single groups, for the restore of one shard.
 *
 * @param starts the backups of the cluster, newest first
 * @param shard the shard that is restored
 */
record ShardArchives(
        List<ClusterStart> starts,
        ArchiveEnds ends,
        int shard,
        StagedDirectories directories,
        Environment environment,
        ProgressListener progress) {

    /** Returns the histories of a group, the newest first. */
    List<Track> tracks(int group) {
        return starts.stream()
                .flatMap(start -> Stream.ofNullable(start.track(group)))
                .filter(Track::isReached)
                .toList();
    }

    /** Returns the histories of all groups, from the newest backup on. */
    List<Track> newest() {
        return starts.getFirst().tracks().stream().filter(Track::isReached).toList();
    }

    /** Returns a store with the state at the end of a group's archive. */
    ReplayedStore replay(int group) throws IOException {
        Track newest = tracks(group).getFirst();
        List<Track> tracks = tracks(group).stream()
                .filter(track -> track.period().equals(newest.period()))
                .toList();
        long lastRevision = Math.max(newest.first().revision(), newest.period().lastRevision());
        ClusterPlan plan = new ClusterPlan(starts, lastRevision, 0, 0);
        return ReplayedStore.open(
                plan, tracks, ShardArchives::replayAll, environment, directories.staging(shard, group), progress);
    }

    private static void replayAll(Track track, StoreRestore store, ProgressListener progress) throws IOException {
        TrackEntries entries = track.entries(progress);
        for (ArchivedEntry archived; (archived = entries.next()) != null; ) {
            store.replay(archived.entry(), Long.MAX_VALUE);
        }
    }

    /** Deletes the closed store of a group. */
    void discard(int group) throws IOException {
        directories.removeStaging(shard, group);
    }

    /** Returns the end of a group's archive, from its unchanged store. */
    RestoredMoment end(int group, StoreRestore store) {
        LogState end = store.end();
        return new RestoredMoment(
                tracks(group).getFirst().base().name(),
                Times.ofMicros(end.timeMicros()),
                end.lastIndex(),
                end.nextRevision() - 1);
    }

    /**
     * Returns the later writes that a store lacks because of a missing object.
     *
     * @param groups those of which the store is made
     */
    List<ShardStaging.Gap> gaps(List<Integer> groups, RestoredMoment end) {
        List<ShardStaging.Gap> gaps = new ArrayList<>();
        for (int group : groups) {
            Track track = tracks(group).getFirst();
            Stream.concat(ends.afterAGap(track).map(PieceName::until), laterBackups(track))
                    .max(Comparator.naturalOrder())
                    .ifPresent(until ->
                            gaps.add(new ShardStaging.Gap(group, track.period().to(), until)));
        }
        if (!groups.contains(shard)) { // Its link is missing, or a piece before its split.
            ends.of(shard, end.backup().incarnation())
                    .map(PieceName::until)
                    .max(Comparator.naturalOrder())
                    .ifPresent(until -> gaps.add(new ShardStaging.Gap(shard, end.time(), until)));
        }
        return gaps;
    }

    /** Returns the times of backups after the end of a track. Their part of the root or of the shard may be lost. */
    private Stream<Instant> laterBackups(Track track) {
        Stream<BackupName> ofRoot = newest().getFirst().catalog().backups().stream()
                .filter(backup -> backup.clusterRevision() > track.settledRevision())
                .map(Backup::name);
        Stream<BackupName> own =
                track.catalog().lineage().names().stream().filter(name -> name.revision() > track.settledRevision());
        return Stream.concat(ofRoot, own)
                .filter(name -> name.incarnation() == track.first().incarnation())
                .map(BackupName::time);
    }

    /** Makes a store the staged one of a shard. */
    void stage(StoreRestore store, int id) throws IOException {
        store.stage(directories, id, starts.getFirst().backup().incarnation());
    }

    /** Returns the descriptor of a group in its own store. */
    static Descriptor own(int group, StoreRestore store) throws IOException {
        StateMachine.Found row = store.state().get(Frames.SYSTEM, Descriptor.key(group), Long.MAX_VALUE, false);
        if (row == null && group != Descriptor.ROOT) {
            throw new BackupException(
                    "The archive of shard " + group + " has no descriptor. Run 'varve backup verify'.");
        }
        return row == null ? Descriptor.UNSHARDED : Descriptor.decode(row.value());
    }
}
