package dev.varve.sharding.jobs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * How far the archiver of each repository has come. A retired shard stays until all of them have its merge. Archivers
 * report to every node, so a new replica knows as much as the old ones. Thread-safe.
 */
public final class Archivers {

    /** An archiver without a report for this long has stopped. A shorter silence may be a restart. */
    static final long STOPPED_NANOS = TimeUnit.MINUTES.toNanos(5);

    static final int REPOSITORIES_OF_A_USER = 16;

    private record Progress(String user, String repository, long revision, long nanos) {}

    private final LongSupplier nanos;

    /** The last report on each repository, oldest first. */
    @GuardedBy("this")
    private final List<Progress> reports = new ArrayList<>();

    public Archivers(LongSupplier nanos) {
        this.nanos = nanos;
    }

    /** Records that a repository had an archiver before this node started. It lacks everything until it reports. */
    public void expect(String repository) {
        reported("", repository, 0);
    }

    /** Records that the archiver of a repository needs no more writes up to a revision, of any shard. */
    public synchronized void reported(String user, String repository, long revision) {
        reports.removeIf(each -> each.repository.equals(repository) || hasStopped(each));
        List<Progress> own =
                reports.stream().filter(each -> each.user.equals(user)).toList();
        if (own.size() >= REPOSITORIES_OF_A_USER) {
            reports.remove(own.getFirst());
        }
        reports.add(new Progress(user, repository, revision, nanos.getAsLong()));
    }

    /** Returns a repository whose archiver runs and has not reached a revision, or null. */
    synchronized @Nullable String lacking(long revision) {
        return reports.stream()
                .filter(each -> each.revision < revision && !hasStopped(each))
                .map(Progress::repository)
                .findFirst()
                .orElse(null);
    }

    private boolean hasStopped(Progress archiver) {
        return nanos.getAsLong() - archiver.nanos >= STOPPED_NANOS;
    }
}
