package dev.varve.backup.tasks;

import dev.varve.backup.format.Backup;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.source.UnavailableException;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The logs that one backup of a cluster with shards stores. The checkpoints of the groups are of different moments, so
 * the backup needs each log up to a common revision. Not thread-safe.
 */
final class BackupLogs {

    /** Well below the minute for which a node keeps the entries that an archiver needs next. */
    private static final Duration INTERVAL = Duration.ofSeconds(10);

    private final ClusterArchiver archiver;
    private final TaskContext context;
    private final Map<Integer, List<String>> objects = new HashMap<>();
    private Duration followed = Duration.ZERO;

    /** The revision of the last {@link #store}. */
    private long settled;

    BackupLogs(OpenRepository repository, Destination destination, Nodes nodes, TaskContext context) {
        this.context = context;
        this.archiver = new ClusterArchiver(
                repository,
                destination,
                nodes,
                new TaskContext(context.environment(), context.pause(), ProgressListener.NONE));
    }

    /**
     * Stores each log until it has settled a revision, or is {@link #lost}.
     *
     * @param checkpoints the groups that have new holds. The logs of the other groups continue
     * @param revision no checkpoint is later
     */
    void store(Map<Integer, Backup> checkpoints, long revision) throws IOException {
        context.progress().begin("Storing the logs of the shards", -1, ProgressListener.Unit.ITEMS);
        checkpoints.forEach((shard, checkpoint) ->
                objects.put(shard, archiver.restart(shard, checkpoint).recordObjects()));
        var _ = archiver.settle(revision);
        settled = revision;
        followed = context.elapsed();
        context.progress().end();
    }

    /** Stores the new entries if that is due, so that the next {@link #store} does not find them gone. */
    void follow() throws IOException {
        if (!context.hasPassed(INTERVAL, followed)) {
            return;
        }
        Duration since = context.elapsed();
        do { // Limited, so that the copy also goes on if clients write faster than the logs are stored.
            try {
                archiver.step(INTERVAL);
            } catch (UnavailableException e) {
                // The other groups have had their turn, and the next store waits for this one.
            }
            Pause.checkInterrupt();
        } while (archiver.isBehind() && !context.hasPassed(Downloads.PATIENCE, since));
        followed = context.elapsed();
    }

    /** Returns the objects that continue the last checkpoint of a group. */
    List<String> objects(int shard) {
        return objects.getOrDefault(shard, List.of());
    }

    /** Returns the groups whose log cannot be continued, as after a gap or a recovery. */
    List<Integer> lost() {
        return archiver.ended();
    }

    /** Returns the shards that were merged into one which has neither a checkpoint nor a link. */
    List<Integer> mergedAway() {
        return archiver.withoutSuccessor(settled);
    }
}
