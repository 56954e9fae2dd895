package dev.varve.backup.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.catalog.Track;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.ShardEnd;
import dev.varve.backup.format.ShardFolder;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.tasks.ShardedStores.Merging;
import dev.varve.backup.tasks.ShardedStores.Merging.Step;
import dev.varve.testkit.SimulatedClock;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The commands on a repository while shards are merged. It begins with the shards 1, 2 and 3. */
@Tag("proof")
class MergedShardsTest {

    private static final Duration INTERVAL = Duration.ofSeconds(10);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedClock clock = machine.clock();
    private final Repository repository = new DirectoryRepository(machine.environment(), Scene.REPOSITORY);
    private final List<String> notes = new ArrayList<>();

    /** Runs whenever a command waits. */
    private Job.Work meanwhile = () -> {};

    private final TaskContext context = new TaskContext(machine.environment(), this::pause, new ProgressListener() {
        @Override
        public void note(String message) {
            notes.add(message);
        }
    });
    private ShardedStores cluster = shards(ShardedStores.INCARNATION);
    private OptionalLong accepted = OptionalLong.empty();
    private int written;

    MergedShardsTest() throws IOException {
        machine.files().createDirectories(Scene.WORK);
        write();
    }

    @AfterEach
    void close() {
        cluster.close();
        assertThat(cluster.openHolds).isZero();
    }

    private ShardedStores shards(long incarnation) throws IOException {
        ShardedStores stores = new ShardedStores(clock, 2, incarnation);
        stores.enable();
        stores.split("m");
        stores.split("t");
        stores.move(2, 1);
        stores.move(3, 2);
        return stores;
    }

    private void pause(Duration duration) {
        clock.advance(duration);
        unchecked(meanwhile);
    }

    private static void unchecked(Job.Work work) {
        try {
            work.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Writes to all three ranges at once. */
    private long write() throws IOException {
        String value = "v" + ++written;
        return cluster.write(Map.of("a" + written % 3, value, "n" + written % 4, value, "z" + written % 5, value));
    }

    private ShardedStores.Member first() {
        return cluster.members().getFirst();
    }

    private Backup create(Repository objects) throws IOException {
        return BackupCreation.create(new Destination(objects, null, accepted), List.of(first()), Scene.WORK, context)
                .backup();
    }

    private Backup create() throws IOException {
        return create(repository);
    }

    private BackupRun run(Repository objects) throws IOException {
        BackupRun run = new BackupRun(
                new Destination(objects, null, accepted),
                List.of(first()),
                new BackupRun.Schedule(Duration.ofDays(1), INTERVAL, null),
                Scene.WORK,
                context);
        step(run);
        return run;
    }

    private BackupRun run() throws IOException {
        return run(repository);
    }

    private void step(BackupRun run) throws IOException {
        clock.advance(INTERVAL);
        Scene.step(run);
    }

    private OpenRepository open() throws IOException {
        return OpenRepository.open(repository, null);
    }

    private ClusterCatalog catalog() throws IOException {
        return ClusterCatalog.read(open());
    }

    private List<Integer> groupsAt(long revision) throws IOException {
        return catalog().starts(cluster.incarnation, revision).getFirst().at(revision).stream()
                .map(Track::shard)
                .toList();
    }

    private void assertRestores(long revision) throws IOException {
        ShardReplay.assertRestores(cluster, catalog(), revision);
    }

    private void assertRestoresAllFrom(long revision) throws IOException {
        ClusterCatalog catalog = catalog();
        for (long each : cluster.writes().tailMap(revision).keySet()) {
            ShardReplay.assertRestores(cluster, catalog, each);
        }
    }

    private List<String> damage() throws IOException {
        return Verification.verify(open(), ProgressListener.NONE).damage().stream()
                .map(DamagedObjectException::path)
                .toList();
    }

    private void assertStatusHas(long revision) {
        BackupStatus status = requireNonNull(first().status);
        assertThat(cluster.revisionBefore(status.periods().getLast().to())).isEqualTo(revision);
    }

    private List<String> objects(String folder) throws IOException {
        List<String> objects = new ArrayList<>();
        repository.list(folder).forEach(object -> objects.add(object.name()));
        for (String inner : repository.folders(folder)) {
            objects.addAll(objects(folder + "/" + inner));
        }
        return objects;
    }

    /** Does some work once, before the hold of a shard. */
    private void beforeHold(int shard, Job.Work work) {
        cluster.members()
                .forEach(member -> member.beforeHold = held -> {
                    if (held == shard) {
                        beforeHold(-1, () -> {});
                        unchecked(work);
                    }
                });
    }

    @ParameterizedTest
    @EnumSource(names = "NONE", mode = EnumSource.Mode.EXCLUDE)
    void aRunBeginsAtEachStepOfAMergeAndArchivesOn(Step step) throws IOException {
        Merging merging = requireNonNull(cluster.beginMerge(1, 2)).upTo(step);
        meanwhile = merging::finish; // The backup waits for a frozen source.
        BackupRun run = run();
        long since = catalog().periods().getFirst().firstRevision();
        merging.finish();
        long last = write();
        step(run);
        step(run);

        assertThat(catalog().periods()).hasSize(1);
        assertThat(open().backupNames()).hasSize(1);
        assertRestores(since);
        assertRestores(last);
        assertThat(groupsAt(last)).containsExactly(0, 3, 4);
        assertStatusHas(last);
        assertThat(damage()).isEmpty();
        assertThat(notes).noneMatch(note -> note.contains("gap") || note.contains("failed"));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void theArchiveHasThePartnersBeforeTheMergeAndTheMergedShardFromThereOn(int target) throws IOException {
        BackupRun run = run();
        long since = write();
        Merging merging = requireNonNull(cluster.beginMerge(target, 3 - target));
        merging.upTo(Step.COPY);
        write();
        merging.upTo(Step.DECIDE);
        long beforeFinish = write();
        step(run);
        assertThat(catalog().periods().getLast().lastRevision())
                .as("the source is frozen")
                .isLessThan(beforeFinish);
        long merge = merging.finish();
        step(run);
        assertThat(cluster.delete(1) && cluster.delete(2)).isTrue();
        write();
        run = run();
        long last = write();
        Instant end = run.finish();

        assertThat(Lineage.read(open().shard(3 - target)).ends())
                .containsExactly(new ShardEnd(cluster.incarnation, 0, merge, 4));
        assertThat(groupsAt(merge - 1)).containsExactly(0, 1, 2, 3);
        assertThat(groupsAt(merge)).containsExactly(0, 3, 4);
        assertRestores(merge - 1);
        assertRestores(merge);
        assertRestoresAllFrom(since);
        assertThat(cluster.revisionBefore(end)).isEqualTo(last);
        assertThat(open().backupNames()).hasSize(1);
        assertThat(notes).noneMatch(note -> note.contains("gap") || note.contains("failed"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"put shards/./backups/end-.*", "put shards/1/log/.*", "put shards/2/log/.*"})
    void anArchiverThatIsKilledAtAnEndIsContinued(String call) throws IOException {
        boolean[] fails = {false};
        BackupRun killed = run(new WatchedRepository(repository, clock).watchedBy(made -> {
            if (fails[0] && made.matches(call)) {
                throw new IOException("The bucket is away.");
            }
        }));
        long since = write();
        long merge = cluster.merge(1, 2);
        write();
        fails[0] = true;
        step(killed);
        assertThat(catalog().periods().getLast().lastRevision()).isLessThan(merge);

        step(run());

        assertThat(open().backupNames()).hasSize(1);
        assertRestoresAllFrom(since);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void aShardThatIsGoneWithoutAnEndEndsThePeriodAndCausesABackup(int gone) throws IOException {
        BackupRun run = run();
        long archived = write();
        step(run);
        long lost = write();
        cluster.merge(1, 2);
        cluster.delete(gone);
        write();
        step(run);
        long last = write();
        step(run);

        assertThat(notes).anyMatch(note -> note.startsWith("The log archive of shard " + gone + " has a gap"));
        assertThat(catalog().periods()).hasSize(2);
        assertThat(requireNonNull(first().status).periods()).hasSize(2);
        assertThat(catalog().starts(cluster.incarnation, lost)).isEmpty();
        assertRestores(archived);
        assertRestores(last);
        assertStatusHas(last);
        assertThat(damage()).isEmpty();

        clock.advance(Duration.ofHours(2));
        write();
        create();
        var _ = Prune.delete(open(), Duration.ZERO, context);
        assertThat(objects("shards/" + gone)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void aBackupHasEachKeyOnceIfShardsAreMergedAndDeletedBetweenItsHolds(int before) throws IOException {
        beforeHold(before, () -> {
            cluster.merge(2, 1);
            write();
            cluster.merge(3, 4);
            write();
            List.of(2, 3, 4).forEach(cluster::delete);
        });

        Backup backup = create();

        assertThat(groupsAt(backup.clusterRevision())).containsExactly(0, 5);
        assertRestores(backup.clusterRevision());
        assertThat(damage()).isEmpty();
    }

    /** The hold of shard 1 has the first keys, and that of shard 5 the next ones. Only shard 4 has them by then. */
    @Test
    void aBackupFindsTheShardThatContinuesAHeldSource() throws IOException {
        beforeHold(2, () -> {
            cluster.merge(2, 1);
            cluster.split("m");
            cluster.delete(2);
            write();
            cluster.hide(4);
        });

        Backup backup = create();

        assertThat(notes).anyMatch(note -> note.startsWith("Shard 1: It was merged"));
        assertThat(backup.shards()).containsOnlyKeys(3, 4, 5);
        assertRestores(backup.clusterRevision());
    }

    @Test
    void aBackupFailsIfNoNodeNamesTheShardOfSomeKeys() throws IOException {
        beforeHold(1, () -> {
            cluster.merge(1, 2);
            List.of(1, 2).forEach(cluster::delete);
            cluster.hide(4);
        });

        assertThatThrownBy(this::create).hasMessageContainingAll("merged shards [1, 2]", "No backup was made");
    }

    @Test
    void aPruneKeepsRetiredShardsWhileABackupLeadsThroughThemAndDeletesTheirEndsLast() throws IOException {
        BackupRun run = run();
        long since = write();
        cluster.split("p"); // Shard 4 has only a link.
        write();
        cluster.merge(4, 2);
        write();
        step(run);
        step(run);
        create();
        long last = write();
        step(run);
        var _ = Prune.delete(open(), Duration.ofHours(1), context);
        assertRestoresAllFrom(since);

        List<String> deleted = new ArrayList<>();
        Repository watched = new WatchedRepository(repository, clock).watchedBy(call -> {
            if (call.startsWith("delete shards/4/")) {
                deleted.add(call);
            }
        });
        var _ = Prune.delete(OpenRepository.open(watched, null), Duration.ZERO, context);

        assertThat(objects("shards/2")).isEmpty();
        assertThat(objects("shards/4")).isEmpty();
        assertThat(deleted.getLast()).contains("backups/end-");
        assertRestores(last);
        assertThat(damage()).isEmpty();
        assertThat(open().shards()).containsExactly(1, 3, 5);
        last = write();
        step(run());
        assertRestores(last);
        assertThat(open().backupNames()).hasSize(1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"put shards/1/log/.*", "put shards/2/log/.*", ".*"})
    void aRunReportsTheRevisionOfAMergeOnlyWhenItHasBothEnds(String call) throws IOException {
        boolean[] fails = {false};
        BackupRun run = run(new WatchedRepository(repository, clock).watchedBy(made -> {
            if (fails[0] && made.matches(call)) {
                throw new IOException("The bucket is away.");
            }
        }));
        long merge = cluster.merge(1, 2);
        fails[0] = true;
        for (int i = 0; i < 5; i++) {
            step(run);
            assertThat(requireNonNull(first().status).archivedRevision()).isLessThan(merge);
        }

        fails[0] = false;
        step(run);
        step(run);
        assertThat(requireNonNull(first().status).archivedRevision()).isGreaterThanOrEqualTo(merge);
        assertRestores(merge);
    }

    @Test
    void aLostEndOrLinkIsRecreatedByVerifyAndNoRestoreMixesBothSidesOfTheMerge() throws IOException {
        BackupRun run = run();
        long merge = cluster.merge(1, 2);
        write();
        step(run);
        step(run);
        Moment atMerge = new Moment.AtRevision(cluster.incarnation, merge);
        String end = ShardFolder.path(2, new ShardEnd(cluster.incarnation, 0, merge, 4).object());
        String link =
                ShardFolder.path(4, open().shard(4).backupNames().getFirst().object());

        repository.delete(end);
        Repository readOnly = new WatchedRepository(repository, clock).watchedBy(call -> {
            if (call.startsWith("put ")) {
                throw new IOException("Access denied.");
            }
        });
        assertThat(Verification.verify(OpenRepository.open(readOnly, null), context.progress())
                        .damage())
                .map(DamagedObjectException::path)
                .containsExactly(end);
        assertThat(notes).anyMatch(note -> note.startsWith("Cannot recreate " + end));
        assertThatThrownBy(() -> ShardedSimulation.restored(open(), atMerge))
                .hasMessageContainingAll("cannot restore this moment", "varve backup verify");
        repository.delete(link);
        assertThat(catalog().periods().getLast().lastRevision()).isEqualTo(merge - 1);

        assertThat(damage()).containsExactlyInAnyOrder(end, link);
        assertThat(damage()).isEmpty();
        assertRestoresAllFrom(merge);

        repository.put(link, out -> out.write(1));
        assertThat(damage()).containsExactly(link);
        assertThat(damage()).isEmpty();
    }

    /** The second cluster stands for a restore before the merge. It gives the id of the merged shard to a split. */
    @Test
    void theShardsOfARestoreThatUndidAMergeAreArchivedAgain() throws IOException {
        BackupRun run = run();
        long merge = cluster.merge(1, 2);
        write();
        step(run);
        step(run);
        ShardedStores old = cluster;
        cluster = shards(old.incarnation + 1);
        accepted = OptionalLong.of(cluster.incarnation);

        try (old) {
            run = run();
            long since = write();
            cluster.split("w");
            write();
            step(run);
            run = run();
            long last = write();
            step(run);

            assertThat(groupsAt(last)).containsExactly(0, 1, 2, 3, 4);
            assertRestoresAllFrom(since);
            assertStatusHas(last);
            ShardReplay.assertRestores(old, catalog(), merge);
            assertThat(open().backupNames()).hasSize(2);
            assertThat(damage()).isEmpty();
            var _ = Prune.delete(open(), Duration.ZERO, context);
            assertThat(Lineage.read(open().shard(2)).ends()).isEmpty();
            assertRestores(last);
        }
    }

    @Test
    void theLogShowsNoCopiesAsChanges() throws IOException {
        BackupRun run = run();
        long since = write();
        cluster.merge(1, 2);
        write();
        step(run);
        step(run);

        Map<Long, List<String>> found = new TreeMap<>();
        new ChangeSearch(catalog(), _ -> true, ProgressListener.NONE)
                .between(
                        Instant.EPOCH,
                        clock.instant(),
                        change -> found.computeIfAbsent(change.revision(), _ -> new ArrayList<>())
                                .add(new String(change.key(), UTF_8)));

        assertThat(found.keySet()).isEqualTo(cluster.writes().tailMap(since).keySet());
        assertThat(found.values()).allSatisfy(keys -> assertThat(keys).hasSize(3));
    }
}
