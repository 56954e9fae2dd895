package dev.varve.sharding.jobs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Which level each running archiver can read. Archivers report to every node. Thread-safe. */
public final class ArchiverLevels {

    /**
     * A running {@code varve backup run}.
     *
     * @param address that of its machine, as this node sees it
     * @param level the highest level that it can read
     */
    public record Archiver(String user, String address, String repository, String version, int level) {

        /** Returns a clause that says that it cannot read a level. */
        public String tooOldFor(int needed) {
            return "'varve backup run' for " + repository + " has version " + version + ", which is too old for level "
                    + needed;
        }
    }

    private record Report(Archiver archiver, long nanos) {}

    private final LongSupplier nanos;

    /** The last report on each repository, oldest first. */
    @GuardedBy("this")
    private final List<Report> reports = new ArrayList<>();

    public ArchiverLevels(LongSupplier nanos) {
        this.nanos = nanos;
    }

    /** Returns why a merge would stop an archiver that a node knows, as a clause; null if it would stop none. */
    public static @Nullable String stoppedByMerge(ShardHost host) {
        ArchiverLevels levels = host.nodeHost().attached(ArchiverLevels.class);
        ShardReplica root = host.replica(Descriptor.ROOT);
        int level = Math.max(ClusterLevel.BASE, root == null ? 0 : root.level());
        List<Archiver> old = levels == null ? List.of() : levels.below(level);
        return old.isEmpty() ? null : old.getFirst().tooOldFor(level);
    }

    public synchronized void reported(Archiver archiver) {
        forgetStopped();
        reports.removeIf(each -> each.archiver.repository.equals(archiver.repository));
        List<Report> own = reports.stream()
                .filter(each -> each.archiver.user.equals(archiver.user))
                .toList();
        if (own.size() >= Archivers.REPOSITORIES_OF_A_USER) {
            reports.remove(own.getFirst());
        }
        reports.add(new Report(archiver, nanos.getAsLong()));
    }

    /** Returns the archivers that cannot read a level, by their repositories. */
    public List<Archiver> below(int level) {
        return running().stream()
                .filter(each -> each.level < level)
                .sorted(Comparator.comparing(Archiver::repository))
                .toList();
    }

    /** Returns the highest level that all running archivers can read. None of them can prevent the base level. */
    public int readable() {
        int lowest = running().stream().mapToInt(Archiver::level).reduce(ClusterLevel.HIGHEST, Math::min);
        return Math.max(ClusterLevel.BASE, lowest);
    }

    /** Returns the newest archiver of a user on a machine, or null. A request for the log names no repository. */
    public @Nullable Archiver newestAt(String user, String address) {
        return running().stream()
                .filter(each -> each.user.equals(user) && each.address.equals(address))
                .max(Comparator.comparingInt(Archiver::level))
                .orElse(null);
    }

    private synchronized List<Archiver> running() {
        forgetStopped();
        return reports.stream().map(Report::archiver).toList();
    }

    private synchronized void forgetStopped() {
        long now = nanos.getAsLong();
        reports.removeIf(each -> now - each.nanos >= Archivers.STOPPED_NANOS);
    }
}
