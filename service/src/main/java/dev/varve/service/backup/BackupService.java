package dev.varve.service.backup;

import dev.varve.commands.Consistency;
import dev.varve.protocol.BackupHold;
import dev.varve.protocol.BackupProgress;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.ServiceException.Kind;
import dev.varve.service.admin.Questions;
import dev.varve.storage.io.Environment;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Gives files and log entries to {@code varve backup}. No call blocks. A call throws a {@link ServiceException} if a
 * right is missing; its future fails with one, on any thread. Thread-safe.
 */
public final class BackupService {

    private final ServedStore served;
    private final ReadPool pool;
    private final AuditLog audit;
    private final Environment environment;
    private final BackupHolds holds = new BackupHolds();
    private final BackupRate rate;
    private final ArchiveLog log;
    private final ReportedProgress progress = new ReportedProgress();

    @SuppressWarnings("exports") // Environment is exported only to some modules.
    public BackupService(ServedStore served, ReadPool pool, AuditLog audit, Environment environment) {
        this.served = served;
        this.pool = pool;
        this.audit = audit;
        this.environment = environment;
        this.rate = new BackupRate(environment.ticker());
        this.log = new ArchiveLog(environment.ticker());
        served.addListener(rate);
    }

    /**
     * Makes a checkpoint with all acknowledged writes, and holds its files.
     *
     * @param stale true to take what this node has, without asking the leader
     * @param bytesPerSecond the highest rate for the files; 0 for no limit
     */
    public CompletableFuture<BackupHold> hold(Caller caller, boolean stale, long bytesPerSecond, long deadlineNanos) {
        caller.require(Permission.BACKUP);
        Supplier<BackupHold> hold = () -> holds.add(served.store().state(), rate.pace(bytesPerSecond));
        CompletableFuture<BackupHold> audited = new CompletableFuture<>();
        var _ = (stale ? onPool(hold) : whenCurrent(deadlineNanos, hold)).whenComplete((made, failure) -> {
            audit.done(caller, "backup-hold", made == null ? "" : made.id(), (ServiceException) failure);
            var _ = made == null ? audited.completeExceptionally(failure) : audited.complete(made);
        });
        return audited;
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
     */
    public CompletableFuture<BackupBody> log(Caller caller, long from, long deadlineNanos) {
        caller.require(Permission.BACKUP);
        requireLeader();
        long wallMicros = environment.wallMicros();
        return whenCurrent(deadlineNanos, () -> {
            requireLeader();
            return log.read(served.store(), from, wallMicros);
        });
    }

    private void requireLeader() {
        ClusterView view = served.view();
        if (view.leader() == null) {
            throw new ServiceException(Kind.NO_LEADER, "only the leader sends its log, and this node knows no leader");
        }
        if (!view.node().equals(view.leader())) {
            throw new ServiceException(
                    Kind.NOT_LEADER, "only the leader sends its log, and the leader is '" + view.leader() + "'");
        }
    }

    /** Keeps the progress that a command reports, in memory. */
    public void report(Caller caller, BackupProgress report) {
        caller.require(Permission.BACKUP);
        progress.add(report.reportedAt(environment.wallClock().instant().truncatedTo(ChronoUnit.MILLIS)));
    }

    /** Returns the progress that was reported to this node. */
    public BackupProgress progress() {
        return progress.own();
    }

    /**
     * Merges the progress that was reported to this node and to the others that answer within a second.
     *
     * @param summary true if the {@linkplain BackupProgress#summary summary} is enough
     */
    public CompletableFuture<BackupProgress> progressOfAll(Questions questions, boolean summary) {
        return progress.ofAll(questions, summary).toCompletableFuture();
    }

    /** Answers another node's question on {@link Questions.Topic#BACKUPS}. */
    public CompletableFuture<byte[]> answer(byte[] question) {
        return CompletableFuture.completedFuture(progress.answer(question));
    }

    /** Runs work that may wait for the disk, after a linearizable read. */
    private <T> CompletableFuture<T> whenCurrent(long deadlineNanos, Supplier<T> work) {
        CompletableFuture<T> result = new CompletableFuture<>();
        served.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, failure -> {
            if (failure == null) {
                begin(work, result);
            } else {
                result.completeExceptionally(ServiceException.of(failure));
            }
        });
        return result;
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
