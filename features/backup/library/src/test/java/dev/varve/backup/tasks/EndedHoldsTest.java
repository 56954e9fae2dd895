package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.format.Backup;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.testkit.SimulatedClock;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Random;
import java.util.function.IntConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Backups of a cluster with shards whose holds end before their files are copied. */
class EndedHoldsTest {

    private static final Pattern FILE = Pattern.compile("put shards/(\\d+)/files/.*");
    private static final Duration FILE_TIME = Duration.ofSeconds(11);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedClock clock = machine.clock();
    private final ShardedStores cluster = new ShardedStores(clock, 2);
    private final ShardedStores.Member first = cluster.members().getFirst();
    private final WatchedRepository repository = new WatchedRepository(new Bucket(clock, new Random(3), true), clock);
    private final TaskContext context = new TaskContext(machine.environment(), clock::advance, ProgressListener.NONE);

    /** The group of each hold that was granted. */
    private final List<Integer> held = new ArrayList<>();

    private IntConsumer beforeHold = shard -> {};
    private int written;

    /** Makes the shards 1 to 6, which begin at "", "e", "i", "m", "q" and "u". */
    EndedHoldsTest() throws IOException {
        machine.files().createDirectories(Scene.WORK);
        cluster.enable();
        for (String key : List.of("e", "i", "m", "q", "u")) {
            cluster.split(key);
        }
        for (String key : List.of("a", "e", "i", "m", "q", "u")) { // A large value gives each shard a second file.
            cluster.write(Map.of(key, key.repeat(3_000)));
        }
        write();
        cluster.members()
                .forEach(member -> member.beforeHold = shard -> {
                    held.add(shard);
                    beforeHold.accept(shard);
                });
    }

    @AfterEach
    void close() {
        cluster.close();
        assertThat(cluster.openHolds).isZero();
    }

    /** Writes to all shards at once. */
    private void write() throws IOException {
        Map<String, String> changes = new HashMap<>();
        written++;
        "acegikmoqsuw".chars().forEach(key -> changes.put((char) key + "" + written % 3, "v" + written));
        cluster.write(changes);
    }

    private interface Event {
        /** @param file counts the stored files of the shard, from 1 */
        void during(int shard, int file) throws IOException;
    }

    /** While each file of a shard is stored, time passes, clients write, and the event happens. */
    private Destination destination(Event event) {
        Map<Integer, Integer> files = new HashMap<>();
        WatchedRepository watched = repository.watchedBy(call -> {
            Matcher file = FILE.matcher(call);
            if (file.matches()) {
                int shard = Integer.parseInt(file.group(1));
                clock.advance(FILE_TIME);
                write();
                event.during(shard, files.merge(shard, 1, Integer::sum));
            }
        });
        return new Destination(watched, null, OptionalLong.empty());
    }

    /** Makes a backup, and checks that it has exactly the writes up to its revision, and all before its time. */
    private Backup create(Event event) throws IOException {
        Backup backup = BackupCreation.create(destination(event), List.of(first), Scene.WORK, context)
                .backup();
        assertThat(backup.clusterRevision()).isGreaterThanOrEqualTo(cluster.revisionBefore(backup.time()));
        var _ = Prune.delete(open(), Duration.ZERO, context);
        assertThat(ShardedSimulation.restored(open(), new Moment.OfBackup(backup.name())))
                .isEqualTo(cluster.expected(backup.clusterRevision()));
        assertThat(Verification.verify(open(), ProgressListener.NONE).passed()).isTrue();
        return backup;
    }

    private OpenRepository open() throws IOException {
        return OpenRepository.open(repository, null);
    }

    private List<Integer> shardsHeldAgain() {
        return held.stream()
                .filter(shard -> shard != 0 && Collections.frequency(held, shard) > 1)
                .distinct()
                .toList();
    }

    @Test
    void aBackupEndsAlthoughAShardMovesDuringEachFile() throws IOException {
        Random balancer = new Random(4);
        create((_, _) -> cluster.move(1 + balancer.nextInt(6)));

        assertThat(shardsHeldAgain()).isNotEmpty();
    }

    @Test
    void onlyTheShardsWhoseHoldsHaveEndedAreTakenAgain() throws IOException {
        create((shard, file) -> {
            if (shard == 2 && file == 1) {
                List.of(1, 4, 5).forEach(cluster::move);
            }
        });

        assertThat(held).containsExactly(0, 1, 2, 3, 4, 5, 6, 0, 4, 5);
    }

    @Test
    void theBackupHasTheLatestWritesOfAShardThatIsNotTakenAgain() throws IOException {
        Backup backup = create((shard, file) -> {
            cluster.move(3, 1);
            if (shard == 6) {
                cluster.write(Map.of("a", "late" + file));
                clock.advance(Duration.ofMillis(1));
            }
        });

        assertThat(cluster.expected(backup.clusterRevision()).get("a")).startsWith("late");
    }

    @Test
    void splitsAndAnUnfinishedWriteBetweenTheHoldsTearNothing() throws IOException {
        List<ShardedStores.Spanning> unfinished = new ArrayList<>();
        Backup backup = BackupCreation.create(
                        destination((shard, file) -> {
                            if (shard == 2 && file == 1) {
                                cluster.split("b"); // Of a shard that is copied.
                                cluster.split("n"); // Of the shard that is taken again.
                                cluster.move(4);
                            } else if (shard == 6 && file == 1) {
                                unfinished.add(cluster.begin(Map.of("f", "both", "m", "both")));
                                unfinished.getFirst().decide();
                            }
                        }),
                        List.of(first),
                        Scene.WORK,
                        new TaskContext(
                                machine.environment(),
                                duration -> {
                                    clock.advance(duration);
                                    unfinished.removeIf(EndedHoldsTest::finish);
                                },
                                ProgressListener.NONE))
                .backup();

        assertThat(shardsHeldAgain()).containsExactly(4);
        assertThat(ShardedSimulation.restored(open(), new Moment.OfBackup(backup.name())))
                .containsEntry("m", "both")
                .isEqualTo(cluster.expected(backup.clusterRevision()));
    }

    private static boolean finish(ShardedStores.Spanning write) {
        try {
            return !write.step();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void theLogsAreStoredWhileTheOtherShardsAreCopied() throws IOException {
        cluster.retainedEntries = 12;
        create((shard, file) -> {
            if (shard == 1 && file == 1) {
                cluster.move(2);
            }
        });

        assertThat(shardsHeldAgain()).containsExactly(2);
    }

    @Test
    void aCopiedShardIsTakenAgainIfItsLogIsGone() throws IOException {
        create((shard, file) -> {
            if (shard == 2 && file == 1) {
                cluster.move(3);
                cluster.loseLog(1);
            }
        });

        assertThat(shardsHeldAgain()).containsExactly(1, 3);
    }

    @Test
    void aShardThatIsRecoveredAfterItsCopyIsTakenAgain() throws IOException {
        ShardedStores.Survivor survivor = cluster.cutOff(1);
        create((shard, file) -> {
            if (shard == 2 && file == 1) {
                cluster.move(3);
            } else if (shard == 6 && file == 1) {
                survivor.recover();
            }
        });

        assertThat(shardsHeldAgain()).containsExactly(1, 3);
    }

    @Test
    void aBackupOutlivesTheNodeThatItWasGiven() throws IOException {
        create((shard, file) -> {
            if (shard == 6 && file == 1) {
                cluster.groups().forEach(group -> cluster.move(group, 1));
                first.down = true;
            }
        });

        assertThat(shardsHeldAgain()).containsExactly(6);
    }

    @Test
    void aNodeThatStaysDownIsAwaitedOnceForAllItsShards() throws IOException {
        cluster.groups().forEach(group -> cluster.move(group, 0));
        List<Duration> pauses = new ArrayList<>();
        Backup backup = BackupCreation.create(
                        destination((shard, file) -> {
                            if (shard == 1 && file == 1) {
                                cluster.groups().forEach(group -> cluster.move(group, 1));
                                first.down = true;
                            }
                        }),
                        List.of(first),
                        Scene.WORK,
                        new TaskContext(
                                machine.environment(),
                                duration -> {
                                    clock.advance(duration);
                                    pauses.add(duration);
                                },
                                ProgressListener.NONE))
                .backup();

        assertThat(shardsHeldAgain()).hasSize(6);
        // One wait for the files, and one for the next hold of the root.
        assertThat(pauses.stream().reduce(Duration.ZERO, Duration::plus))
                .isLessThan(Downloads.PATIENCE.multipliedBy(3));
        assertThat(ShardedSimulation.restored(open(), new Moment.OfBackup(backup.name())))
                .isEqualTo(cluster.expected(backup.clusterRevision()));
    }

    @Test
    void aRecoveryThatLosesASplitFailsOnlyTheRunningBackup() throws IOException {
        ShardedStores.Survivor survivor = cluster.cutOff(1);
        Event lostSplit = (shard, file) -> {
            if (shard == 2 && file == 1) {
                cluster.split("b");
                cluster.move(3);
            } else if (shard == 6 && file == 1) {
                survivor.recover();
            }
        };
        assertThatThrownBy(() -> create(lostSplit)).hasMessageContaining("shard 7");
        assertThat(open().backupNames()).isEmpty();

        create((_, _) -> {});
    }

    @Test
    void noPruneDeletesTheCopiedShardsBetweenTwoHolds() throws IOException {
        beforeHold = shard -> {
            if (held.size() > 7) {
                assertThatThrownBy(() -> Prune.delete(open(), Duration.ZERO, context))
                        .hasMessageStartingWith("A backup is running");
            }
        };
        create((shard, file) -> cluster.move(3, 1));

        assertThat(shardsHeldAgain()).containsExactly(3);
    }

    @Test
    void aShardMayMoveDuringSeveralOfItsCopies() throws IOException {
        create((shard, file) -> {
            if (shard == 3 && file <= 6) {
                cluster.move(3);
            }
        });

        assertThat(Collections.frequency(held, 3)).isEqualTo(7);
    }

    @Test
    void aShardThatMovesDuringEachOfItsCopiesFailsTheBackup() throws IOException {
        Event always = (shard, _) -> {
            if (shard == 3) {
                cluster.move(3);
            }
        };
        assertThatThrownBy(() -> create(always)).hasMessageContainingAll("Shard 3", "varve shards pause");
        assertThat(open().backupNames()).isEmpty();
    }

    @Test
    void theArchiveOfARunContinuesSuchABackup() throws IOException {
        BackupRun run = new BackupRun(
                destination((shard, file) -> cluster.move(3, 1)),
                List.of(first),
                new BackupRun.Schedule(Duration.ofDays(1), FILE_TIME, null),
                Scene.WORK,
                context);
        Scene.step(run);
        write();
        Scene.step(run);

        assertThat(cluster.revisionBefore(run.finish()))
                .isEqualTo(cluster.writes().lastKey());
        assertThat(shardsHeldAgain()).containsExactly(3);
        ShardReplay.assertRestores(
                cluster, ClusterCatalog.read(open()), cluster.writes().lastKey());
    }
}
