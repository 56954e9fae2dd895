package dev.varve.systemtests.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;

/**
 * Restores moments of the {@link Archive}, during the run and in its end. Each is the revision of a transfer or a
 * range, or the one before it, since a torn transfer would show there. Further moments lie between two writes of the
 * {@link Journal}, where a wrong order would show. For one thread at a time; any thread may count.
 */
final class Restores implements Runnable {

    private static final long PAUSE_NANOS_MAX = TimeUnit.MINUTES.toNanos(2);
    private static final int RECENT_REVISIONS = 300;
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** The end restores so many moments, but only the least number if their time is over. */
    private static final int LAST_MOMENTS = 10;

    private static final int LAST_MOMENTS_MIN = 3;
    private static final long LAST_NANOS = TimeUnit.SECONDS.toNanos(90);

    /** Higher revisions are times in microseconds. Lower ones are from before the shards. */
    private static final long SHARDED_REVISION_MIN = 1L << 50;

    private final Chaos chaos;
    private final Path repository;
    private final Path work;
    private final Accounts accounts;
    private final Journal journal;
    private final long pauseNanos;
    private final RandomGenerator random;
    private final AtomicInteger moments = new AtomicInteger();
    private String contents = "was not read";

    /** The strings of a moment, by their keys. */
    private record Restored(long revision, Map<String, String> values) {}

    Restores(
            Chaos chaos, Path repository, Accounts accounts, Journal journal, Duration length, RandomGenerator random) {
        this.chaos = chaos;
        this.repository = repository;
        this.work = repository.resolveSibling("restored");
        this.accounts = accounts;
        this.journal = journal;
        this.pauseNanos = Math.min(PAUSE_NANOS_MAX, length.toNanos() / 2);
        this.random = random;
    }

    /** Restores a recent moment now and then, so that a violation shows early. The first backup must exist. */
    @Override
    public void run() {
        for (long due = chaos.recorder().nanos() + pauseNanos; !chaos.stopped(); LockSupport.parkNanos(POLL_NANOS)) {
            if (chaos.recorder().nanos() > due) {
                chaos.attempt(Check.RESTORED_MOMENTS, () -> {
                    List<Moment.AtRevision> all = candidates();
                    restoreAny(all.subList(all.size() - Math.min(all.size(), RECENT_REVISIONS), all.size()));
                    restoreClosest();
                });
                due = chaos.recorder().nanos() + pauseNanos;
            }
        }
    }

    /**
     * Restores all keys of the latest moment, and the accounts of moments from the whole run.
     *
     * @param last the {@linkplain Judge#lasting lasting values} of the cluster in the end; empty if they are unknown
     */
    void finish(Map<String, String> last) throws IOException {
        long end = chaos.recorder().nanos() + LAST_NANOS;
        chaos.attempt(Check.RESTORED_MOMENTS, () -> checkLatest(last));
        restoreClosest();
        List<Moment.AtRevision> all = candidates();
        for (int i = 0;
                i < LAST_MOMENTS && (i < LAST_MOMENTS_MIN || chaos.recorder().nanos() < end);
                i++) {
            int part = 3 * i % LAST_MOMENTS; // The first parts lie apart, too.
            restoreAny(all.subList(all.size() * part / LAST_MOMENTS, all.size() * (part + 1) / LAST_MOMENTS));
        }
        if (moments.get() < LAST_MOMENTS_MIN) {
            chaos.undecided(Check.RESTORED_MOMENTS, "only " + moments + " moments were restored");
        }
    }

    private void checkLatest(Map<String, String> last) throws IOException {
        Restored latest = restore(Moment.LATEST, "");
        accounts.checkRestored(latest.revision, latest.values, true);
        journal.checkRestored(latest.revision, latest.values);
        moments.incrementAndGet();
        Map<String, String> found = Judge.lasting(latest.values);
        if (last.isEmpty()) {
            chaos.undecided(Check.RESTORED_MOMENTS, "the cluster's last contents are unknown");
        } else if (!found.equals(last)) {
            chaos.violation(
                    Check.RESTORED_MOMENTS,
                    "the latest moment and the cluster differ in " + Judge.differences(found, last));
        }
    }

    /** Returns the restorable moments at and just before the revisions that the accounts were seen at, in order. */
    private List<Moment.AtRevision> candidates() throws IOException {
        List<Moments> periods = ClusterCatalog.read(open()).periods();
        List<Moment.AtRevision> all = new ArrayList<>();
        for (Moments period : periods) {
            for (long revision : accounts.revisions(period.firstRevision(), period.lastRevision())) {
                all.add(new Moment.AtRevision(period.incarnation(), revision - random.nextInt(2)));
            }
        }
        contents = "has %d backups in %d periods, which cover %,d of %,d revisions of the accounts"
                .formatted(
                        periods.stream().mapToInt(each -> each.backups().size()).sum(),
                        periods.size(),
                        all.size(),
                        accounts.revisions(0, Long.MAX_VALUE).size());
        return all;
    }

    /** Restores the moment of the last period at which two writes of the journal are closest. */
    private void restoreClosest() throws IOException {
        Moments period = ClusterCatalog.read(open()).periods().getLast();
        journal.takeClosestMoment(Math.max(period.firstRevision(), SHARDED_REVISION_MIN), period.lastRevision())
                .ifPresent(revision -> check(new Moment.AtRevision(period.incarnation(), revision)));
    }

    private void restoreAny(List<Moment.AtRevision> some) {
        if (!some.isEmpty()) {
            check(some.get(random.nextInt(some.size())));
        }
    }

    private void check(Moment.AtRevision moment) {
        try {
            Map<String, String> values = restore(moment, Journal.PREFIX).values;
            accounts.checkRestored(moment.revision(), values, false);
            journal.checkRestored(moment.revision(), values);
            moments.incrementAndGet();
        } catch (IOException | RuntimeException e) {
            chaos.violation(Check.RESTORED_MOMENTS, "the archive lists " + moment + ", but its restore fails: " + e);
        }
    }

    private Restored restore(Moment moment, String prefix) throws IOException {
        long begin = chaos.recorder().nanos();
        MemberFaults.empty(Files.createDirectories(work));
        Map<String, String> values = new TreeMap<>();
        RestoreOptions options = RestoreOptions.to(moment);
        try (RestoredKeys keys = RestoredKeys.open(
                open(), Environment.system(), work, options, prefix.getBytes(UTF_8), ProgressListener.NONE)) {
            do {
                for (RestoredKey key = keys.next(); key != null; key = keys.next()) {
                    if (key.head() == null) {
                        values.put(new String(key.key(), UTF_8), new String(key.value(), UTF_8));
                    }
                }
            } while (keys.nextShard());
            chaos.timeline()
                    .note("restored %d keys at %s in %d ms"
                            .formatted(
                                    values.size(),
                                    moment,
                                    Duration.ofNanos(chaos.recorder().nanos() - begin)
                                            .toMillis()));
            return new Restored(keys.moment().revision(), values);
        }
    }

    private OpenRepository open() throws IOException {
        return OpenRepository.open(new DirectoryRepository(Environment.system(), repository), null);
    }

    int moments() {
        return moments.get();
    }

    String summary() {
        return "%d moments restored, %d of them compared with a watch; the archive %s"
                .formatted(moments.get(), accounts.watchedMoments(), contents);
    }
}
