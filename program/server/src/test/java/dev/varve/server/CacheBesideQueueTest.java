package dev.varve.server;

import static dev.varve.server.QuotaClient.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A cache takes ten times its limit in writes, beside a queue. {@code -Dvarve.cache.mib=200} is the long form, with
 * 2 GiB of writes.
 *
 * <p>{@code -Dvarve.cache.divisor=N} divides the memory and the segments of the stores by N. With 4 and a limit of
 * 50 MiB, the data exceed these as far as in the long form.
 */
@Tag("proof")
@Timeout(1800)
class CacheBesideQueueTest {

    private static final long LIMIT = (long) MIB * Integer.getInteger("varve.cache.mib", 16);
    private static final long WRITTEN = LIMIT * 2048 / 200;
    private static final int DIVISOR = Integer.getInteger("varve.cache.divisor", 1);

    /** A divided long form still has over 10,000 keys, so that their count is an estimate. */
    private static final int VALUE_BYTES_MAX = DIVISOR == 1 ? 16_000 : 32_000 / DIVISOR;

    private static final int OLD_JOBS = 1000;

    private final AtomicLong written = new AtomicLong();
    private volatile boolean hasEnded;

    @Test
    void onOneServer(@TempDir Path directory) throws Exception {
        try (VarveServer server =
                VarveServer.start(divided(QuotaClient.options(directory)).build())) {
            prove("one server", List.of(server, server, server), () -> {});
        }
    }

    @Test
    void onShardsThatSplitAndMove(@TempDir Path directory) throws Exception {
        try (ShardedCluster cluster =
                new ShardedCluster(directory, 4, CacheBesideQueueTest::divided).startSharded("cache/5", "cache/a")) {
            prove("shards", Stream.of("a", "b", "c").map(cluster::server).toList(), () -> {
                int child = cluster.split("cache/d"); // It also has the queue.
                cluster.move(child, cluster.leader(child), cluster.without(child));
            });
        }
    }

    private static ServerOptions.Builder divided(ServerOptions.Builder builder) {
        StoreOptions whole = builder.build().store();
        return builder.store(whole.withMemtableBytes(whole.memtableBytes() / DIVISOR)
                .withCacheBytes(whole.cacheBytes() / DIVISOR)
                .withMaxPendingBytes(whole.maxPendingBytes() / DIVISOR)
                .withSegmentBytes(whole.segmentBytes() / DIVISOR)
                .withCheckpoint(whole.checkpointBytes() / DIVISOR, whole.checkpointRecords() / DIVISOR));
    }

    private void prove(String name, List<VarveServer> nodes, Runnable halfway) throws Exception {
        try (QuotaClient client = new QuotaClient(nodes.getFirst());
                ExecutorService threads = Executors.newCachedThreadPool()) {
            List<String> oldJobs = QuotaClient.keys("job", 0, OLD_JOBS);
            client.callAll(oldJobs.stream()
                    .map(job -> List.of("ZADD", "delayed", "1", job))
                    .toList());
            client.set("cache/", LIMIT, "evict");
            long begin = System.nanoTime();
            List<Future<Long>> writers = new ArrayList<>();
            for (int i = 0; i < nodes.size(); i++) {
                int number = i;
                writers.add(threads.submit(() -> writeCache(nodes.get(number), new SplittableRandom(number))));
            }
            Future<Long> jobs = threads.submit(() -> addJobs(nodes.getLast()));
            LongSummaryStatistics sizes = new LongSummaryStatistics();
            Future<?> change = null;
            int reports = 0;
            try {
                while (!writers.stream().allMatch(Future::isDone)) {
                    boolean isFull = written.get() > 2 * LIMIT;
                    long bytes = client.du("cache/");
                    assertThat(bytes).isBetween(isFull ? LIMIT * 7 / 10 : 0, LIMIT + LIMIT / 5 + 32 * MIB);
                    if (isFull) {
                        sizes.accept(bytes);
                    }
                    if (written.get() >= (reports + 1) * WRITTEN / 10) {
                        reports++;
                        System.out.printf(
                                "%s: %d MiB after %d s; %s%n",
                                name,
                                written.get() / MIB,
                                TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begin),
                                client.http("GET /v1/quotas").text().strip());
                    }
                    change = change == null && written.get() > WRITTEN / 2 ? threads.submit(halfway) : change;
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2 * LIMIT / MIB));
                }
            } finally {
                hasEnded = true;
            }
            for (Future<Long> writer : writers) {
                writer.get();
            }
            long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begin);
            (change == null ? threads.submit(halfway) : change).get();

            long last = client.awaitEviction("cache/");
            assertThat(last).isBetween(LIMIT * 7 / 10, LIMIT + LIMIT / 5);
            assertThat(client.call("ZCARD", "delayed")).isEqualTo(":" + OLD_JOBS);
            for (long job = 1; job <= jobs.get(); job += 100) {
                String found = client.call("XRANGE", "queue", job + "-0", "+", "COUNT", "100");
                assertThat(found).startsWith("*" + Math.min(100, jobs.get() - job + 1) + " ");
            }
            assertThat(client.call("XLEN", "queue")).isEqualTo(":" + jobs.get());
            System.out.printf(
                    "%s: %d MiB in %d s; %d counts from %d to %d MiB, at last %d; %d jobs; %s%n",
                    name,
                    written.get() / MIB,
                    seconds,
                    sizes.getCount(),
                    sizes.getMin() / MIB,
                    sizes.getMax() / MIB,
                    last / MIB,
                    jobs.get(),
                    client.await("cache/", _ -> true));
        }
    }

    /** Writes strings, strings with a deadline, and hashes. Each eighth pipeline has keys in all shards. */
    private long writeCache(VarveServer node, SplittableRandom random) throws IOException {
        byte[] noise = new byte[MIB];
        random.nextBytes(noise);
        try (QuotaClient client = new QuotaClient(node)) {
            while (written.get() < WRITTEN && !hasEnded) {
                int folder = random.nextInt(8) == 0 ? -1 : random.nextInt(16);
                List<List<String>> pipeline = new ArrayList<>();
                long bytes = 0;
                for (int i = 0; i < 50; i++) {
                    String key = "cache/%x/%x".formatted(folder < 0 ? random.nextInt(16) : folder, random.nextLong());
                    int length = random.nextInt(VALUE_BYTES_MAX);
                    String value = new String(noise, random.nextInt(MIB - length), length, StandardCharsets.ISO_8859_1);
                    bytes += length;
                    pipeline.add(
                            switch (random.nextInt(20)) {
                                case 0 -> List.of("HSET", key, "field", value);
                                case 1 -> List.of("SET", key, value, "EX", "3600");
                                default -> List.of("SET", key, value);
                            });
                }
                assertThat(client.callAll(pipeline)).isSubsetOf("+OK", ":1", ":0");
                written.addAndGet(bytes);
            }
            return written.get();
        }
    }

    /** Adds jobs with their own ids, so that a repetition adds none twice. Returns their number. */
    private long addJobs(VarveServer node) throws IOException {
        try (QuotaClient client = new QuotaClient(node)) {
            long jobs = 0;
            while (!hasEnded) {
                String id = ++jobs + "-0";
                assertThat(client.call("XADD", "queue", id, "job", id)).containsAnyOf(id, "equal or smaller");
            }
            return jobs;
        }
    }
}
