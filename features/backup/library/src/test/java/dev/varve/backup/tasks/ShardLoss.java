package dev.varve.backup.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.ShardStaging;
import dev.varve.backup.tasks.ShardedStores.JobEntry;
import dev.varve.backup.tasks.ShardedStores.Merging;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.CatalogueRows;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.KnownShards;
import dev.varve.sharding.jobs.LossCheck;
import dev.varve.sharding.jobs.LossPlan;
import dev.varve.sharding.replicas.LostShards;
import dev.varve.storage.Store;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * {@link ShardedStores} with a catalogue and a repository. Jobs advance by single entries, and any shard can be
 * restored on a copy of a node, with the code of {@code restore --shard} and {@code shards recover --restored}.
 */
final class ShardLoss implements AutoCloseable {

    static final Path DATA = Path.of("/data");

    private static final Path WORK = Path.of("/work");
    private static final List<String> VOTERS = List.of("a:1");

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    final ShardedStores cluster = new ShardedStores(machine.clock(), 2);
    final Repository objects = new DirectoryRepository(machine.environment(), Path.of("/repository"));

    /** The entries that the running job has yet to log. */
    final Deque<JobEntry> entries = new ArrayDeque<>();

    private final Destination destination = new Destination(objects, null, OptionalLong.empty());
    private final TaskContext context = new TaskContext(machine.environment(), this::pause, ProgressListener.NONE);
    private final BackupRun run = new BackupRun(
            destination,
            cluster.members(),
            new BackupRun.Schedule(Duration.ofDays(9), Duration.ofSeconds(10), null),
            WORK,
            context);

    private Catalogue catalogue = Catalogue.EMPTY;
    private int seed = 100;

    ShardLoss() throws IOException {
        machine.files().createDirectories(WORK);
    }

    /** The job goes on while a backup waits for it. */
    private void pause(Duration time) {
        machine.clock().advance(time);
        try {
            if (!entries.isEmpty()) {
                entries.removeFirst().log();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    // ---- Jobs ----

    /** @param key null to enable shards */
    ShardLoss split(int shard, @Nullable String key) {
        byte[] at = key == null ? null : key.getBytes(UTF_8);
        Job job = job(key == null ? Job.Kind.ENABLE : Job.Kind.SPLIT, shard, catalogue.nextShardId(), at, null);
        List<JobEntry> split = cluster.splitting(shard, at);
        Collections.addAll(
                entries,
                row(job),
                row(job.at(Job.Step.WRITE)),
                split.get(0),
                row(job.linking()),
                listing(job),
                split.get(1),
                split.get(2),
                row(job.done(2)));
        return this;
    }

    ShardLoss merge(int target, int source, String boundary) {
        Merging merge = requireNonNull(cluster.beginMerge(target, source));
        Job job = job(Job.Kind.MERGE, target, merge.plan().merged(), boundary.getBytes(UTF_8), merge.plan());
        for (Merging.Step step : Merging.Step.values()) {
            entries.addAll(
                    switch (step) {
                        case OPEN -> List.of(row(job.at(Job.Step.COPY)));
                        case PREPARE -> List.of(row(job), row(job.at(Job.Step.WRITE)));
                        case LIST -> List.of(row(job.linking()), listing(job));
                        default -> List.<JobEntry>of();
                    });
            entries.addAll(merge.entries(step));
        }
        entries.add(row(job.done(2)));
        entries.add(() -> {
            write(catalogue.markingGone(List.of(target, source)));
            assertThat(cluster.delete(target) && cluster.delete(source)).isTrue();
        });
        return this;
    }

    ShardLoss move(Job.Kind kind, int shard) {
        Job job = job(kind, shard, 0, null, null);
        Collections.addAll(
                entries,
                row(job.at(Job.Step.FETCH)),
                row(job.at(Job.Step.SWAP)),
                () -> cluster.configure(shard),
                () -> {
                    cluster.configure(shard);
                    cluster.move(shard, 1);
                    cluster.move(shard, kind == Job.Kind.REFILL ? 0 : 1);
                },
                row(job.done(2)));
        return this;
    }

    void finish() throws IOException {
        while (!entries.isEmpty()) {
            entries.removeFirst().log();
        }
    }

    private Job job(Job.Kind kind, int shard, int child, byte @Nullable [] key, @Nullable MergePlan plan) {
        return new Job(
                catalogue.nextJobNumber(),
                0,
                kind,
                Job.Step.FLUSH,
                shard,
                child,
                key,
                List.of("a"),
                null,
                null,
                "",
                1,
                0,
                "",
                "",
                "",
                plan);
    }

    private JobEntry row(Job job) {
        return () -> write(List.of(job));
    }

    private JobEntry listing(Job job) {
        return () -> write(Stream.<Catalogue.Change>concat(
                        Stream.of(job.at(Job.Step.TRIM)),
                        cluster.groups().stream()
                                .filter(id -> id != 0 && job.concerns(id))
                                .map(id -> new Catalogue.Listed(cluster.descriptor(id), VOTERS)))
                .toList());
    }

    private void write(List<Catalogue.Change> changes) throws IOException {
        catalogue = catalogue.with(changes);
        cluster.writeRows(0, CatalogueRows.addTo(new FrameEncoder(0), changes));
    }

    // ---- The repository ----

    void backUp() throws IOException {
        var _ = BackupCreation.create(destination, cluster.members(), WORK, context);
    }

    /** Makes the first backup of the archiver. */
    void beginArchive() throws IOException {
        run.maintain();
    }

    void archive() throws IOException {
        for (int round = 0; round < 3; round++) { // A round does not ask for the shards that it has found.
            machine.clock().advance(Duration.ofSeconds(10));
            var _ = run.archive();
        }
    }

    // ---- Restores ----

    Environment node(SimulatedFileSystem disk) {
        return new SimulatedEnvironment(disk, machine.clock(), seed++).environment();
    }

    ShardStaging.Result stage(Environment node, int shard, ProgressListener progress) throws IOException {
        return ShardStaging.run(OpenRepository.open(objects, null), node, DATA, shard, progress);
    }

    LossPlan plan(Environment node, int shard) {
        KnownShards known = new KnownShards(
                catalogue, cluster.groups().stream().map(cluster::descriptor).toList());
        return new LossCheck(shard, Map.of(), known, catalogue, ShardedStores.INCARNATION).plan("a", (_, id) -> {
            try {
                return new LostShards(node, new ShardDirectories(node, DATA)).archive(id);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    /** Replaces the replica of a shard by the staged store, which must have its whole range. */
    Store recover(Environment node, int shard) throws IOException {
        LossPlan plan = plan(node, shard);
        assertThat(plan.missing()).isEmpty();
        ShardDirectories shards = new ShardDirectories(node, DATA);
        long now = node.wallMicros() + 1_000_000;
        new LostShards(node, shards)
                .enter(
                        plan.order(),
                        new LostShards.Root("a", ShardedStores.INCARNATION, ClusterLevel.SHARDS, now, now, 0));
        return Store.member(shards.path(shard), Server.OPTIONS, node, () -> new Founding("", 0, false));
    }

    Store restore(int shard) throws IOException {
        Environment node = node(cluster.copyOfDisk());
        stage(node, shard, ProgressListener.NONE);
        return recover(node, shard);
    }

    @Override
    public void close() {
        cluster.close();
    }
}
