package dev.varve.service.journal;

import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.protocol.RepositoryStatus.Failure;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Turns the failures of backup commands into events. A failure of the archive counts only once this node has known it
 * for a minute, since each election interrupts the archive, which then catches up. Guarded by {@link Repositories}.
 */
final class FailureEvents {

    private static final Duration LASTING = Duration.ofMinutes(1);
    private static final String ARCHIVE = "archive";

    /** @param since by the clock of the command */
    private record Outage(String repository, Instant since) {}

    private final Events events;

    /** When this node has learned of each open failure of an archive. */
    private final Map<Outage, Instant> noticed = new HashMap<>();

    /** Those of them that have their event. */
    private final Set<Outage> recorded = new HashSet<>();

    FailureEvents(Events events) {
        this.events = events;
    }

    /** Records the failures that a report begins or ends. */
    void changed(String user, RepositoryStatus old, RepositoryStatus now) {
        for (Failure failure : now.failures()) {
            Failure known = StatusMerge.failure(old, failure.task());
            boolean failed = known != null && known.ended() == null;
            boolean ofArchive = failure.task().equals(ARCHIVE);
            if (failure.ended() == null && !failed && !ofArchive) {
                recordFailure(user, now, failure);
            } else if (failure.ended() != null && failed && (!ofArchive || hasEvent(now, failure))) {
                events.draft("backup", "recovered")
                        .by(user)
                        .about(name(now), "the " + failure.task() + " had failed since " + failure.time())
                        .record(task(now, failure) + " works again.");
            }
        }
    }

    /**
     * Records the failures of archives that have lasted.
     *
     * @param owners each repository, with the user who has reported it first
     */
    void look(Map<RepositoryStatus, String> owners) {
        Instant now = events.now();
        Set<Outage> open = new HashSet<>();
        owners.forEach((status, owner) -> {
            Failure failure = StatusMerge.failure(status, ARCHIVE);
            if (failure != null && failure.ended() == null) {
                Outage outage = new Outage(name(status), failure.time());
                open.add(outage);
                Instant due = noticed.computeIfAbsent(outage, _ -> now).plus(LASTING);
                if (!now.isBefore(due) && !hasEvent(status, failure)) {
                    recorded.add(outage);
                    recordFailure(owner, status, failure);
                }
            }
        });
        noticed.keySet().retainAll(open);
        recorded.retainAll(open);
    }

    /** The event can also be that of another node, or of an earlier process. */
    private boolean hasEvent(RepositoryStatus status, Failure failure) {
        return recorded.contains(new Outage(name(status), failure.time()))
                || events.series("backup").events().stream()
                        .anyMatch(event -> event.time().equals(failure.time())
                                && event.message().startsWith(task(status, failure) + " failed"));
    }

    private void recordFailure(String user, RepositoryStatus status, Failure failure) {
        events.draft("backup", "failed")
                .at(failure.time())
                .by(user)
                .about(name(status), failure.message())
                .warningIf(true)
                .record(task(status, failure) + " failed: " + failure.message());
    }

    private static String name(RepositoryStatus status) {
        RepositoryStatus.Place place = status.repository();
        return place == null ? BackupOverview.UNNAMED : place.location();
    }

    private static String task(RepositoryStatus status, Failure failure) {
        return "The " + failure.task() + (status.repository() == null ? "" : " in " + name(status));
    }
}
