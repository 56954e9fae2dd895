package dev.varve.service.journal;

import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.protocol.RepositoryStatus.Drill;
import dev.varve.protocol.RepositoryStatus.Failure;
import dev.varve.protocol.RepositoryStatus.Place;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Decides whether two statuses are about the same repository, and combines them. */
final class StatusMerge {

    /** The clock of a command may be so far ahead without being wrong. */
    private static final Duration CLOCK_TOLERANCE = Duration.ofMinutes(1);

    private StatusMerge() {}

    static boolean isAhead(@Nullable Instant time, Instant now) {
        return time != null && time.isAfter(now.plus(CLOCK_TOLERANCE));
    }

    /** The same place is the same repository. So is the same id, unless one host has it in two places: a copy. */
    static boolean isSame(RepositoryStatus one, RepositoryStatus other) {
        Place a = one.repository();
        Place b = other.repository();
        if (a == null || b == null) {
            return a == null && b == null;
        }
        return a.host().equals(b.host()) ? a.location().equals(b.location()) : a.id() != null && a.id().equals(b.id());
    }

    static boolean shareLocation(RepositoryStatus one, RepositoryStatus other) {
        Place a = one.repository();
        Place b = other.repository();
        return a != null && b != null && a.location().equals(b.location());
    }

    static boolean hasId(RepositoryStatus status) {
        Place place = status.repository();
        return place != null && place.id() != null;
    }

    static Instant reported(RepositoryStatus status) {
        return Objects.requireNonNullElse(status.progress().reported(), Instant.EPOCH);
    }

    /** Returns the status after a later report, or after the later status of another node. */
    static RepositoryStatus after(RepositoryStatus old, RepositoryStatus later, Instant now) {
        return after(withoutFuture(old, later, now), later);
    }

    /** The newest verification and drill count. If a wrong clock has dated one, it would hide all that follow. */
    private static RepositoryStatus withoutFuture(RepositoryStatus old, RepositoryStatus later, Instant now) {
        BackupProgress progress = old.progress();
        Drill drill = old.drill();
        return new RepositoryStatus(
                old.repository(),
                new BackupProgress(
                        progress.backup(),
                        progress.archive(),
                        later.progress().verified() != null && isAhead(progress.verified(), now)
                                ? null
                                : progress.verified(),
                        progress.periods(),
                        progress.backups(),
                        progress.damagedObjects(),
                        progress.reported()),
                old.interval(),
                old.failures(),
                old.succeeded(),
                drill != null && later.drill() != null && isAhead(drill.time(), now) ? null : drill);
    }

    private static RepositoryStatus after(RepositoryStatus old, RepositoryStatus later) {
        Place before = old.repository();
        Place now = later.repository();
        boolean recreated = before != null
                && now != null
                && before.id() != null
                && now.id() != null
                && !before.id().equals(now.id());
        // Only a command that has read the repository counts its damaged objects.
        boolean emptied = now != null
                && later.progress().damagedObjects() != null
                && later.progress().backup() == null;
        boolean gone = recreated || emptied;
        List<Failure> failures = new ArrayList<>();
        List<String> succeeded = new ArrayList<>();
        for (String task : RepositoryStatus.TASKS) {
            Failure failure = failure(task, old, later);
            if (failure != null) {
                failures.add(failure);
            }
            if ((failure == null || failure.ended() != null)
                    && (old.succeeded().contains(task) || later.succeeded().contains(task))) {
                succeeded.add(task);
            }
        }
        return new RepositoryStatus(
                now == null || (now.id() == null && before != null) ? before : now,
                gone ? later.progress() : old.progress().after(later.progress()),
                later.interval() == null ? old.interval() : later.interval(),
                failures,
                succeeded,
                gone ? later.drill() : newer(old.drill(), later.drill()));
    }

    private static @Nullable Failure failure(String task, RepositoryStatus old, RepositoryStatus later) {
        Failure before = failure(old, task);
        Failure now = failure(later, task);
        if (before == null || before.ended() != null) {
            return now == null ? before : now;
        }
        if (now != null) { // If the task goes on failing, it has done so since the first time.
            return now.ended() == null
                            && !later.succeeded().contains(task)
                            && before.time().isBefore(now.time())
                    ? new Failure(task, before.time(), now.message(), null)
                    : now;
        }
        return later.succeeded().contains(task)
                ? new Failure(task, before.time(), before.message(), reported(later))
                : before;
    }

    static @Nullable Failure failure(RepositoryStatus status, String task) {
        return status.failures().stream()
                .filter(failure -> failure.task().equals(task))
                .findFirst()
                .orElse(null);
    }

    private static @Nullable Drill newer(@Nullable Drill one, @Nullable Drill other) {
        return one == null || (other != null && !other.time().isBefore(one.time())) ? other : one;
    }
}
