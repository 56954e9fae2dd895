package dev.varve.backupserver;

import dev.varve.protocol.ArchiverVersion;
import dev.varve.protocol.BackupHold;
import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.RepositoryReport;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.Consistency;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.ServiceException.Kind;
import dev.varve.service.journal.Journal;
import dev.varve.sharding.Shards;
import dev.varve.sharding.jobs.ArchiverLevels;
import dev.varve.sharding.jobs.ArchiverLevels.Archiver;
import dev.varve.sharding.jobs.Archivers;
import dev.varve.sharding.leader.ShardLeader;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Gives files and log entries to {@code varve backup}. No call blocks. A call throws a {@link ServiceException} if a
 * right is missing; its future fails with one, on any thread. Thread-safe.
 */
public final class BackupService {

    /** A running archiver reports more often than this. */
    private static final long ARCHIVER_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final ServedStore served;
    private final ReadPool pool;
    private final AuditLog audit;
    private final Environment environment;
    private final BackupHolds holds = new BackupHolds();
    private final BackupRate rate;

    private final Journal journal;
    private final Archivers archivers;
    private final ArchiverLevels levels;

    /** When an archiver has last reported to this node; null if none has. */
    private volatile @Nullable Long archivedNanos;

    @SuppressWarnings("exports") // Environment is exported only to some modules.
    public BackupService(ServedStore served, ReadPool pool, AuditLog audit, Journal journal, Environment environment) {
        this.served = served;
        this.pool = pool;
        this.audit = audit;
        this.journal = journal;
        this.environment = environment;
        this.rate = new BackupRate(environment.ticker());

        this.archivers = new Archivers(environment.ticker()::nanos);
        this.levels = new ArchiverLevels(environment.ticker()::nanos);
        served.addListener(rate);
        ShardHost host = ShardHost.of(served);
        if (host != null) {
            overview().repositories().stream()
                    .filter(status -> status.progress().archive() != null)
                    .forEach(status -> archivers.expect(place(status)));
            host.nodeHost().attach(archivers);
            host.nodeHost().attach(levels);
            host.nodeHost().holdLevelAt(levels::readable);
            host.nodeHost().listen(new NewShards());
        }
    }

    /** An archiver learns of a split only from the parent's log. The child must keep its own until then. */
    private final class NewShards implements NodeHost.Listener {

        @Override
        public void started(ShardReplica replica) {
            Long last = archivedNanos;
            if (replica.shard() != 0 && last != null && environment.ticker().nanos() - last < ARCHIVER_NANOS) {
                replica.store().state().log().archives().expect();
            }
        }

        @Override
        public void ended(ShardReplica replica) {}
    }

    /**
     * Makes a checkpoint with all acknowledged writes, and holds its files.
     *
     * @param shard the group; null if the client expects a store with all keys
     * @param stale true to take what this node has, without asking the leader
     * @param bytesPerSecond the highest rate for the files; 0 for no limit
     */
    public CompletableFuture<BackupHold> hold(
            Caller caller, @Nullable Integer shard, boolean stale, long bytesPerSecond, long deadlineNanos) {
        Replica replica = replica(caller, shard, Kind.HOLD_ENDED);
        Supplier<BackupHold> hold = () -> holds.add(
                replica.store().state(), rate.pace(bytesPerSecond), shard == null ? null : () -> shards(replica));
        CompletableFuture<BackupHold> audited = new CompletableFuture<>();
        var _ = (stale ? onPool(hold) : whenCurrent(replica, deadlineNanos, hold)).whenComplete((made, failure) -> {
            audit.done(caller, "backup-hold", made == null ? "" : made.id(), (ServiceException) failure);
            var _ = made == null ? audited.completeExceptionally(failure) : audited.complete(made);
        });
        return audited;
    }

    /** Returns the shards that this node knows, with all children of a replica. */
    private List<Integer> shards(Replica replica) {
        Shards shards = Shards.of(served);
        if (replica instanceof ShardReplica group && group.store().state().isSharded()) {
            shards.learn(ShardParts.view(group).descriptor());
        }
        return shards.isSharded()
                ? shards.map().shards().stream()
                        .map(shard -> shard.descriptor().id())
                        .toList()
                : List.of();
    }

    /** Keeps a hold for another five minutes, while the files of other groups are copied. */
    public void renew(Caller caller, String hold) {
        caller.require(Permission.BACKUP);
        holds.renew(hold);
    }

    /** Returns a file of a hold from an offset on. */
    public BackupBody file(Caller caller, String hold, String file, long offset) {
        caller.require(Permission.BACKUP);
        return holds.open(hold, file, offset);
    }

    /** Releases a hold. A hold that has ended or never existed is no error. */
    public CompletableFuture<Boolean> release(Caller caller, String hold) {
        caller.require(Permission.BACKUP);
        return onPool(() -> {
            holds.release(hold);
            return true;
        });
    }

    /**
     * Returns the entries after an index that are applied and fsynced. Only the leader answers, because only its
     * cluster time is exact. The linearizable read shows that it still leads, and that it has applied what earlier
     * leaders have acknowledged.
     *
     * @param shard the group; null if the client expects a store with all keys
     * @param raise true to lift the revision to the present cluster time first, if the cluster has shards
     */
    public CompletableFuture<BackupBody> log(
            Caller caller, @Nullable Integer shard, long from, boolean raise, long deadlineNanos) {
        Replica replica = replica(caller, shard, Kind.ARCHIVE_BEHIND);
        requireLeader(replica);
        long wallMicros = environment.wallMicros();
        CompletableFuture<BackupBody> result = new CompletableFuture<>();
        Runnable read = () -> whenCurrent(replica, deadlineNanos, result, () -> {
            requireLeader(replica);
            return ArchiveLog.read(replica.store(), caller.name(), archiver(caller), from, wallMicros, shard != null);
        });
        ShardLeader leader = raise
                        && replica instanceof ShardReplica group
                        && ShardParts.view(group).descriptor().isSharded()
                ? ShardParts.leader(group)
                : null;
        if (leader == null) {
            read.run();
        } else { // The entries show whether the raise has failed.
            leader.handle(new ShardRequest.Raise(0), _ -> read.run());
        }
        return result;
    }

    /** Like {@link #log}, but any replica answers with the entries that it has applied. A new leader may lack them. */
    public CompletableFuture<BackupBody> staleLog(Caller caller, @Nullable Integer shard, long from) {
        Replica replica = replica(caller, shard, Kind.ARCHIVE_BEHIND);
        long wallMicros = environment.wallMicros();
        return onPool(() ->
                ArchiveLog.read(replica.store(), caller.name(), archiver(caller), from, wallMicros, shard != null));
    }

    private @Nullable Archiver archiver(Caller caller) {
        return levels.newestAt(caller.name(), caller.address());
    }

    /** Returns the running archivers that cannot read all levels of this version. */
    public List<Archiver> oldArchivers() {
        return levels.below(ClusterLevel.HIGHEST);
    }

    /** @param ifGone the failure for a shard that no node has any more */
    private Replica replica(Caller caller, @Nullable Integer shard, Kind ifGone) {
        caller.require(Permission.BACKUP);
        ShardHost host = ShardHost.of(served);
        if (shard == null && host != null && host.isSharded()) {
            throw BackupFailures.sharded();
        }
        if (shard == null || shard == 0) {
            return served.replica();
        }
        ShardReplica replica = host == null ? null : host.replica(shard);
        if (replica == null
                && host != null
                && Shards.of(served).map().catalogue().isGone(shard)) {
            throw new ServiceException(ifGone, "shard " + shard + " is gone, and other shards have its keys");
        }
        if (replica == null) {
            throw new ServiceException(Kind.NOT_LEADER, "this node has no replica of shard " + shard);
        }
        return replica;
    }

    private void requireLeader(Replica replica) {
        ClusterView view = served.view();
        String leader = replica instanceof ShardReplica group && group.shard() != 0 ? group.leader() : view.leader();
        if (leader == null) {
            throw new ServiceException(Kind.NO_LEADER, "only the leader sends its log, and this node knows no leader");
        }
        if (!view.node().equals(leader)) {
            throw new ServiceException(
                    Kind.NOT_LEADER, "only the leader sends its log, and the leader is '" + leader + "'");
        }
    }

    /**
     * Keeps what a command reports about its repository.
     *
     * @param version null unless the command is an archiver
     */
    public void report(Caller caller, RepositoryReport report, @Nullable ArchiverVersion version) {
        caller.require(Permission.BACKUP);
        journal.repositories().report(caller.name(), report.status());
        Long revision = report.archivedRevision();
        Archiver archiver = version == null
                ? null
                : new Archiver(
                        caller.name(), caller.address(), place(report.status()), version.version(), version.level());
        if (archiver != null) {
            levels.reported(archiver);
        }
        if (archiver != null && archiver.level() < served.replica().level()) {
            archivers.reported(caller.name(), archiver.repository(), Long.MAX_VALUE); // It may never reach a merge.
        } else if (revision != null) {
            archivers.reported(caller.name(), place(report.status()), revision);
        }
        if (report.status().progress().archive() != null) {
            keepLogsOfFollowers();
        }
    }

    private static String place(RepositoryStatus status) {
        RepositoryStatus.Place place = status.repository();
        return place == null ? BackupOverview.UNNAMED : place.host() + ":" + place.location();
    }

    private void keepLogsOfFollowers() {
        ClusterView view = served.view();
        if (!view.node().equals(view.leader())) {
            served.replica().store().state().log().archives().expect();
        }
        ShardHost host = ShardHost.of(served);
        if (host != null) {
            archivedNanos = environment.ticker().nanos();
            host.replicas().stream()
                    .filter(replica -> replica.leadingTerm() == 0)
                    .forEach(replica -> replica.store().state().log().archives().expect());
        }
    }

    /** Forgets a repository. That silences its alarms, so only an administrator may do it. */
    public CompletableFuture<Boolean> drop(Caller caller, String name) {
        caller.require(Permission.ADMIN);
        CompletableFuture<Boolean> result = new CompletableFuture<>();
        var _ = journal.fetch().thenRun(() -> {
            try {
                journal.repositories().drop(caller.name(), name);
                audit.done(caller, "backup-drop", name, null);
                result.complete(true);
            } catch (RuntimeException e) {
                result.completeExceptionally(ServiceException.ofRead(e));
            }
        });
        return result;
    }

    /** Returns the status that this node knows. It may lack what other nodes were told in the last second. */
    public BackupOverview overview() {
        return journal.repositories().overview();
    }

    /** Returns the status after asking the other nodes, which takes up to a second. */
    public CompletableFuture<BackupOverview> overviewOfAll() {
        return journal.fetch().thenApply(_ -> overview());
    }

    /** Runs work that may wait for the disk, after a linearizable read. */
    private <T> CompletableFuture<T> whenCurrent(Replica replica, long deadlineNanos, Supplier<T> work) {
        CompletableFuture<T> result = new CompletableFuture<>();
        whenCurrent(replica, deadlineNanos, result, work);
        return result;
    }

    private <T> void whenCurrent(Replica replica, long deadlineNanos, CompletableFuture<T> result, Supplier<T> work) {
        replica.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, failure -> {
            if (failure == null) {
                begin(work, result);
            } else {
                result.completeExceptionally(ServiceException.of(failure));
            }
        });
    }

    private <T> CompletableFuture<T> onPool(Supplier<T> work) {
        CompletableFuture<T> result = new CompletableFuture<>();
        begin(work, result);
        return result;
    }

    private <T> void begin(Supplier<T> work, CompletableFuture<T> result) {
        boolean taken = pool.begin(() -> {
            try {
                result.complete(work.get());
            } catch (RuntimeException | Error e) { // The request has to be answered all the same.
                result.completeExceptionally(ServiceException.ofRead(e));
            }
        });
        if (!taken) {
            result.completeExceptionally(new ServiceException(Kind.OVERLOADED, "too many reads wait for the disk"));
        }
    }
}
