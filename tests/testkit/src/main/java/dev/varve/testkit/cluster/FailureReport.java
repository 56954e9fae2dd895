package dev.varve.testkit.cluster;

import dev.varve.storage.io.Environment;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.InvocationInterceptor.Invocation;
import org.opentest4j.TestAbortedException;

/**
 * Adds to the failure of a test what its clusters went through: the longest stall of this process, the last elections,
 * and broken invariants. The report explains a failure, and never excuses one. Thread-safe.
 */
public final class FailureReport {

    private static final int ELECTIONS_SHOWN = 12;

    /** The zone is that of the servers' logs. */
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("HH:mm:ss.S", Locale.ROOT).withZone(ZoneId.systemDefault());

    /** The report of the test that runs on a thread, or has started that thread. */
    private static final ThreadLocal<@Nullable FailureReport> CURRENT = new InheritableThreadLocal<>();

    /** Starts with the first cluster of the process. */
    private static final class Stalls {
        static final StallMeter METER = StallMeter.start();

        private Stalls() {}
    }

    /** A cluster or one of its nodes. It is asked only after a failure, and may be closed by then. */
    @FunctionalInterface
    public interface Cluster {

        List<Election> elections();

        default List<String> violations() {
            return List.of();
        }
    }

    private final Instant start = Environment.system().wallClock().instant();
    private final List<Cluster> clusters = new CopyOnWriteArrayList<>();
    private final @Nullable FailureReport outer;

    /** @param outer the report of the test's class, whose clusters the test uses too */
    FailureReport(@Nullable FailureReport outer) {
        this.outer = outer;
    }

    /** Adds a cluster to the report of the running test. */
    public static void add(Cluster cluster) {
        FailureReport report = CURRENT.get();
        if (report != null) {
            Stalls.METER.wake();
            report.clusters.add(cluster);
        }
    }

    /** Runs one of several trials of a test with a report of its own. */
    public static <T> T apart(Callable<T> trial) {
        try {
            return new FailureReport(null).during(trial::call);
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new AssertionError(e);
        }
    }

    /** Runs a part of the test. A test without a cluster keeps its failure as it is. */
    <T extends @Nullable Object> T during(Invocation<T> part) throws Throwable {
        FailureReport former = CURRENT.get();
        CURRENT.set(this);
        try {
            return part.proceed();
        } catch (Exception | AssertionError e) {
            if (e instanceof TestAbortedException || allClusters().findAny().isEmpty()) {
                throw e;
            }
            String message = e instanceof AssertionError && e.getMessage() != null ? e.getMessage() : e.toString();
            AssertionError explained = new AssertionError(explain(message), e);
            explained.setStackTrace(e.getStackTrace());
            throw explained;
        } finally {
            CURRENT.set(former);
        }
    }

    private Stream<Cluster> allClusters() {
        return outer == null ? clusters.stream() : Stream.concat(outer.allClusters(), clusters.stream());
    }

    private String explain(String message) {
        List<String> lines = new ArrayList<>(List.of(message));
        allClusters()
                .flatMap(cluster -> cluster.violations().stream())
                .filter(violation -> !message.contains(violation))
                .forEach(violation -> lines.add("broken invariant: " + violation));
        lines.add("the test ran from " + TIME.format(start) + " to "
                + TIME.format(Environment.system().wallClock().instant()));
        lines.add("longest stall of this process: "
                + Stalls.METER
                        .longestSince(start)
                        .map(FailureReport::describe)
                        .orElse("below " + StallMeter.STALL_MIN.toMillis() + " ms"));
        List<Election> elections = allClusters()
                .flatMap(cluster -> cluster.elections().stream())
                .distinct()
                .sorted(Comparator.comparing(Election::time))
                .toList();
        int omitted = Math.max(0, elections.size() - ELECTIONS_SHOWN);
        lines.add("elections:" + (elections.isEmpty() ? " none" : omitted > 0 ? " " + omitted + ", and then" : ""));
        elections.stream().skip(omitted).map(FailureReport::describe).forEach(lines::add);
        return String.join("\n", lines);
    }

    private static String describe(StallMeter.Stall stall) {
        return String.format(
                Locale.ROOT, "%.1f s, at %s", stall.length().toMillis() / 1000.0, TIME.format(stall.start()));
    }

    private static String describe(Election election) {
        return "  %s, term %d, won by %s at %s"
                .formatted(
                        Election.group(election.shard()),
                        election.term(),
                        election.node(),
                        TIME.format(election.time()));
    }
}
