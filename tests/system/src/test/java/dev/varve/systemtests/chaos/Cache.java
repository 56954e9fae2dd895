package dev.varve.systemtests.chaos;

import dev.varve.systemtests.chaos.Session.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Fills a quota that evicts to about 60 %, and keeps writing into it. A split or merge has two copies of these keys for
 * a while. If both were counted, keys would be evicted. In the end the quota must report the true size.
 */
final class Cache implements Workload {

    private static final int LIMIT_BYTES = 1 << 20;
    private static final int KEYS = 40;
    private static final int VALUE_BYTES = 16 << 10;
    private static final Duration PAUSE = Duration.ofSeconds(1);
    private static final Pattern USED = Pattern.compile("\"usedBytes\":(\\d+)");

    private final Chaos chaos;
    private final String prefix;
    private final String url;
    private boolean hasQuota;
    private final AtomicInteger written = new AtomicInteger();

    /** @param url of the node that sets the quota, and reports it */
    Cache(Chaos chaos, String prefix, String url) {
        this.chaos = chaos;
        this.prefix = prefix;
        this.url = url;
    }

    @Override
    public void step(Session session) throws InterruptedException {
        if (!hasQuota) {
            String target = "/v1/quotas?when_full=evict&prefix=" + prefix + "&max_bytes=" + LIMIT_BYTES;
            hasQuota = chaos.http().exchange(url, "PUT", target, null, null).status() == 204;
        } else if (written.get() < KEYS) {
            Reply reply = session.redis(List.of(List.of("SET", prefix + written.get(), "x".repeat(VALUE_BYTES))));
            written.addAndGet(reply.isDone() ? 1 : 0);
            return;
        } else {
            check(session.transaction(List.of(List.of("INCR", prefix + "writes"), exists())));
        }
        Thread.sleep(PAUSE);
    }

    private List<String> exists() {
        return Stream.concat(Stream.of("EXISTS"), IntStream.range(0, KEYS).mapToObj(key -> prefix + key))
                .toList();
    }

    private void check(Reply reply) {
        if (reply.isDone() && !reply.elements().getLast().equals(":" + KEYS)) {
            chaos.violation(Check.LOST_WRITES, "a cache with room has lost some of " + KEYS + " keys: " + reply.text());
        }
    }

    @Override
    public void finish(Session session) throws IOException, InterruptedException {
        if (hasWorked()) {
            check(session.require(List.of(exists())));
            chaos.require("the quota of " + prefix + " does not report its size", this::reportsSize);
        }
    }

    private boolean reportsSize() throws InterruptedException {
        String quotas =
                chaos.http().exchange(url, "GET", "/v1/quotas", null, null).body();
        return USED.matcher(quotas)
                .results()
                .mapToDouble(used -> Double.parseDouble(used.group(1)) / (KEYS * VALUE_BYTES))
                .anyMatch(ratio -> ratio > 0.7 && ratio < 1.3);
    }

    @Override
    public boolean hasWorked() {
        return written.get() == KEYS;
    }

    @Override
    public String summary() {
        return written + " keys kept under a quota";
    }
}
