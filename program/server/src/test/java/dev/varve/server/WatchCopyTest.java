package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A copy that is kept by a range and watches equals the store, whatever happens to the nodes. */
@Timeout(180)
@Tag("proof")
class WatchCopyTest {

    private static final String LAST = "last";
    private static final int LOG_BYTES = 1 << 20;
    private static final Pattern CHANGE = Pattern.compile("\"put\":\\{\"key\":\"([^\"]*)\",\"value\":\"([^\"]*)\"}"
            + "|\"(?:delete|expire)\":\\{\"key\":\"([^\"]*)\"}"
            + "|\"deleteRange\":\\{\"start\":\"([^\"]*)\",\"end\":\"([^\"]*)\"}");
    private static final Pattern ENTRY = Pattern.compile("\\{\"key\":\"([^\"]*)\",\"value\":\"([^\"]*)\"}");
    private static final Pattern REVISION = Pattern.compile("^\\{\"revision\":\"([^\"]*)\"");

    private final ConcurrentSkipListMap<String, String> copy = new ConcurrentSkipListMap<>();
    private final Random random = new Random(3);
    private volatile boolean stopped;
    private volatile String position = "";
    private int listed;

    /** Follows the keys as the reference of HTTP says, and changes the node after some lines. */
    private void follow(HttpCluster cluster) {
        Random nodes = new Random(4);
        while (!stopped) {
            String node = HttpCluster.NODES.get(nodes.nextInt(HttpCluster.NODES.size()));
            try {
                position = position.isEmpty() ? list(cluster, node) : watch(cluster, node, position, nodes.nextInt(60));
            } catch (IOException e) { // The node is down, or was stopped: the position stays.
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
            }
        }
    }

    private static Answer range(HttpCluster cluster, String node) throws IOException {
        return cluster.call(node, "GET /range?start=%00&end=%FF", null, "");
    }

    private static Map<String, String> entries(Answer range) {
        Map<String, String> entries = new TreeMap<>();
        for (Matcher entry = ENTRY.matcher(range.text()); entry.find(); ) {
            entries.put(entry.group(1), entry.group(2));
        }
        return entries;
    }

    private String list(HttpCluster cluster, String node) throws IOException {
        Answer range = range(cluster, node);
        if (range.status() != 200) {
            return "";
        }
        copy.clear();
        copy.putAll(entries(range));
        listed++;
        return range.header("varve-revision");
    }

    /** Returns the next position; nothing if the keys must be listed again. */
    private String watch(HttpCluster cluster, String node, String from, int lines) throws IOException {
        String next = from;
        try (WatchClient watch = new WatchClient(cluster.http(node), "?heartbeat=1s&timeout=2s&after=" + from)) {
            if (watch.status() != 200) {
                return watch.status() == 410 ? "" : from;
            }
            for (int i = 0; i < lines && !stopped; i++) {
                String line = watch.line();
                if (line == null || line.contains("\"end\":{")) {
                    return line != null && line.contains("\"compacted\"") ? "" : next;
                }
                for (Matcher change = CHANGE.matcher(line); change.find(); ) {
                    apply(change);
                }
                Matcher revision = REVISION.matcher(line);
                next = revision.find() ? revision.group(1) : next;
            }
        } catch (IOException e) {
            return next;
        }
        return next;
    }

    private void apply(Matcher change) {
        if (change.group(1) != null) {
            copy.put(change.group(1), change.group(2));
        } else if (change.group(3) != null) {
            copy.remove(change.group(3));
        } else {
            copy.subMap(change.group(4), change.group(5)).clear();
        }
    }

    private void write(HttpCluster cluster, String node, int count) {
        for (int i = 0; i < count; i++) {
            String key = "k" + random.nextInt(10, 60);
            String value = i + "x".repeat(random.nextInt(20_000));
            String request = switch (random.nextInt(10)) {
                case 0, 1 -> "DELETE /v1/key?key=" + key;
                case 2 -> "DELETE /v1/keys?prefix=" + key.substring(0, 2);
                case 3 -> "PUT /v1/key?ttl=1s&key=" + key;
                default -> "PUT /v1/key?key=" + key;
            };
            String body = request.startsWith("PUT") ? value : "";
            HttpCluster.until("a write", () -> {
                int status = cluster.status(node, request, null, body);
                return status == 204 || (status == 404 && body.isEmpty());
            });
        }
    }

    /** All nodes start again, empty, and get what they had at an earlier time. */
    private static void restore(HttpCluster cluster, Path directory, Map<String, String> backup) throws IOException {
        cluster.close();
        for (String node : HttpCluster.NODES) {
            Files.move(directory.resolve(node), directory.resolve(node + " before"));
        }
        cluster.startAll();
        String entries = backup.entrySet().stream()
                .map(entry -> "\"" + entry.getKey() + "\":\"" + entry.getValue() + "\"")
                .collect(Collectors.joining(",", "{", "}"));
        HttpCluster.until("the import", () -> cluster.status("a", "POST /batchput", null, entries) == 200);
    }

    /** The keys that the copy lacks, has too many, or has with another value. */
    private Set<String> different(Map<String, String> stored) {
        Set<String> keys = new TreeSet<>(stored.keySet());
        keys.addAll(copy.keySet());
        keys.removeIf(key -> Objects.equals(stored.get(key), copy.get(key)));
        return keys;
    }

    private void assertThatTheCopyBecomesEqual(HttpCluster cluster, String last) throws IOException {
        HttpCluster.until("the last write", () -> cluster.status("b", "PUT /put?key=" + last, null, "1") == 200);
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        Map<String, String> stored = entries(range(cluster, "c"));
        Set<String> different = different(stored);
        while (!different.isEmpty() && System.nanoTime() < end) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
            stored = entries(range(cluster, "c")); // Keys may still expire.
            different = different(stored);
        }
        assertThat(different)
                .as("keys that differ a minute after the last write, with the copy at %s", position)
                .isEmpty();
        assertThat(stored).containsKey(last).hasSizeGreaterThan(10);
    }

    @Test
    void theCopyEqualsTheStoreThroughCompactionsRestartsChangesOfTheLeaderAndARestore(@TempDir Path directory)
            throws Exception {
        StoreOptions store =
                StoreOptions.defaults().withSegmentBytes(LOG_BYTES / 4).withMemtableBytes(LOG_BYTES / 8);
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.store(store), LOG_BYTES)) {
            cluster.startAll();
            Thread follower = Thread.startVirtualThread(() -> follow(cluster));
            for (int round = 0; round < 2; round++) {
                write(cluster, "a", 60);
                String leader = cluster.leader("a");
                String other = leader.equals("a") ? "b" : "a";
                cluster.stop(leader);
                write(cluster, other, 60);
                cluster.start(leader);
                cluster.awaitReady(leader);
            }
            assertThatTheCopyBecomesEqual(cluster, LAST);

            Map<String, String> backup = entries(range(cluster, "a"));
            write(cluster, "a", 20);
            restore(cluster, directory, backup);
            write(cluster, "a", 20);
            assertThatTheCopyBecomesEqual(cluster, "last-of-all");
            stopped = true;
            follower.join();
            assertThat(listed).isGreaterThan(1);
        }
    }
}
