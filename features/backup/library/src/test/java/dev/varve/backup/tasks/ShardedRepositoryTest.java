package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.catalog.Track;
import dev.varve.backup.encryption.EncryptionKey;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.source.BackupStatus;
import dev.varve.sequencer.users.Secret;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedClock;
import dev.varve.testkit.SimulatedDisk;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The commands on a repository of a cluster with shards. */
class ShardedRepositoryTest {

    private static final Duration INTERVAL = Duration.ofSeconds(10);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedClock clock = machine.clock();
    private final ShardedStores cluster = new ShardedStores(clock, 2);
    private final ShardedStores.Member first = cluster.members().getFirst();
    private final Repository repository = new DirectoryRepository(machine.environment(), Scene.REPOSITORY);
    private final ObjectCipher cipher =
            Objects.requireNonNull(EncryptionKey.parse(Secret.generate(new Random(3)), new Random(4)));
    private final List<String> notes = new ArrayList<>();
    private final TaskContext context = new TaskContext(machine.environment(), clock::advance, new ProgressListener() {
        @Override
        public void note(String message) {
            notes.add(message);
        }
    });
    private int written;

    ShardedRepositoryTest() throws IOException {
        machine.files().createDirectories(Scene.WORK);
    }

    @AfterEach
    void close() {
        cluster.close();
        assertThat(cluster.openHolds).isZero();
    }

    /** Writes to the first, a middle and the last shard at once. */
    private long write() throws IOException {
        String value = "v" + ++written;
        return cluster.write(Map.of("a" + written % 3, value, "n" + written % 4, value, "z" + written % 5, value));
    }

    /** Makes the shards 1, 2 and 3, each on another node. */
    private void shard() throws IOException {
        write();
        cluster.enable();
        cluster.split("m");
        cluster.split("t");
        cluster.move(2, 1);
        cluster.move(3, 2);
        write();
    }

    private Destination destination(Repository objects) {
        return new Destination(objects, cipher, OptionalLong.empty());
    }

    /** Only the first node is named. */
    private BackupCreation.Result create(Repository objects) throws IOException {
        return BackupCreation.create(destination(objects), List.of(first), Scene.WORK, context);
    }

    private Backup create() throws IOException {
        return create(repository).backup();
    }

    private BackupRun run() throws IOException {
        return run(context);
    }

    private BackupRun run(TaskContext world) throws IOException {
        BackupRun run = new BackupRun(
                destination(repository),
                List.of(first),
                new BackupRun.Schedule(Duration.ofDays(1), INTERVAL, null),
                Scene.WORK,
                world);
        step(run);
        return run;
    }

    private void step(BackupRun run) throws IOException {
        clock.advance(INTERVAL);
        Scene.step(run);
    }

    private OpenRepository open() throws IOException {
        return OpenRepository.open(repository, cipher);
    }

    private ClusterCatalog catalog() throws IOException {
        return ClusterCatalog.read(open());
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

    private Verification.Result verify() throws IOException {
        return Verification.verify(open(), ProgressListener.NONE);
    }

    private BackupStatus status() {
        return Objects.requireNonNull(first.status);
    }

    @ParameterizedTest
    @ValueSource(strings = {"log/.*", ".*2/log/.*", ".*3/backups/.*"})
    void aBackupFailsIfAPieceOrADescriptionVanishesMeanwhile(String deleted) throws IOException {
        shard();
        Repository losing = new WatchedRepository(repository, clock).watchedBy(call -> {
            if (call.matches("done " + deleted)) {
                repository.delete(call.substring("done ".length()));
            }
        });

        assertThatThrownBy(() -> create(losing)).hasMessageMatching("The object " + deleted + " was deleted during.*");

        assertThat(open().backupNames()).isEmpty();
        assertRestores(create().clusterRevision());
    }

    private List<String> objects(String folder) throws IOException {
        List<String> objects = new ArrayList<>();
        repository.list(folder).forEach(object -> objects.add(object.name()));
        for (String inner : repository.folders(folder)) {
            objects.addAll(objects(folder + "/" + inner));
        }
        return objects.stream().sorted().toList();
    }

    private void beforeHold(int shard, Job.Work work) {
        cluster.members()
                .forEach(member -> member.beforeHold = held -> {
                    if (held == shard) {
                        beforeHold(-1, () -> {});
                        try {
                            work.run();
                        } catch (IOException e) {
                            throw new UncheckedIOException(e);
                        }
                    }
                });
    }

    @Test
    void aBackupIsOneMomentAlthoughShardsAreWrittenAndSplitBetweenItsHolds() throws IOException {
        shard();
        beforeHold(3, () -> {
            write();
            cluster.split("b");
            write();
        });

        Backup backup = create();

        assertThat(backup.shards()).containsOnlyKeys(1, 2, 3);
        assertThat(backup.clusterRevision())
                .isGreaterThanOrEqualTo(cluster.writes().lastKey());
        assertThat(catalog().starts().getLast().at(backup.clusterRevision()))
                .extracting(Track::shard)
                .containsExactly(0, 1, 2, 3, 4);
        assertRestores(backup.clusterRevision());
        assertThat(catalog().periods())
                .singleElement()
                .satisfies(period -> assertThat(period.from()).isEqualTo(backup.time()));
        assertThat(verify().passed()).isTrue();
    }

    @Test
    void aSecondBackupCopiesOnlyWhatIsNewAndFollowsAMove() throws IOException {
        shard();
        create();
        write();
        beforeHold(3, () -> cluster.move(2, 0));
        Instant before = clock.instant();

        BackupCreation.Result second = create(repository);

        assertThat(second.copiedFiles()).isPositive().isLessThan(second.backup().clusterFileCount());
        assertThat(notes).anyMatch(note -> note.contains("continues with a new hold"));
        assertThat(clock.instant()).as("it does not wait for the old node").isBefore(before.plusSeconds(30));
        assertRestores(second.backup().clusterRevision());
    }

    @Test
    void aShardThatIsDownOrCannotSettleLeavesNoBackup() throws IOException {
        shard();
        cluster.members().get(1).down = true;
        assertThatThrownBy(this::create)
                .hasMessageContainingAll("files of shard 2", "http://b is down", "No backup was made");

        cluster.members().get(1).down = false;
        ShardedStores.Spanning unfinished = Objects.requireNonNull(cluster.begin(Map.of("a", "1", "z", "1")));
        unfinished.decide();
        assertThatThrownBy(this::create).hasMessageContainingAll("The log of shard 3", "not finished");
        assertThat(open().backupNames()).isEmpty();

        assertThat(unfinished.step()).isFalse();
        assertRestores(create().clusterRevision());
    }

    @Test
    void aRunHasNoGapThroughEnablingSplitsMovesAndItsOwnRestart() throws IOException {
        long since = write();
        BackupRun run = run();
        shard();
        step(run);
        cluster.move(0, 2);
        cluster.split("b");
        write();
        run = run();
        cluster.split("w");
        write();
        Instant end = run.finish();

        assertThat(open().backupNames()).hasSize(1);
        assertThat(catalog().periods()).hasSize(1);
        assertThat(cluster.revisionBefore(end)).isEqualTo(cluster.writes().lastKey());
        assertRestoresAllFrom(since);
        assertThat(verify().passed()).isTrue();
        assertThat(notes).noneMatch(note -> note.contains("gap") || note.contains("failed"));
    }

    @Test
    void aRunContinuesItsOwnArchiveAndNotTheLogsOfAnUnfinishedBackup() throws IOException {
        shard();
        step(run());
        long since = write();
        clock.advance(INTERVAL);
        write();
        Repository full = new WatchedRepository(repository, clock).watchedBy(call -> {
            if (call.matches("put .*files/.*")) {
                throw new IOException("The bucket is full.");
            }
        });
        assertThatThrownBy(() -> create(full)).hasMessage("The bucket is full.");

        step(run());

        assertThat(open().backupNames()).hasSize(1);
        assertRestoresAllFrom(since);
    }

    @Test
    void idleShardsAreRaisedOnlyWhileOthersAreWritten() throws IOException {
        shard();
        BackupRun run = run();
        step(run);
        step(run);
        long revision = cluster.write(Map.of("a", "alone"));
        step(run);
        assertRestores(revision);

        step(run);
        List<String> before = objects("shards");
        step(run);
        Instant idle = clock.instant();
        step(run);
        assertThat(objects("shards")).isEqualTo(before);
        assertThat(status().archive()).isAfter(idle);
    }

    @Test
    void aStalledShardHoldsBackTheStatusButNotTheOtherArchives() throws IOException {
        shard();
        BackupRun run = run();
        step(run);
        cluster.members().get(1).down = true;
        Instant stalled = clock.instant();
        long revision = cluster.write(Map.of("z", "later"));
        List<String> before = objects("shards/3");
        step(run);
        step(run);

        assertThat(status().archive()).isBeforeOrEqualTo(stalled);
        assertThat(objects("shards/3")).hasSizeGreaterThan(before.size());
        assertThat(catalog().periods().getLast().lastRevision()).isLessThan(revision);
        assertThat(notes).anyMatch(note -> note.contains("leads shard 2"));

        cluster.members().get(1).down = false;
        step(run);
        assertRestores(revision);
    }

    @Test
    void aGapInOneShardEndsThePeriodAndCausesABackup() throws IOException {
        shard();
        BackupRun run = run();
        write();
        cluster.loseLog(2);
        step(run);
        long revision = write();
        step(run);

        assertThat(notes).anyMatch(note -> note.startsWith("The log archive of shard 2 has a gap"));
        assertThat(catalog().periods()).hasSize(2);
        assertThat(status().periods()).hasSize(2);
        assertThat(cluster.revisionBefore(Objects.requireNonNull(status().archive())))
                .isEqualTo(revision);
        assertRestores(revision);
    }

    @Test
    void aFollowerGivesTheEntriesThatANewLeaderLacks() throws IOException {
        shard();
        BackupRun run = run();
        long since = write();
        cluster.leaveLogTo(2, 2);
        cluster.leaveLogTo(0, 1);
        cluster.split("b");
        cluster.leaveLogTo(4, 1);
        write();
        cluster.members().get(2).down = true;
        step(run);
        cluster.members().get(2).down = false;
        step(run);

        assertThat(notes).noneMatch(note -> note.contains("gap"));
        assertThat(open().backupNames()).hasSize(1);
        assertRestoresAllFrom(since);
        assertThat(catalog().periods().getLast().to()).isBetween(clock.instant().minus(INTERVAL), clock.instant());
        assertThat(verify().passed()).isTrue();
    }

    @Test
    void aNodeThatStaysAwayDelaysAGapOnlyForAWhile() throws IOException {
        shard();
        cluster.move(3, 0);
        BackupRun run = run();
        write();
        cluster.leaveLogTo(2, 2);
        cluster.members().get(2).down = true;
        for (int round = 0; round < 5; round++) {
            step(run);
        }

        assertThat(notes).anyMatch(note -> note.startsWith("The log archive of shard 2 has a gap"));
        assertThat(open().backupNames()).hasSize(2);
    }

    @Test
    void aRoundWaitsOnlyOnceForASilentNode() throws IOException {
        shard();
        cluster.move(3, 1);
        cluster.move(1, 1);
        BackupRun run = run();
        ShardedStores.Member silent = cluster.members().get(1);
        silent.down = true;
        step(run);
        step(run);

        assertThat(silent.unanswered).isEqualTo(2);
    }

    @Test
    void aRunReportsToNodesThatItHasFoundAndOutlivesThoseThatItWasGiven() throws IOException {
        shard();
        cluster.groups().forEach(shard -> cluster.move(shard, 0));
        BackupRun run = run();
        ShardedStores.Member follower = cluster.members().get(2);
        assertThat(follower.status).as("it keeps its log because of this").isNotNull();

        cluster.groups().forEach(shard -> cluster.move(shard, 1));
        first.down = true;
        clock.advance(Duration.ofDays(1));
        long revision = write();
        step(run);

        assertThat(notes).noneMatch(note -> note.contains("failed"));
        assertThat(Objects.requireNonNull(follower.status).backups()).hasSize(2);
        assertRestores(revision);
    }

    @Test
    void aRunThatIsStoppedWaitsForAnElection() throws IOException {
        shard();
        Pause election = duration -> {
            clock.advance(duration);
            cluster.move(2, 1);
        };
        BackupRun run = run(new TaskContext(machine.environment(), election, ProgressListener.NONE));
        long revision = write();
        cluster.move(2, -1);

        assertThat(cluster.revisionBefore(run.finish())).isEqualTo(revision);
        assertRestores(revision);
    }

    /** Only the archive of shard 1 has its part of the last write, and both survivors lack theirs. */
    @Test
    void aRecoveryEndsThePeriodSoThatNoMomentMixesTwoHistories() throws IOException {
        shard();
        BackupRun run = run();
        long whole = write();
        step(run);
        step(run);
        step(run);
        List<ShardedStores.Survivor> survivors = List.of(cluster.cutOff(1), cluster.cutOff(2));
        long lost = cluster.write(Map.of("a", "lost", "n", "lost"));
        cluster.members().get(1).down = true;
        step(run);
        for (ShardedStores.Survivor survivor : survivors) {
            survivor.recover();
        }
        cluster.members().get(1).down = false;
        write();
        step(run);
        long later = write();
        step(run);

        assertThat(catalog().starts(cluster.incarnation, lost)).isEmpty();
        assertThat(notes)
                .filteredOn(note -> note.contains("has a gap"))
                .hasSize(2)
                .allMatch(note -> note.contains("was recovered"));
        assertRestores(whole);
        assertRestores(later);
        assertThat(verify().passed()).isTrue();
    }

    @Test
    void backupsGoOnAfterARecoveryHasLostASplitAndTheArchiveKeepsTheLostWrites() throws IOException {
        shard();
        BackupRun run = run();
        List<ShardedStores.Survivor> survivors = List.of(cluster.cutOff(0), cluster.cutOff(1));
        for (int entries = 0; entries < 9; entries++) {
            cluster.write(Map.of("a", "lost" + entries));
            step(run);
        }
        cluster.split("b");
        long lost = cluster.write(Map.of("a", "lost", "c", "lost"));
        step(run);
        Backup before = create();
        Map<String, String> then = cluster.expected(lost);
        for (ShardedStores.Survivor survivor : survivors) {
            survivor.recover();
        }

        Backup after = create();
        assertRestores(after.clusterRevision());
        assertThat(catalog().root().backups()).endsWith(before, after);
        run = run();
        long later = write();
        step(run);
        assertThat(notes).noneMatch(note -> note.contains("failed"));
        assertThat(open().backupNames()).hasSize(3);
        assertThat(ShardedSimulation.restored(open(), new Moment.AtRevision(cluster.incarnation, lost)))
                .isEqualTo(then);
        assertThat(ShardedSimulation.restored(open(), Moment.LATEST)).isEqualTo(cluster.expected(later));

        cluster.split("c"); // The id of the lost shard is free again.
        later = write();
        step(run);
        assertRestores(later);
        assertThat(verify().passed()).isTrue();
        assertThat(Prune.delete(open(), Duration.ZERO, context).kept()).containsExactly(after);
        assertRestores(later);
        assertThat(verify().passed()).isTrue();
    }

    @Test
    void aBackupTakesNewHoldsIfAShardIsRecoveredMeanwhile() throws IOException {
        shard();
        ShardedStores.Survivor survivor = cluster.cutOff(1);
        write();
        beforeHold(3, survivor::recover);

        assertRestores(create().clusterRevision());
        assertThat(notes).anyMatch(note -> note.contains("continues with a new hold"));
    }

    @Test
    void aPruneKeepsALinkAndItsParentUntilAnOldEnoughBackupHasTheChild() throws IOException {
        shard();
        BackupRun run = run();
        clock.advance(Duration.ofHours(1));
        cluster.split("b");
        long since = write();
        step(run);
        clock.advance(Duration.ofHours(1));
        Backup second = create();
        write();
        step(run);

        assertThat(Prune.delete(open(), Duration.ofMinutes(90), context).backups())
                .isEmpty();
        assertRestoresAllFrom(since);

        clock.advance(Duration.ofHours(1));
        Prune.Result preview = Prune.preview(open(), Duration.ofMinutes(30), context);
        assertThat(Prune.delete(open(), Duration.ofMinutes(30), context)).isEqualTo(preview);
        assertThat(preview.kept()).containsExactly(second);
        for (Catalog group : catalog().groups()) {
            Backup only = group.backups().getFirst();
            assertThat(group.backups()).hasSize(1);
            assertThat(group.repository().files().keySet())
                    .containsExactlyInAnyOrderElementsOf(
                            group.repository().description(only.name()).files());
        }
        assertThat(objects("shards/4/log")).hasSizeLessThan(5);
        assertRestoresAllFrom(second.clusterRevision());
        assertThat(verify().passed()).isTrue();
    }

    @Test
    void aPruneNamesTheShardsThatItCannotPrune() throws IOException {
        shard();
        Backup backup = create();
        assertThat(Prune.delete(open(), Duration.ZERO, context).skippedShards()).isEmpty();

        open().shard(2)
                .objects()
                .put(Objects.requireNonNull(backup.shards().get(2)).object(), out -> out.write(1));

        assertThat(Prune.delete(open(), Duration.ZERO, context).skippedShards()).containsExactly(2);
    }

    @Test
    void deletingABackupLeavesThePeriodOfTheOlderOne() throws IOException {
        shard();
        BackupRun run = run();
        long since = write();
        Backup second = create();
        write();
        step(run);

        assertThat(BackupDeletion.delete(open(), second.name(), context)).hasSize(1);
        var _ = Prune.delete(open(), Duration.ofDays(1), context);

        assertThat(objects("shards/2/backups")).hasSize(1);
        assertRestoresAllFrom(since);
        assertThatThrownBy(() ->
                        BackupDeletion.preview(open(), open().backupNames().getFirst()))
                .hasMessageContaining("No other backup");
    }

    @Test
    void aVerificationNamesEachObjectOfAShardThatIsMissingAndClaimsNoMore() throws IOException {
        shard();
        BackupRun run = run();
        write();
        cluster.split("b");
        step(run);
        write();
        step(run);
        List<String> pieces = objects("shards/2/log");
        List<String> needed = new ArrayList<>(List.of(
                objects("shards/2/files").getFirst(),
                objects("shards/2/backups").getFirst(),
                objects("shards/4/backups").getFirst(),
                pieces.getFirst()));

        for (String object : needed) {
            byte[] bytes;
            try (InputStream in = repository.get(object)) {
                bytes = in.readAllBytes();
            }
            for (boolean deleted : List.of(true, false)) {
                if (deleted) {
                    repository.delete(object);
                } else {
                    repository.put(object, out -> out.write(bytes, 0, bytes.length - 1));
                }
                Verification.Result result = verify();
                if (object.contains("/log/") && result.passed()) { // The run has the entries of the backup's piece too.
                    assertRestores(cluster.writes().lastKey());
                    continue;
                }
                assertThat(result.damage())
                        .as(object)
                        .extracting(DamagedObjectException::path)
                        .anyMatch(path -> path.equals(object) || (deleted && path.contains("*")));
                assertThat(result.periods())
                        .as(object)
                        .allMatch(period -> object.contains("/log/")
                                || period.lastRevision() < cluster.writes().lastKey());
                assertThat(StatusReport.of(open()).damagedObjects())
                        .isEqualTo(result.damage().size());
            }
            repository.put(object, out -> out.write(bytes));
            assertThat(verify().passed()).isTrue();
        }
    }

    @Test
    void aDamagedFileOfAShardKeepsTheOlderBackupAndIsCopiedAgain() throws IOException {
        shard();
        Backup older = create();
        List<String> before = objects("shards/3/files");
        write();
        Backup newer = create();
        String file = objects("shards/3/files").stream()
                .filter(name -> !before.contains(name))
                .findFirst()
                .orElseThrow();
        String ofAnotherShard = objects("shards/2/files").getFirst();
        repository.put(file, out -> repository.get(ofAnotherShard).transferTo(out));

        assertThat(verify().spoiled()).containsExactly(newer.name());
        assertThat(Prune.delete(open(), Duration.ZERO, context).kept()).containsExactly(older, newer);

        create();
        assertThat(notes).contains("Copied the damaged or missing object " + file + " again.");
        assertThat(verify().passed()).isTrue();
    }

    @Test
    void aFailureAtAnyWriteOfABackupLeavesAWholeOneOrNone() throws IOException {
        shard();
        boolean made = false;
        for (int at = 0; !made; at++) {
            Bucket bucket = new Bucket(clock, new Random(at), true);
            AtomicInteger left = new AtomicInteger(at);
            try {
                create(new WatchedRepository(bucket, clock).watchedBy(call -> {
                    if (call.startsWith("put ") && left.getAndDecrement() == 0) {
                        throw new IOException("The bucket is full.");
                    }
                }));
                made = true;
            } catch (IOException e) {
                assertThat(e).hasMessage("The bucket is full.");
            }
            OpenRepository open = OpenRepository.find(bucket, cipher);
            assertThat(open == null ? List.of() : open.backupNames()).hasSize(made ? 1 : 0);
            if (open != null && made) {
                ClusterCatalog catalog = ClusterCatalog.read(open);
                ShardReplay.assertRestores(
                        cluster, catalog, catalog.periods().getLast().firstRevision());
            }
        }
    }

    @Test
    void aPowerCutAtAnyCallLeavesOnlyPeriodsThatRestore() throws IOException {
        shard();
        List<SimulatedDisk> disks = new ArrayList<>();
        RandomGenerator luck = Seeds.random(Seeds.first());
        int stride = 3 * Seeds.stride();
        AtomicInteger calls = new AtomicInteger(Seeds.offset(stride));
        machine.files().watch(call -> {
            if (CallKind.CHANGES.contains(call.kind())
                    && call.path().startsWith(Scene.REPOSITORY)
                    && calls.incrementAndGet() % stride == 0) {
                disks.add(machine.files().disk().afterPowerCut(luck, CrashMode.FORGET_UNSYNCED));
            }
        });
        BackupRun run = run();
        cluster.split("b");
        write();
        step(run);
        create();
        var _ = Prune.delete(open(), Duration.ZERO, context);
        machine.files().watch(call -> {});

        assertThat(disks).isNotEmpty();
        for (SimulatedDisk disk : disks) {
            Environment after = machine.with(new SimulatedFileSystem(disk)).environment();
            OpenRepository open = OpenRepository.find(new DirectoryRepository(after, Scene.REPOSITORY), cipher);
            if (open != null) {
                ClusterCatalog catalog = ClusterCatalog.read(open);
                assertThat(catalog.starts()).hasSameSizeAs(open.backupNames());
                for (Moments period : catalog.periods()) {
                    ShardReplay.assertRestores(cluster, catalog, period.lastRevision());
                }
                assertThat(Verification.verify(open, ProgressListener.NONE).damage())
                        .isEmpty();
            }
        }
    }

    @Test
    void anAcceptedClusterWithOtherShardsReplacesTheOldOne() throws IOException {
        shard();
        step(run());
        long last = cluster.writes().lastKey();
        try (ShardedStores next = new ShardedStores(clock, 5, 99)) {
            next.enable();
            List<ShardedStores.Member> nodes = next.members();
            assertThatThrownBy(() -> BackupCreation.create(destination(repository), nodes, Scene.WORK, context))
                    .hasMessageContaining("--accept");
            BackupRun run = new BackupRun(
                    new Destination(repository, cipher, OptionalLong.of(99)),
                    nodes,
                    new BackupRun.Schedule(Duration.ofDays(1), INTERVAL, null),
                    Scene.WORK,
                    context);
            step(run);
            next.split("c");
            long revision = next.write(Map.of("a", "new", "z", "new"));
            notes.clear();
            step(run);

            assertThat(notes).noneMatch(note -> note.contains("failed"));
            assertThat(Objects.requireNonNull(nodes.getFirst().status).archive())
                    .isNotNull();
            assertRestores(Math.max(last, catalog().periods().getFirst().firstRevision()));
            ShardReplay.assertRestores(next, catalog(), revision);

            clock.advance(Duration.ofHours(1));
            assertThat(Prune.delete(open(), Duration.ofMinutes(1), context).backups())
                    .hasSize(1);
            assertThat(objects("shards/3")).isEmpty();
            ShardReplay.assertRestores(next, catalog(), revision);
            assertThat(verify().passed()).isTrue();
        }
    }

    @Test
    void theLogShowsEachChangeOnceByItsCommitRevisionAndNoTrim() throws IOException {
        BackupRun run = run();
        shard();
        step(run);
        ShardedStores.Spanning slow = Objects.requireNonNull(cluster.begin(Map.of("c", "1", "y", "")));
        slow.decide();
        write();
        step(run);
        Instant middle = clock.instant();
        assertThat(slow.step()).isFalse();
        beforeHold(3, this::write);
        create();
        cluster.split("b");
        write();
        step(run);

        List<String> expected = new ArrayList<>();
        cluster.writes()
                .forEach((revision, changes) -> changes.keySet().forEach(key -> expected.add(revision + " " + key)));
        List<ArchivedChange> all = new ArrayList<>();
        ChangeSearch search = new ChangeSearch(catalog(), change -> true, ProgressListener.NONE);
        search.between(Instant.MIN, Instant.MAX, all::add);
        assertThat(all)
                .extracting(change -> change.revision() + " " + new String(change.key(), StandardCharsets.UTF_8))
                .containsExactlyInAnyOrderElementsOf(expected);
        assertThat(all).extracting(ArchivedChange::revision).isSorted();

        List<ArchivedChange> near = new ArrayList<>();
        assertThat(search.around(middle, 3, Duration.ZERO, near::add).any()).isTrue();
        assertThat(near)
                .extracting(change -> change.time().isBefore(middle))
                .containsExactly(true, true, true, false, false, false);
    }
}
