package dev.varve.bench.deletions;

import dev.varve.cli.Failure;
import dev.varve.cli.bench.PutLoad;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Keys whose deadlines are spread evenly over a time, in the order of the keys. So the first key that is left tells how
 * late the server is.
 */
final class Expiry {

    private static final String PREFIX = "session/";
    private static final Pattern KEY = Pattern.compile("\"key\":\"" + PREFIX + "([0-9]+)\"");
    private static final int SECONDS = 40;
    private static final int SECONDS_BEFORE = 8;
    private static final int PUTS_PER_SECOND = 1_000;
    private static final int CLIENTS = 16;
    private static final int VALUE_BYTES = 256;
    private static final int LATE_MILLIS_MAX = 1_000;
    private static final double SLOWER_MAX = 2;

    private final VarveClient client;
    private final InetSocketAddress server;
    private final int keys;
    private long begin;

    Expiry(VarveClient client, InetSocketAddress server, int keys) {
        this.client = client;
        this.server = server;
        this.keys = keys;
    }

    private long deadline(int number) {
        return begin + (long) ((double) number / keys * SECONDS * 1e9);
    }

    /** Returns the time that a key has left, and the shortest that the server takes if it is too late. */
    private long lifetimeMillis(int number) {
        return Math.max(500, TimeUnit.NANOSECONDS.toMillis(deadline(number) - System.nanoTime()));
    }

    /** Returns whether the targets are reached. */
    boolean measure(Consumer<String> report) throws IOException {
        long sample = new KeyLoad(client, "other/", keys / 10).run(number -> "\"value\":\"1\"");
        begin = System.nanoTime() + 10 * sample + TimeUnit.SECONDS.toNanos(SECONDS_BEFORE);
        long took = new KeyLoad(client, PREFIX, keys)
                .run(number -> "\"value\":\"1\",\"ttl\":\"" + lifetimeMillis(number) + "ms\"");
        report.accept(String.format(Locale.ROOT, "%,d keys stored in %.1f s", keys, took / 1e9));
        int left = (int) TimeUnit.NANOSECONDS.toSeconds(begin - System.nanoTime());
        if (left < 2) {
            throw new Failure("The first keys expire before all are stored. Give fewer --keys.");
        }
        double before = p99(left);
        CompletableFuture<Long> late = CompletableFuture.supplyAsync(this::awaitEnd);
        double meanwhile = p99(SECONDS);
        long lateMillis = TimeUnit.NANOSECONDS.toMillis(late.join());
        report.accept(String.format(
                Locale.ROOT,
                "they expired within %d s, the latest %,d ms after its deadline (at most %,d)",
                SECONDS,
                lateMillis,
                LATE_MILLIS_MAX));
        report.accept(String.format(
                Locale.ROOT,
                "p99 of %,d other puts a second: %.1f ms before, %.1f ms meanwhile, %.2f times (at most %.0f)",
                PUTS_PER_SECOND,
                before,
                meanwhile,
                meanwhile / before,
                SLOWER_MAX));
        return lateMillis <= LATE_MILLIS_MAX && meanwhile <= SLOWER_MAX * before;
    }

    private double p99(int seconds) throws IOException {
        return PutLoad.Interval.of(PutLoad.run(server, CLIENTS, VALUE_BYTES, seconds, PUTS_PER_SECOND))
                        .micros(99)
                / 1e3;
    }

    /** Looks at the first key until none is left. Returns how late the latest was. */
    private long awaitEnd() {
        long latest = 0;
        int first = 0;
        while (true) {
            long now = System.nanoTime();
            ToolClient.Page page = ToolClient.of(client)
                    .page("/v1/keys?keys_only=true&limit=1&end=session0&start=" + PREFIX + KeyLoad.name(first));
            if (page.status() != 200) {
                throw new Failure("The keys cannot be listed: " + page.text());
            }
            Matcher key = KEY.matcher(page.text());
            if (!key.find()) {
                return latest;
            }
            first = Integer.parseInt(key.group(1));
            latest = Math.max(latest, now - deadline(first));
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
        }
    }
}
