package dev.varve.systemtests.steps;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.cluster.FailureReport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Runs the rows of a test side by side, each on a cluster of its own. */
abstract class Trials {

    static final String FAILED = "FAILED";

    /** A trial mostly waits. */
    private static final int AT_ONCE = Integer.getInteger("varve.steps.at-once", 4);

    static final boolean LOGS = Boolean.getBoolean("varve.steps.log");
    private static final List<Logger> LOGGERS = Stream.of("ROOT", "com.alipay.sofa.jraft", "varve.audit")
            .map(name -> (Logger) LoggerFactory.getLogger(name))
            .toList();
    private static final Map<Logger, Level> LEVELS = new HashMap<>();

    @TempDir
    Path directory;

    final long seed = Seeds.fresh();
    private final BlockingQueue<Layout> layouts = new LinkedBlockingQueue<>();

    private final AtomicInteger ended = new AtomicInteger();

    @BeforeAll
    static void silenceTheNodes() {
        for (Logger logger : LOGS ? List.<Logger>of() : LOGGERS) {
            LEVELS.put(logger, logger.getLevel());
            logger.setLevel(Level.OFF);
        }
    }

    @AfterAll
    static void restoreTheLog() {
        LEVELS.forEach(Logger::setLevel);
    }

    interface LayoutUser<T> {
        T use(Layout layout) throws Exception;
    }

    final <T> T onLayout(LayoutUser<T> work) throws Exception {
        Layout free = layouts.poll();
        Layout layout = free != null ? free : Layout.build(newDirectory());
        try {
            return work.use(layout);
        } finally {
            layouts.add(layout);
        }
    }

    final Path newDirectory() throws IOException {
        return Files.createTempDirectory(directory, "trial");
    }

    /** Runs a row, and prints how it has ended. Returns that end, or the row with its failure. */
    final String outcome(Object row, Callable<Enum<?>> trial) {
        long began = System.nanoTime();
        String outcome;
        try {
            outcome = FailureReport.apart(trial).name();
        } catch (AssertionError | RuntimeException e) {
            outcome = FAILED + ": " + e;
        }
        System.out.printf(
                "row %d, %d s: %s: %s%n",
                ended.incrementAndGet(), TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - began), row, outcome);
        return outcome.startsWith(FAILED) ? row + ": " + outcome : outcome;
    }

    static <T, R> List<R> inParallel(List<T> items, Function<T, Callable<R>> task) throws Exception {
        try (ExecutorService threads = Executors.newFixedThreadPool(AT_ONCE)) {
            List<R> results = new ArrayList<>();
            for (Future<R> result : threads.invokeAll(items.stream().map(task).toList())) {
                results.add(result.get());
            }
            return results;
        }
    }
}
