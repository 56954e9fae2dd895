package dev.varve.systemtests.chaos;

import dev.varve.sharding.catalogue.Job;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Aims a fault at a running job: lets the operator begin one, and waits for the step that has had the fewest faults.
 * For one thread.
 */
final class JobAim {

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    /** After this time any step will do, and after twice this time the fault is not aimed. */
    private static final long CHOOSY_NANOS = TimeUnit.SECONDS.toNanos(4);

    /** A fault comes up to 2^8 ms after the start of its step. Each power of two is as likely a limit. */
    private static final int DELAY_BITS_MAX = 8;

    private final Chaos chaos;
    private final ShardOperator operator;
    private final JobLog log;
    private final Map<Job.Step, Integer> hits = new EnumMap<>(Job.Step.class);
    private boolean hasSeenStep;

    /** A node of a job, and words for the job and its present step. */
    record Hit(String node, String words) {}

    JobAim(Chaos chaos, ShardOperator operator, JobLog log) {
        this.chaos = chaos;
        this.operator = operator;
        this.log = log;
    }

    /** Returns at the moment for a fault, or with null if no job has taken a step. */
    @Nullable
    Hit await(RandomGenerator random) throws IOException {
        var _ = read();
        List<Job.Step> steps = new ArrayList<>(operator.hurry());
        if (steps.isEmpty()) {
            return null;
        }
        Collections.shuffle(steps, random);
        Job.Step wanted = Collections.min(steps, Comparator.comparingInt(step -> hits.getOrDefault(step, 0)));
        long begin = chaos.recorder().nanos();
        for (long waited = 0;
                waited < 2 * CHOOSY_NANOS && !chaos.isLate();
                waited = chaos.recorder().nanos() - begin) {
            for (JobLog.Entry entry : read()) {
                if (entry.step() == wanted || (waited > CHOOSY_NANOS && isRunning(entry.step()))) {
                    return hit(entry, random);
                }
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return null;
    }

    private static boolean isRunning(Job.Step step) {
        return step != Job.Step.DONE && step != Job.Step.CANCELLED;
    }

    /** Counts the step that the job has after the delay. */
    private Hit hit(JobLog.Entry entry, RandomGenerator random) throws IOException {
        List<String> nodes = new ArrayList<>(entry.nodes());
        entry.shards().forEach(shard -> nodes.addAll(operator.nodesOf(shard)));
        LockSupport.parkNanos(random.nextLong(TimeUnit.MILLISECONDS.toNanos(1L << random.nextInt(DELAY_BITS_MAX + 1))));
        Job.Step step = read().stream()
                .filter(later -> later.job() == entry.job())
                .map(JobLog.Entry::step)
                .reduce(entry.step(), (_, later) -> later);
        hits.merge(step, 1, Integer::sum);
        return new Hit(
                nodes.get(random.nextInt(nodes.size())),
                "at the step " + step.name().toLowerCase(Locale.ROOT) + " of job " + entry.job());
    }

    private List<JobLog.Entry> read() throws IOException {
        List<JobLog.Entry> entries = log.read();
        hasSeenStep |= !entries.isEmpty();
        return entries;
    }

    /** Returns whether the logs have named no step. Their wording has then changed, if a job has run. */
    boolean isBlind() throws IOException {
        return read().isEmpty() && !hasSeenStep;
    }

    String summary() {
        return "faults aimed at jobs, by the step that they met: "
                + hits.toString().toLowerCase(Locale.ROOT);
    }
}
